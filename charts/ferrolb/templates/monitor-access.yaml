{{- include "ferrolb.translate" . }}
{{- if not .Values.observe.enabled }}
{{- $prometheus := .Values.prometheus }}
{{- $rules := (.Files.Get "generated/shared.yaml" | fromYaml).prometheus }}
{{- if $prometheus.podMonitor.enabled }}
{{- /* A PodMonitor cannot send Prometheus' own token, only a token from a Secret. */}}
{{- $reader := print (include "ferrolb.fullname" .) "-metrics-reader" }}
apiVersion: v1
kind: ServiceAccount
{{ include "ferrolb.metadata" (dict "root" . "name" $reader) }}
automountServiceAccountToken: false
---
apiVersion: v1
kind: Secret
type: kubernetes.io/service-account-token
{{ include "ferrolb.metadata" (dict "root" . "suffix" "-metrics-token" "annotations" (dict "kubernetes.io/service-account.name" $reader)) }}
{{- include "ferrolb.grant" (dict "root" . "suffix" "-metrics-reader" "rules" $rules.cluster "account" $reader "clusterScoped" true) }}
{{- end }}

{{- if and $prometheus.rbacPrometheus (or $prometheus.podMonitor.enabled $prometheus.serviceMonitor.enabled) }}
{{- $missing := "a monitor needs prometheus.serviceAccount and prometheus.namespace, or prometheus.rbacPrometheus=false" }}
{{- $grant := dict "root" . "suffix" "-prometheus" "rules" $rules.namespace
  "account" (required $missing $prometheus.serviceAccount)
  "accountNamespace" (required $missing $prometheus.namespace) }}
{{- include "ferrolb.grant" $grant }}
{{- if $prometheus.serviceMonitor.enabled }}
{{- include "ferrolb.grant" (merge (dict "rules" $rules.cluster "clusterScoped" true) $grant) }}
{{- end }}
{{- end }}
{{- end }}
