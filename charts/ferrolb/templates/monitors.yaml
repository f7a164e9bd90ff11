{{- include "ferrolb.translate" . }}
{{- if not .Values.observe.enabled }}
{{- $pods := .Values.prometheus.podMonitor }}
{{- $services := .Values.prometheus.serviceMonitor }}
{{- range $name := include "ferrolb.programs" . | fromYamlArray }}
{{- $program := list $ $name }}
{{- $service := include "ferrolb.metricsService" $program }}
{{- $signed := include "ferrolb.serviceCASecret" $program }}
{{- $monitor := ternary $pods (merge dict (get $services $name) $services) $pods.enabled }}
{{- $endpoint := pick $monitor "interval" "relabelings" "metricRelabelings" "tlsConfig" }}
{{- $annotations := deepCopy ((get $services $name).annotations | default dict) }}
{{- if $signed }}
{{- $_ := set $annotations "service.beta.openshift.io/serving-cert-secret-name" $signed }}
{{- $authority := dict "configMap" (dict "name" "openshift-service-ca.crt" "key" "service-ca.crt") }}
{{- $_ := set $endpoint "tlsConfig" (dict "ca" $authority "serverName" (print $service "." $.Release.Namespace ".svc")) }}
{{- end }}

{{- if or $services.enabled $signed }}
---
apiVersion: v1
kind: Service
{{ include "ferrolb.metadata" (dict "root" $ "name" $service "program" $name "annotations" $annotations) }}
spec:
  clusterIP: None
  selector: {{- include "ferrolb.selector" $program | nindent 4 }}
  ports:
    - {name: metricshttps, protocol: TCP, port: {{ $.Values.prometheus.metricsPort }}, targetPort: metricshttps}
{{- end }}

{{- if $monitor.enabled }}
{{- $suffix := print "-" $name (ternary "" "-monitor" $pods.enabled) }}
---
apiVersion: monitoring.coreos.com/v1
kind: {{ ternary "PodMonitor" "ServiceMonitor" $pods.enabled }}
{{ include "ferrolb.metadata" (dict "root" $ "suffix" $suffix "program" $name "labels" $monitor.additionalLabels "annotations" $monitor.annotations) }}
spec:
  jobLabel: {{ quote $monitor.jobLabel }}
  selector:
    matchLabels: {{- include "ferrolb.selector" $program | nindent 6 }}
  {{ ternary "podMetricsEndpoints" "endpoints" $pods.enabled }}:
    - port: metricshttps
      scheme: https
      honorLabels: true
      {{- if $pods.enabled }}
      authorization:
        credentials: {name: {{ include "ferrolb.fullname" $ }}-metrics-token, key: token}
      {{- else }}
      bearerTokenFile: /var/run/secrets/kubernetes.io/serviceaccount/token
      {{- end }}
      {{- include "ferrolb.nonEmpty" $endpoint | nindent 6 }}
{{- end }}
{{- end }}
{{- end }}
