{{/* What becomes of the values of MetalLB's charts; metallb-values.yaml lists them. */}}

{{/* The value at (list $ "a.b") as JSON, under the key `value`; nothing if it is unset or empty. */}}
{{- define "ferrolb.given" -}}
{{- $value := (first .).Values }}
{{- range splitList "." (last .) }}
{{- $value = index ($value | default dict) . }}
{{- end }}
{{- if or $value (kindIs "bool" $value) }}{{ dict "value" $value | toJson }}{{ end }}
{{- end }}

{{/*
Copies renamed values to their present names. Helm renders templates in no promised order, so each
that reads one of those names includes this first; doing it again changes nothing.
*/}}
{{- define "ferrolb.translate" -}}
{{- range $former, $names := (.Files.Get "metallb-values.yaml" | fromYaml).renamed }}
{{- with include "ferrolb.given" (list $ $former) }}
{{- $value := (fromJson .).value }}
{{- range $name := $names }}
{{- if not (and (kindIs "string" $value) (include "ferrolb.given" (list $ $name))) }}
{{- $parent := $.Values }}
{{- range splitList "." $name | initial }}{{ $parent = index $parent . }}{{ end }}
{{- $_ := set $parent (splitList "." $name | last) $value }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{/* A line if the memory limit of (list $ "speaker") is too low; `ferrolb migrate check` has the same bound. */}}
{{- define "ferrolb.memoryRemark" -}}
{{- $limit := (((get (first .).Values (last .)).resources).limits).memory | default 0 | toString }}
{{- $unit := regexFind "[a-zA-Z]*$" $limit }}
{{- $units := dict "" 1 "m" 0.001 "k" 1e3 "Ki" 1024 "M" 1e6 "Mi" 1048576 "G" 1e9 "Gi" 1073741824 }}
{{- $mib := divf (mulf (trimSuffix $unit $limit) (get $units $unit | default 0)) 1048576 }}
{{- if and (gt $mib 0.0) (lt $mib 80.0) }}
{{ last . }}.resources.limits.memory={{ $limit }} can get the Pod OOMKilled: FerroLB needs 80Mi, and 1Mi more for every 150 Services.
{{- end }}
{{- end }}

{{/* A line for each value that does not do what its name says. Each begins with a line break. */}}
{{- define "ferrolb.remarks" -}}
{{- include "ferrolb.translate" . }}
{{- $known := .Files.Get "metallb-values.yaml" | fromYaml }}
{{- range $former, $names := $known.renamed }}
{{- with $given := include "ferrolb.given" (list $ $former) }}
{{- range $names }}
{{- if eq $given (include "ferrolb.given" (list $ .)) }}
{{ $former }} is now {{ . }}, and has set it.
{{- else }}
{{ $former }} has no effect on {{ . }}, which is set too.
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- range $name, $reason := $known.ignored }}
{{- if include "ferrolb.given" (list $ $name) }}
{{ $name }} has no effect: {{ $reason }}.
{{- end }}
{{- end }}
{{- with .Values }}
{{- if and (eq .crds.validationFailurePolicy "Fail") (eq .controller.webhookMode "disabled") }}
crds.validationFailurePolicy has no effect without controller.webhookMode=enabled.
{{- end }}
{{- range $name := list "namespace" "secretPassthrough" }}
{{- if and (get $.Values.frrk8s $name) (not $.Values.frrk8s.external) }}
frrk8s.{{ $name }} has no effect without frrk8s.external.
{{- end }}
{{- end }}
{{- if and .prometheus.scrapeAnnotations (not .prometheus.metricsPort) }}
prometheus.scrapeAnnotations has no effect with prometheus.metricsPort=0.
{{- end }}
{{- if eq (int .prometheus.metricsPort) 7472 }}
prometheus.metricsPort=7472 serves HTTPS to authorized clients, not HTTP as in MetalLB up to 0.15.
{{- end }}
{{- end }}
{{- range $program := include "ferrolb.programs" . | fromYamlArray }}
{{- include "ferrolb.memoryRemark" (list $ $program) }}
{{- $own := (get $.Values $program).image }}
{{- if and (or $own.repository $own.tag) (not (contains "ferrolb" (toString $own.repository))) }}
{{ $program }}.image selects {{ include "ferrolb.image" (list $ $program) | quote }}. If it was meant for MetalLB, remove it.
{{- end }}
{{- end }}
{{- end }}
