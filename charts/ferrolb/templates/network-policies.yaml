{{- include "ferrolb.translate" . }}
{{- if not .Values.observe.enabled }}
{{- if .Values.networkpolicies.enabled }}
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "ferrolb.metadata" (dict "root" . "suffix" "-controller") }}
spec:
  podSelector:
    matchLabels: {{- include "ferrolb.selector" (list . "controller") | nindent 6 }}
  policyTypes: [Ingress, Egress]
  {{- /* A rule without ports would open them all. */}}
  {{- with include "ferrolb.ports" (list . "controller") | fromYamlArray }}
  ingress:
    - ports:
        {{- range . }}
        - {protocol: TCP, port: {{ .containerPort }}}
        {{- end }}
  {{- end }}
  egress:
    - ports: [{protocol: TCP, port: {{ .Values.networkpolicies.apiPort }}}]
{{- if .Values.networkpolicies.defaultDeny }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
{{ include "ferrolb.metadata" (dict "root" . "suffix" "-default-deny") }}
spec:
  podSelector: {}
  policyTypes: [Ingress, Egress]
{{- end }}
{{- end }}
{{- end }}
