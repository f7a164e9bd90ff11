# Speakers run without NET_ADMIN, so connections break when addresses move: docs/connections.md.
# List it after the openshift component, which it patches, and before net-admin.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: DaemonSet, name: speaker, labelSelector: app=metallb}
    patch: |-
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --keep-connections=false}
      - {op: replace, path: /spec/template/spec/containers/0/securityContext/capabilities/add, value: [NET_RAW]}
  - target: {kind: SecurityContextConstraints, name: ferrolb-speaker}
    patch: |-
      - {op: replace, path: /allowedCapabilities, value: [NET_RAW]}
