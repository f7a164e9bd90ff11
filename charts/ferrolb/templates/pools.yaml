{{- include "ferrolb.translate" . }}
{{- if not .Values.observe.enabled }}
{{- $apis := .Capabilities.APIVersions }}
{{- /* Definitions that were just preinstalled may not be listed yet; Helm asks again later. */}}
{{- $isComplete := and (include "ferrolb.hasCluster" .) (not .Values.crds.preinstall) }}
{{- range $kind, $entries := dict "IPAddressPool" .Values.pools "L2Advertisement" .Values.advertisements.l2 "BGPAdvertisement" .Values.advertisements.bgp "BGPPeer" .Values.peers "BFDProfile" .Values.bfdProfiles }}
{{- $version := eq $kind "BGPPeer" | ternary "metallb.io/v1beta2" "metallb.io/v1beta1" }}
{{- if and $entries $isComplete (not ($apis.Has (print $version "/" $kind))) }}
{{- fail (print "the cluster has no definition of " $kind " yet: install with --set crds.preinstall=true --take-ownership --wait") }}
{{- end }}
{{- $seen := dict }}
{{- range $entries }}
{{- if hasKey $seen .name }}
{{- fail (printf "the values name the %s %q twice" $kind .name) }}
{{- end }}
{{- $_ := set $seen .name true }}
{{- $spec := omit . "name" "labels" "annotations" }}
{{- if eq $kind "BGPPeer" }}
{{- if hasKey . "password" }}
{{- fail (printf "the peer %q has a password, which everyone who reads the release or the BGPPeer would see: put it into a Secret of the type kubernetes.io/basic-auth, and name that in passwordSecret" .name) }}
{{- end }}
{{- if get (.annotations | default dict) "ferrolb.io/my-asn-from-label" }}
{{- /* The definition requires the field. With 0, a speaker that ignores the annotation has no session. */}}
{{- $_ := set $spec "myASN" (.myASN | default 0) }}
{{- else if not .myASN }}
{{- fail (printf "the peer %q needs myASN, or the annotation ferrolb.io/my-asn-from-label" .name) }}
{{- end }}
{{- end }}
---
apiVersion: {{ $version }}
kind: {{ $kind }}
{{ include "ferrolb.metadata" (dict "root" $ "name" .name "labels" .labels "annotations" .annotations) }}
spec: {{- $spec | toYaml | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}
