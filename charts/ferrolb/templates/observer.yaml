{{- include "ferrolb.translate" . }}
{{- if .Values.observe.enabled }}
{{- $own := .Values.observe }}
{{- range tpl (.Files.Get "generated/observer.yaml") . | fromYamlArray }}
{{- if eq .kind "Deployment" }}
{{- $pod := .spec.template.spec }}
{{- $container := first $pod.containers }}
{{- $image := $.Values.image }}
{{- $_ := set $container "image" (print (required "image.repository is empty" $image.repository) ":" ($image.tag | default $.Chart.AppVersion)) }}
{{- with $image.pullPolicy }}{{ $_ := set $container "imagePullPolicy" . }}{{ end }}
{{- with $own.resources }}{{ $_ := set $container "resources" . }}{{ end }}
{{- with $own.tolerations }}{{ $_ := set $pod "tolerations" . }}{{ end }}
{{- with $.Values.imagePullSecrets }}{{ $_ := set $pod "imagePullSecrets" . }}{{ end }}
{{- if include "ferrolb.getsUserAssigned" $ }}
{{- $_ := set $pod "securityContext" (omit $pod.securityContext "runAsUser" "runAsGroup" "fsGroup") }}
{{- end }}
{{- if $own.summary }}
{{- $_ := set $container "args" (append $container.args (print "--observe-summary=" $.Release.Namespace "/" .metadata.name)) }}
---
{{ toYaml (dict "apiVersion" "v1" "kind" "ConfigMap" "metadata" .metadata) }}
{{- end }}
{{- end }}
{{- if or $.Values.rbac.create (not (contains "Role" .kind)) }}
---
{{ toYaml . }}
{{- end }}
{{- end }}
{{- if and $own.summary .Values.rbac.create }}
{{- $rule := dict "apiGroups" (list "") "resources" (list "configmaps") "resourceNames" (list "controller" "speaker") "verbs" (list "patch") }}
{{- include "ferrolb.grant" (dict "root" . "suffix" "-summary" "rules" (list $rule) "account" "ferrolb-observer" "labels" (dict "app.kubernetes.io/name" "ferrolb-observer")) }}
{{- end }}
{{- end }}
