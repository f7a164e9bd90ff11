{{- include "ferrolb.translate" . }}
{{- if not .Values.observe.enabled }}
{{- if .Values.crds.enabled }}
{{- $argoCD := "argocd.argoproj.io/sync-options" }}
{{- range $path, $_ := .Files.Glob "generated/crds/*.yaml" }}
{{- $definition := $.Files.Get $path | fromYaml }}
{{- $own := $definition.metadata.annotations | default dict }}
{{- /* Deleting a definition would delete every pool with it. */}}
{{- $options := list "Prune=false" "Delete=false" (get $own $argoCD) | compact | join "," }}
{{- $_ := set $definition.metadata "annotations" (merge (dict "helm.sh/resource-policy" "keep" $argoCD $options) $own) }}
{{- /*
A conversion webhook that calls this release's Service stays. A server-side apply cannot remove it,
because its caBundle has another field manager.
*/}}
{{- if and $definition.spec.conversion (include "ferrolb.hasWebhookService" $) }}
{{- $live := lookup $definition.apiVersion $definition.kind "" $definition.metadata.name }}
{{- $service := dig "spec" "conversion" "webhook" "clientConfig" "service" dict $live }}
{{- if and (eq (get $service "name") "metallb-webhook-service") (eq (get $service "namespace") $.Release.Namespace) }}
{{- $_ := unset $live.spec.conversion.webhook.clientConfig "caBundle" }}
{{- $_ := set $definition.spec "conversion" $live.spec.conversion }}
{{- end }}
{{- end }}
---
{{ toYaml $definition }}
{{- end }}
{{- end }}
{{- end }}
