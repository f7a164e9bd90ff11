{{/*
Names and selectors equal those of MetalLB's chart, so that its releases upgrade in place.
Templates about one program take (list $ "controller") or (list $ "speaker").
*/}}

{{- define "ferrolb.name" -}}
{{ .Values.nameOverride | default "metallb" }}
{{- end }}

{{- define "ferrolb.fullname" -}}
{{- $name := include "ferrolb.name" . }}
{{- $suffices := or (contains $name .Release.Name) (and (not .Values.nameOverride) (contains "ferrolb" .Release.Name)) }}
{{- $derived := ternary .Release.Name (print .Release.Name "-" $name) $suffices }}
{{- .Values.fullnameOverride | default $derived | trunc 63 | trimSuffix "-" }}
{{- end }}

{{- define "ferrolb.gossipSecret" -}}
{{ .Values.speaker.secretName | default (print (include "ferrolb.fullname" .) "-memberlist") | trunc 63 | trimSuffix "-" }}
{{- end }}

{{- define "ferrolb.account" -}}
{{- $root := first . }}
{{- $account := (get $root.Values (last .)).serviceAccount }}
{{- $account.name | default (ternary (print (include "ferrolb.fullname" $root) "-" (last .)) "default" $account.create) }}
{{- end }}

{{/* A Service's name has at most 63 characters. */}}
{{- define "ferrolb.metricsService" -}}
{{ include "ferrolb.fullname" (first .) | trunc 36 }}-{{ last . }}-monitor-service
{{- end }}

{{/* The Secret that OpenShift's service CA writes; empty if it is not used. */}}
{{- define "ferrolb.serviceCASecret" -}}
{{- $root := first . }}
{{- if and $root.Values.openshift.enabled $root.Values.prometheus.metricsPort (not (get $root.Values.tls (print (last .) "MetricsTLSSecret"))) }}
{{- include "ferrolb.fullname" $root }}-{{ last . }}-certs
{{- end }}
{{- end }}

{{- define "ferrolb.metricsSecret" -}}
{{ get (first .).Values.tls (print (last .) "MetricsTLSSecret") | default (include "ferrolb.serviceCASecret" .) }}
{{- end }}

{{/* The enabled programs, as a YAML list. */}}
{{- define "ferrolb.programs" -}}
[{{ if .Values.controller.enabled }}controller, {{ end }}{{ if .Values.speaker.enabled }}speaker{{ end }}]
{{- end }}

{{- define "ferrolb.selector" -}}
app.kubernetes.io/name: {{ include "ferrolb.name" (first .) | quote }}
app.kubernetes.io/instance: {{ (first .).Release.Name | quote }}
app.kubernetes.io/component: {{ last . }}
{{- end }}

{{/* Labels or annotations as strings: `--set` turns "1" and "true" into other types. */}}
{{- define "ferrolb.strings" -}}
{{- $strings := dict }}
{{- range $key, $value := . }}
{{- if not (kindIs "invalid" $value) }}
{{- $_ := set $strings $key (ternary $value (toJson $value) (kindIs "string" $value)) }}
{{- end }}
{{- end }}
{{- toYaml $strings }}
{{- end }}

{{/*
An object's metadata. Takes a dict with root, and either name or a suffix for the full name.
Optional: clusterScoped, namespace, program, labels, annotations.
*/}}
{{- define "ferrolb.metadata" -}}
{{- $labels := dict
  "app.kubernetes.io/name" (include "ferrolb.name" .root)
  "app.kubernetes.io/instance" .root.Release.Name
  "app.kubernetes.io/version" .root.Chart.AppVersion
  "app.kubernetes.io/managed-by" .root.Release.Service
  "app.kubernetes.io/component" .program -}}
metadata:
  name: {{ .name | default (print (include "ferrolb.fullname" .root) .suffix) | quote }}
  {{- if not .clusterScoped }}
  namespace: {{ .namespace | default .root.Release.Namespace | quote }}
  {{- end }}
  labels: {{- include "ferrolb.strings" (mergeOverwrite $labels (.labels | default dict)) | nindent 4 }}
  {{- with .annotations }}
  annotations: {{- include "ferrolb.strings" . | nindent 4 }}
  {{- end }}
{{- end }}

{{/* The entries of a dict that are not empty. The API server drops the others, which looks like drift. */}}
{{- define "ferrolb.nonEmpty" -}}
{{- $kept := dict }}
{{- range $key, $value := . }}
{{- if $value }}{{ $_ := set $kept $key $value }}{{ end }}
{{- end }}
{{- with $kept }}{{ toYaml . }}{{ end }}
{{- end }}
