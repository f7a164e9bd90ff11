# Gives NET_ADMIN back after no-keep-connections, for the annotations ferrolb.io/reply-via and
# ferrolb.io/answer-ping.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: DaemonSet, name: speaker, labelSelector: app=metallb}
    patch: |-
      - {op: replace, path: /spec/template/spec/containers/0/securityContext/capabilities/add, value: [NET_RAW, NET_ADMIN]}
  - target: {kind: SecurityContextConstraints, name: ferrolb-speaker}
    patch: |-
      - {op: replace, path: /allowedCapabilities, value: [NET_RAW, NET_ADMIN]}
