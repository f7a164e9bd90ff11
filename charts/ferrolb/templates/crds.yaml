{{- if not .Values.observe.enabled }}
{{- if .Values.crds.enabled }}
{{- $argoCD := "argocd.argoproj.io/sync-options" }}
{{- range $path, $_ := .Files.Glob "generated/crds/*.yaml" }}
{{- $definition := $.Files.Get $path | fromYaml }}
{{- $own := $definition.metadata.annotations | default dict }}
{{- /* Deleting a definition would delete every pool with it. */}}
{{- $options := list "Prune=false" "Delete=false" (get $own $argoCD) | compact | join "," }}
{{- $_ := set $definition.metadata "annotations" (merge (dict "helm.sh/resource-policy" "keep" $argoCD $options) $own) }}
---
{{ toYaml $definition }}
{{- end }}
{{- end }}
{{- end }}
