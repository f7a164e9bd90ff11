{{- include "ferrolb.translate" . }}
{{- if not .Values.observe.enabled }}
{{- $rules := tpl (.Files.Get "generated/rules.yaml") . | fromYaml }}
{{- range $program := include "ferrolb.programs" . | fromYamlArray }}
{{- $account := include "ferrolb.account" (list $ $program) }}
{{- $settings := (get $.Values $program).serviceAccount }}
{{- if $settings.create }}
---
apiVersion: v1
kind: ServiceAccount
{{ include "ferrolb.metadata" (dict "root" $ "name" $account "program" $program "annotations" $settings.annotations) }}
{{- end }}
{{- if $.Values.rbac.create }}
{{- $own := get $rules $program }}
{{- $suffix := ternary "-pod-lister" "-controller" (eq $program "speaker") }}
{{- include "ferrolb.grant" (dict "root" $ "account" $account "suffix" $suffix "rules" $own.namespace) }}
{{- include "ferrolb.grant" (dict "root" $ "account" $account "suffix" (print ":" $program) "rules" $own.cluster "clusterScoped" true) }}
{{- end }}
{{- end }}

{{- if and .Values.rbac.create .Values.speaker.enabled (or .Values.frrk8s.enabled .Values.frrk8s.external) }}
{{- $account := include "ferrolb.account" (list . "speaker") }}
{{- $namespace := ternary .Values.frrk8s.namespace .Release.Namespace .Values.frrk8s.external }}
{{- include "ferrolb.grant" (dict "root" . "account" $account "suffix" "-speaker-frr-k8s" "rules" $rules.frrk8s.namespace "namespace" $namespace) }}
{{- include "ferrolb.grant" (dict "root" . "account" $account "suffix" ":speaker-frr-k8s" "rules" $rules.frrk8s.cluster "clusterScoped" true) }}
{{- end }}

{{- if .Values.rbac.create }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
{{ include "ferrolb.metadata" (dict "root" . "suffix" ":view" "clusterScoped" true "labels" (dict "rbac.authorization.k8s.io/aggregate-to-view" "true")) }}
rules: {{- toYaml $rules.view.cluster | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
{{ include "ferrolb.metadata" (dict "root" . "suffix" ":troubleshoot" "clusterScoped" true) }}
rules: {{- toYaml $rules.troubleshoot.cluster | nindent 2 }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
{{ include "ferrolb.metadata" (dict "root" . "suffix" "-troubleshoot") }}
rules: {{- toYaml $rules.troubleshoot.namespace | nindent 2 }}
{{- end }}
{{- end }}
