{{- if not .Values.observe.enabled }}
{{- if .Values.crds.enabled }}
{{- /* Deleting a definition would delete every pool with it. */}}
{{- $keep := dict "helm.sh/resource-policy" "keep" "argocd.argoproj.io/sync-options" "Prune=false,Delete=false" }}
{{- range $path, $_ := .Files.Glob "generated/crds/*.yaml" }}
{{- $definition := $.Files.Get $path | fromYaml }}
{{- $_ := set $definition.metadata "annotations" (merge dict $keep ($definition.metadata.annotations | default dict)) }}
---
{{ toYaml $definition }}
{{- end }}
{{- end }}
{{- end }}
