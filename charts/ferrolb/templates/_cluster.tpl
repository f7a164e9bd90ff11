{{/*
What the cluster already has. `helm template`, which Argo CD uses, finds no objects. Nor do previews
by `--dry-run=client` or `helm diff`, although they know the cluster's APIs.
*/}}

{{/* Not empty if Helm talks to a cluster. `helm template` lists apps/v1beta1; no cluster serves it. */}}
{{- define "ferrolb.hasCluster" -}}
{{- $apis := .Capabilities.APIVersions }}
{{- if and ($apis.Has "v1/Service") (not ($apis.Has "apps/v1beta1")) }}yes{{ end }}
{{- end }}

{{/* Not empty if `lookup` asks the cluster. Then even a list without items has a kind. */}}
{{- define "ferrolb.findsObjects" -}}
{{- if lookup "apps/v1" "Deployment" .Release.Namespace "" }}yes{{ end }}
{{- end }}

{{/* Takes (list $ name). Not empty if the cluster lacks the namespace: an object in it would fail the release. */}}
{{- define "ferrolb.lacksNamespace" -}}
{{- $root := first . }}
{{- $name := last . }}
{{- if and (ne $name $root.Release.Namespace) (not (lookup "v1" "Namespace" "" $name)) }}
{{- include "ferrolb.findsObjects" $root }}
{{- end }}
{{- end }}

{{/*
Not empty if OpenShift gives the release's Pods a user. It does not where it skips SCC admission:
in six namespaces, and in those with a run level.
*/}}
{{- define "ferrolb.getsUserAssigned" -}}
{{- $name := .Release.Namespace }}
{{- $exempt := list "default" "kube-public" "kube-system" "openshift" "openshift-infra" "openshift-node" }}
{{- if and .Values.openshift.enabled (not (has $name $exempt)) }}
{{- $level := dig "metadata" "labels" "openshift.io/run-level" "" (lookup "v1" "Namespace" "" $name) }}
{{- if not (has $level (list "0" "1")) }}yes{{ end }}
{{- end }}
{{- end }}

{{/* Takes (list $ object). Not empty if the object belongs to this release. */}}
{{- define "ferrolb.isOwn" -}}
{{- $release := (first .).Release }}
{{- $marks := dig "metadata" "annotations" dict (last .) }}
{{- $owner := print (get $marks "meta.helm.sh/release-namespace") "/" (get $marks "meta.helm.sh/release-name") }}
{{- if eq $owner (print $release.Namespace "/" $release.Name) }}yes{{ end }}
{{- end }}

{{/*
Not empty if the release has the webhooks' Service. Scripts wait for it, and what MetalLB registered
calls it. Helm refuses to replace another owner's, so that stays unless our own webhooks need it.
*/}}
{{- define "ferrolb.hasWebhookService" -}}
{{- if .Values.controller.enabled }}
{{- $live := lookup "v1" "Service" .Release.Namespace "metallb-webhook-service" }}
{{- if or (ne .Values.controller.webhookMode "disabled") (not $live) (include "ferrolb.isOwn" (list . $live)) }}yes{{ end }}
{{- end }}
{{- end }}
