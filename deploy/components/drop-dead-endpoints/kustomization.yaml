# A dead node's Pods stop getting connections within seconds: docs/forwarding.md.
# Bind the role in each namespace that has a labelled Service, and add high-availability.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - role.yaml
patches:
  - target: {kind: Deployment, name: controller, labelSelector: app=metallb}
    patch: |-
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --drop-dead-endpoints}
  - target: {kind: DaemonSet, name: speaker, labelSelector: app=metallb}
    patch: |-
      - {op: add, path: /spec/template/spec/containers/0/args/-, value: --drop-dead-endpoints}
