{{- include "ferrolb.translate" . }}
{{- if not .Values.observe.enabled }}
{{- if and .Values.openshift.enabled .Values.speaker.enabled }}
{{- $name := print (include "ferrolb.fullname" .) "-speaker" }}
{{- $constraints := (.Files.Get "generated/shared.yaml" | fromYaml).securityContextConstraints }}
{{- if not (include "ferrolb.hasNetAdmin" .Values.speaker) }}
{{- $_ := set $constraints "allowedCapabilities" (without $constraints.allowedCapabilities "NET_ADMIN") }}
{{- end }}
{{ toYaml $constraints }}
{{ include "ferrolb.metadata" (dict "root" . "name" $name "clusterScoped" true) }}
{{- if .Values.rbac.create }}
{{- $rule := dict "apiGroups" (list "security.openshift.io") "resources" (list "securitycontextconstraints") "resourceNames" (list $name) "verbs" (list "use") }}
{{- include "ferrolb.grant" (dict "root" . "suffix" "-speaker-scc" "rules" (list $rule) "account" (include "ferrolb.account" (list . "speaker"))) }}
{{- end }}
{{- end }}
{{- end }}
