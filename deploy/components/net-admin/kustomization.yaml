# Speakers get NET_ADMIN, for the annotations ferrolb.io/reply-via and ferrolb.io/answer-ping.
# On OpenShift, list it after the openshift component, which it patches.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
patches:
  - target: {kind: DaemonSet, name: speaker, labelSelector: app=metallb}
    patch: |-
      - {op: add, path: /spec/template/spec/containers/0/securityContext/capabilities/add/-, value: NET_ADMIN}
  - target: {kind: SecurityContextConstraints, name: ferrolb-speaker}
    patch: |-
      - {op: add, path: /allowedCapabilities/-, value: NET_ADMIN}
