# Keeps TCP connections also where that is not the default, as with OVN-Kubernetes:
# docs/connections.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: DaemonSet, name: speaker, labelSelector: app=metallb}
    patch: |-
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --keep-connections}
      - {op: replace, path: /spec/template/spec/containers/0/securityContext/capabilities/add, value: [NET_RAW, NET_ADMIN]}
  - target: {kind: SecurityContextConstraints, name: ferrolb-speaker}
    patch: |-
      - {op: replace, path: /allowedCapabilities, value: [NET_RAW, NET_ADMIN]}
