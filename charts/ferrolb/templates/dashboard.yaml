{{- include "ferrolb.translate" . }}
{{- if not .Values.observe.enabled }}
{{- if .Values.dashboard.enabled }}
apiVersion: v1
kind: ConfigMap
{{ include "ferrolb.metadata" (merge (dict "root" . "suffix" "-dashboard") .Values.dashboard) }}
data:
  ferrolb.json: {{ .Files.Get "generated/dashboard.json" | toJson }}
{{- if .Values.openshift.enabled }}
---
apiVersion: v1
kind: ConfigMap
{{ include "ferrolb.metadata" (dict "root" . "suffix" "-console-dashboard" "namespace" "openshift-config-managed" "labels" (dict "console.openshift.io/dashboard" "true")) }}
data:
  ferrolb.json: {{ .Files.Get "generated/dashboard-openshift.json" | toJson }}
{{- end }}
{{- end }}
{{- end }}
