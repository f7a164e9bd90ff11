{{- /* The milliseconds of a time that the schema has accepted: 90, "1h30m", "10 min". */}}
{{- define "ferrolb.milliseconds" -}}
{{- $units := dict "" 1000 "ms" 1 "s" 1000 "m" 60000 "h" 3600000 "d" 86400000 "w" 604800000 }}
{{- $text := kindIs "string" . | ternary . (int64 .) | toString | nospace }}
{{- $total := 0.0 }}
{{- range regexFindAll "[0-9.]+(ms|[a-z])?" $text -1 }}
{{- $total = addf $total (mulf (regexFind "[0-9.]+" .) (get $units (regexFind "[a-z]+" .))) }}
{{- end }}
{{- $total }}
{{- end }}
