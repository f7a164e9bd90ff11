{{- include "ferrolb.translate" . }}
{{- if not .Values.observe.enabled }}
{{- if .Values.speaker.enabled }}
{{- $program := list . "speaker" }}
{{- $own := .Values.speaker }}
{{- $gossip := $own.memberlist }}
{{- $certificate := include "ferrolb.metricsSecret" $program }}
apiVersion: apps/v1
kind: DaemonSet
{{ include "ferrolb.metadata" (dict "root" . "suffix" "-speaker" "program" "speaker" "labels" $own.labels "annotations" (dict "ferrolb.io/chart" .Chart.Name)) }}
spec:
  revisionHistoryLimit: {{ kindIs "invalid" $own.revisionHistoryLimit | ternary 3 (int $own.revisionHistoryLimit) }}
  updateStrategy: {{- include "ferrolb.strategy" $own.updateStrategy | nindent 4 }}
  selector:
    matchLabels: {{- include "ferrolb.selector" $program | nindent 6 }}
  template:
    metadata: {{- include "ferrolb.podMetadata" $program | nindent 6 }}
    spec:
      {{- include "ferrolb.podSpec" $program | nindent 6 }}
      {{- if $own.hostNetwork }}
      hostNetwork: true
      {{- end }}
      containers:
        - name: speaker
          {{- include "ferrolb.container" $program | nindent 10 }}
          args:
            {{- include "ferrolb.args" $program | nindent 12 }}
            {{- if not $own.hostNetwork }}
            - --health-probe-host=
            {{- end }}
            {{- with ternary "off" $own.forwardingCheck (kindIs "bool" $own.forwardingCheck) }}
            - --forwarding-check={{ . }}
            {{- end }}
            {{- with $own.failoverTime }}
            - --failover-time={{ . }}
            {{- end }}
            {{- with .Values.failoverProfile }}
            - --failover-profile={{ . }}
            {{- end }}
            {{- if not (kindIs "invalid" $own.restartGrace) }}
            - --restart-grace={{ $own.restartGrace }}
            {{- end }}
            {{- if not (kindIs "invalid" $own.gratuitousARPInterval) }}
            - --gratuitous-arp-interval={{ int $own.gratuitousARPInterval }}
            {{- end }}
            {{- with $own.replyMarkMask }}
            - --reply-mark-mask={{ printf "%#x" (int64 .) }}
            {{- end }}
            {{- if kindIs "bool" $own.cordonIsMaintenance }}
            - --cordon-is-maintenance{{ ternary "" "=false" $own.cordonIsMaintenance }}
            {{- end }}
            {{- if kindIs "bool" $own.keepConnections }}
            - --keep-connections{{ ternary "" "=false" $own.keepConnections }}
            {{- end }}
            {{- with $own.keepConnectionsFor }}
            - --keep-connections-for={{ . }}
            {{- end }}
            {{- if not $own.avoidDeadPods }}
            - --avoid-dead-pods=false
            {{- end }}
            {{- if $own.wanConfig }}
            - --ml-wan-config
            {{- end }}
            {{- if .Values.frrk8s.external }}
            - {{ print "--frrk8s-namespace=" .Values.frrk8s.namespace | quote }}
            {{- if .Values.frrk8s.secretPassthrough }}
            - --frrk8s-secret-passthrough
            {{- end }}
            {{- end }}
          env:
            {{- range $name, $field := dict "NODE_NAME" "spec.nodeName" "POD_NAME" "metadata.name" "HOST" "status.hostIP" }}
            - name: METALLB_{{ $name }}
              valueFrom: {fieldRef: {apiVersion: v1, fieldPath: {{ $field }}}}
            {{- end }}
            {{- if or .Values.frrk8s.enabled .Values.frrk8s.external }}
            - {name: METALLB_BGP_TYPE, value: frr-k8s}
            {{- end }}
            {{- if $gossip.enabled }}
            - name: METALLB_ML_BIND_ADDR
              {{- with $gossip.mlBindAddrOverride }}
              value: {{ quote . }}
              {{- else }}
              valueFrom: {fieldRef: {apiVersion: v1, fieldPath: status.podIP}}
              {{- end }}
            - {name: METALLB_ML_BIND_PORT, value: {{ quote $gossip.mlBindPort }}}
            - {name: METALLB_ML_SECRET_KEY_PATH, value: {{ quote $gossip.mlSecretKeyPath }}}
            - name: METALLB_ML_LABELS
              value: app.kubernetes.io/name={{ include "ferrolb.name" . }},app.kubernetes.io/component=speaker
            {{- end }}
          volumeMounts:
            {{- if $gossip.enabled }}
            - {name: memberlist, mountPath: {{ quote $gossip.mlSecretKeyPath }}, readOnly: true}
            {{- end }}
            {{- if $own.excludeInterfaces.enabled }}
            - {name: metallb-excludel2, mountPath: /etc/metallb, readOnly: true}
            {{- end }}
            - {name: memberlist-config, mountPath: /etc/metallb/memberlist, readOnly: true}
            {{- if $certificate }}
            - {name: metrics-certs, mountPath: /etc/metrics, readOnly: true}
            {{- end }}
        {{- with $own.extraContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
        {{- if $gossip.enabled }}
        - name: memberlist
          secret: {secretName: {{ include "ferrolb.gossipSecret" . | quote }}, defaultMode: 256}
        {{- end }}
        {{- if $own.excludeInterfaces.enabled }}
        - name: metallb-excludel2
          configMap: {name: metallb-excludel2, defaultMode: 292}
        {{- end }}
        - name: memberlist-config
          configMap: {name: metallb-memberlist-config, optional: true}
        {{- with $certificate }}
        - name: metrics-certs
          secret: {secretName: {{ quote . }}}
        {{- end }}
{{- if $own.excludeInterfaces.enabled }}
---
apiVersion: v1
kind: ConfigMap
{{ include "ferrolb.metadata" (dict "root" . "name" "metallb-excludel2") }}
data: {{- (.Files.Get "generated/shared.yaml" | fromYaml).excludedInterfaces | toYaml | nindent 2 }}
{{- end }}
{{- end }}
{{- end }}
