{{/* What becomes of the values of earlier charts: our own, and MetalLB's in metallb-values.yaml. */}}

{{/* The value at (list $ "a.b") as JSON, under the key `value`; nothing if it is unset or empty. */}}
{{- define "ferrolb.given" -}}
{{- $value := (first .).Values }}
{{- range splitList "." (last .) }}
{{- $value = index ($value | default dict) . }}
{{- end }}
{{- if or $value (kindIs "bool" $value) }}{{ dict "value" $value | toJson }}{{ end }}
{{- end }}

{{/*
Takes (list map defaults), and removes each null that overrides a default. Helm does that itself,
except with `--reuse-values`.
*/}}
{{- define "ferrolb.dropNulls" -}}
{{- $map := first . }}
{{- range $key, $default := last . }}
{{- $value := index $map $key }}
{{- if kindIs "invalid" $value }}
{{- $_ := unset $map $key }}
{{- else if and (kindIs "map" $default) (kindIs "map" $value) }}
{{- include "ferrolb.dropNulls" (list $value $default) }}
{{- end }}
{{- end }}
{{- end }}

{{/*
Gives today's default to each missing value that an earlier chart lacked: `--reuse-values` puts that
chart's defaults in place of values.yaml. A value that is set to null is missing too, so for these
values null means the default.
*/}}
{{- define "ferrolb.addDefaults" -}}
{{- $added := .Files.Get "generated/added-values.yaml" | fromYaml }}
{{- /* Null has always removed a startup probe or its timeout. Both came with forwardingCheck. */}}
{{- $speaker := .Values.speaker }}
{{- $lacksBoth := and (not .Values.controller.startupProbe) $speaker.startupProbe (not $speaker.startupProbe.timeoutSeconds) }}
{{- if and (hasKey $speaker "forwardingCheck") (not $lacksBoth) }}
{{- $added = omit $added "controller.startupProbe" "speaker.startupProbe.timeoutSeconds" }}
{{- end }}
{{- range $path, $default := $added }}
{{- $parent := $.Values }}
{{- range splitList "." $path | initial }}{{ $parent = index $parent . | default dict }}{{ end }}
{{- include "ferrolb.complete" (list $parent (dict (splitList "." $path | last) $default)) }}
{{- end }}
{{- end }}

{{/* Takes (list map defaults), and adds the missing keys. `merge` would also replace false and 0. */}}
{{- define "ferrolb.complete" -}}
{{- $map := first . }}
{{- range $key, $default := last . }}
{{- if not (hasKey $map $key) }}
{{- $_ := set $map $key $default }}
{{- else if and (kindIs "map" $default) (kindIs "map" (get $map $key)) }}
{{- include "ferrolb.complete" (list (get $map $key) $default) }}
{{- end }}
{{- end }}
{{- end }}

{{/*
Removes the values that the chart does not know, so that none reaches an object, and lists their
names in .UnknownValues.
*/}}
{{- define "ferrolb.dropUnknown" -}}
{{- $unknown := list }}
{{- range $prefix, $names := .Files.Get "generated/known-values.yaml" | fromYaml }}
{{- $map := $.Values }}
{{- range splitList "." $prefix | compact }}{{ $map = index $map . | default dict }}{{ end }}
{{- range keys $map }}
{{- if not (has . (splitList " " $names)) }}
{{- $unknown = append $unknown (print $prefix .) }}
{{- $_ := unset $map . }}
{{- end }}
{{- end }}
{{- end }}
{{- $_ := set . "UnknownValues" (sortAlpha $unknown) }}
{{- end }}

{{/*
Adds missing values, drops unknown ones, and copies renamed ones to their present names. It works on
a copy, since a parent chart's templates may read them. Helm renders templates in no promised order,
so each includes this first; doing it again changes nothing.
*/}}
{{- define "ferrolb.translate" -}}
{{- if not (hasKey . "UnknownValues") }}
{{- $_ := set . "Values" (deepCopy .Values) }}
{{- include "ferrolb.dropNulls" (list .Values (.Files.Get "generated/defaults.yaml" | fromYaml)) }}
{{- include "ferrolb.addDefaults" . }}
{{- include "ferrolb.dropUnknown" . }}
{{- end }}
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

{{- define "ferrolb.unknownRemarks" -}}
{{- include "ferrolb.translate" . }}
{{- range .UnknownValues }}
{{ regexReplaceAll "[^[:print:]]" . "?" }} has no effect: the chart has no such value.
{{- end }}
{{- end }}

{{/* A line for each reason why Prometheus may get no metrics or alerts, without any error. */}}
{{- define "ferrolb.monitoringRemarks" -}}
{{- $isAnnotated := .Values.prometheus.scrapeAnnotations }}
{{- $labelled := dict "podMonitor" "podMonitor" "prometheusRule" "prometheusRule" }}
{{- range include "ferrolb.programs" . | fromYamlArray }}
{{- $scrape := get ((get $.Values .).podAnnotations | default dict) "prometheus.io/scrape" }}
{{- $isAnnotated = or $isAnnotated (eq (toString $scrape) "true") }}
{{- $_ := set $labelled (print "serviceMonitor." .) "serviceMonitor" }}
{{- end }}
{{- with .Values.prometheus }}
{{- if and .scrapeAnnotations (not .metricsPort) }}
prometheus.scrapeAnnotations has no effect with prometheus.metricsPort=0.
{{- else if or (and $isAnnotated .metricsPort) (eq (int .metricsPort) 7472) }}
prometheus.metricsPort={{ .metricsPort }} serves HTTPS to authorized clients, not HTTP as in MetalLB up to 0.15.
A scrape job must send a token, and accept the certificate: see docs/monitoring.md.
{{- end }}
{{- end }}
{{- range $path, $kind := $labelled }}
{{- $name := print "prometheus." $path ".additionalLabels" }}
{{- $isEnabled := and (get $.Values.prometheus $kind).enabled (not $.Values.openshift.enabled) }}
{{- if and $isEnabled (not (include "ferrolb.given" (list $ $name))) }}
{{ $name }} is empty. By default, kube-prometheus-stack needs the label `release` with its release's name.
{{- end }}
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
{{- include "ferrolb.unknownRemarks" . }}
{{- with .Values }}
{{- if and (eq .crds.validationFailurePolicy "Fail") (eq .controller.webhookMode "disabled") }}
crds.validationFailurePolicy has no effect without controller.webhookMode=enabled.
{{- end }}
{{- range $name := list "namespace" "secretPassthrough" }}
{{- if and (get $.Values.frrk8s $name) (not $.Values.frrk8s.external) }}
frrk8s.{{ $name }} has no effect without frrk8s.external.
{{- end }}
{{- end }}
{{- with and .speaker.enabled .speaker.securityContext }}
{{- if .runAsNonRoot }}
speaker.securityContext.runAsNonRoot keeps the speakers from starting: NET_RAW needs root. Remove it.
{{- else if .runAsUser }}
speaker.securityContext.runAsUser has no effect on the speaker: NET_RAW needs root.
{{- end }}
{{- end }}
{{- if and .crds.preinstall (not (include "ferrolb.hasCluster" $)) }}
crds.preinstall is only for Helm and Flux. Remove it for Argo CD, which would get three CRDs twice.
{{- end }}
{{- end }}
{{- include "ferrolb.monitoringRemarks" . }}
{{- range $program := include "ferrolb.programs" . | fromYamlArray }}
{{- include "ferrolb.memoryRemark" (list $ $program) }}
{{- $own := (get $.Values $program).image }}
{{- if and (or $own.repository $own.tag) (not (contains "ferrolb" (toString $own.repository))) }}
{{ $program }}.image selects {{ include "ferrolb.image" (list $ $program) | quote }}. If it was meant for MetalLB, remove it.
{{- end }}
{{- end }}
{{- end }}
