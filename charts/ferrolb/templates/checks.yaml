{{- /* Combinations of values; the schema checks each value by itself. */}}
{{- with .Values }}
{{- if .observe.enabled }}
{{- $mayServe := not (contains "observer" (print $.Release.Name " " $.Release.Namespace)) }}
{{- if or $mayServe (eq $.Release.Namespace (required "observe.namespace is empty" .observe.namespace)) }}
{{- fail "observe.enabled needs its own release in its own namespace, one of them with \"observer\" in its name: in the load balancer's release it would remove the load balancer" }}
{{- end }}
{{- if .crds.preinstall }}
{{- fail "set only one of observe.enabled and crds.preinstall" }}
{{- end }}
{{- else if has "ferrolb-observer" (list $.Release.Name $.Release.Namespace) }}
{{- fail "without observe.enabled this release would serve beside MetalLB: to switch, run `ferrolb migrate check`" }}
{{- end }}
{{- if and .frrk8s.enabled .frrk8s.external }}
{{- fail "set only one of frrk8s.enabled and frrk8s.external" }}
{{- end }}
{{- if and .frrk8s.external (not .frrk8s.namespace) }}
{{- fail "frrk8s.external needs frrk8s.namespace" }}
{{- end }}
{{- if and .prometheus.podMonitor.enabled .prometheus.serviceMonitor.enabled }}
{{- fail "set only one of prometheus.podMonitor.enabled and prometheus.serviceMonitor.enabled" }}
{{- end }}
{{- range $program, $own := dict "controller" .controller "speaker" .speaker }}
{{- if and $own.readinessProbe.enabled (ne (int $own.readinessProbe.port) (int $own.livenessProbe.port)) }}
{{- fail (printf "%s.readinessProbe.port must equal %[1]s.livenessProbe.port" $program) }}
{{- end }}
{{- if hasSuffix (print "metallb/" $program) (toString $own.image.repository) }}
{{- fail (printf "%s.image.repository names MetalLB's image: remove it and %[1]s.image.tag" $program) }}
{{- end }}
{{- end }}
{{- end }}
