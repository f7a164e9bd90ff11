{{- if not .Values.observe.enabled }}
{{- if and .Values.controller.enabled (ne .Values.controller.webhookMode "disabled") }}
{{- /* The controller finds these objects by name, and writes the certificate and caBundle. */}}
{{- $webhooks := (.Files.Get "generated/shared.yaml" | fromYaml).webhooks }}
{{- range $webhooks }}
{{- $_ := set . "failurePolicy" $.Values.crds.validationFailurePolicy }}
{{- $_ := set .clientConfig.service "namespace" $.Release.Namespace }}
{{- end }}
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
{{ include "ferrolb.metadata" (dict "root" . "name" "metallb-webhook-configuration" "clusterScoped" true) }}
webhooks: {{- toYaml $webhooks | nindent 2 }}
---
apiVersion: v1
kind: Service
{{ include "ferrolb.metadata" (dict "root" . "name" "metallb-webhook-service") }}
spec:
  selector: {{- include "ferrolb.selector" (list . "controller") | nindent 4 }}
  ports: [{protocol: TCP, port: 443, targetPort: 9443}]
---
apiVersion: v1
kind: Secret
{{ include "ferrolb.metadata" (dict "root" . "name" "metallb-webhook-cert") }}
{{- end }}
{{- end }}
