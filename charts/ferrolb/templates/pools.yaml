{{- include "ferrolb.translate" . }}
{{- if not .Values.observe.enabled }}
{{- $apis := .Capabilities.APIVersions }}
{{- /* Definitions that were just preinstalled may not be listed yet; Helm asks again later. */}}
{{- $isComplete := and (include "ferrolb.hasCluster" .) (not .Values.crds.preinstall) }}
{{- range $kind, $entries := dict "IPAddressPool" .Values.pools "L2Advertisement" .Values.advertisements.l2 "BGPAdvertisement" .Values.advertisements.bgp }}
{{- if and $entries $isComplete (not ($apis.Has (print "metallb.io/v1beta1/" $kind))) }}
{{- fail (print "the cluster has no definition of " $kind " yet: install with --set crds.preinstall=true --take-ownership --wait") }}
{{- end }}
{{- $seen := dict }}
{{- range $entries }}
{{- if hasKey $seen .name }}
{{- fail (printf "the values name the %s %q twice" $kind .name) }}
{{- end }}
{{- $_ := set $seen .name true }}
---
apiVersion: metallb.io/v1beta1
kind: {{ $kind }}
{{ include "ferrolb.metadata" (dict "root" $ "name" .name "labels" .labels "annotations" .annotations) }}
spec: {{- omit . "name" "labels" "annotations" | toYaml | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}
