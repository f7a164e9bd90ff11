{{- include "ferrolb.translate" . }}
{{- if and .Values.dropDeadEndpoints (not .Values.observe.enabled) }}
{{- if or (eq .Values.failoverProfile "metallb") (not .Values.speaker.memberlist.enabled) }}
{{- fail "dropDeadEndpoints needs the gossip (speaker.memberlist.enabled), and a failoverProfile other than metallb" }}
{{- end }}
{{- if and .Values.rbac.create .Values.controller.enabled }}
{{- $rules := (tpl (.Files.Get "generated/rules.yaml") . | fromYaml).deadEndpoints.cluster }}
{{- $account := include "ferrolb.account" (list . "controller") }}
{{- range uniq .Values.dropDeadEndpoints }}
{{- if not (include "ferrolb.lacksNamespace" (list $ .)) }}
{{- include "ferrolb.grant" (dict "root" $ "account" $account "suffix" "-dead-endpoints" "rules" $rules "namespace" .) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
