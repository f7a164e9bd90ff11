# Invalid objects are rejected when they are applied: docs/webhooks.md.
apiVersion: kustomize.config.k8s.io/v1alpha1
kind: Component
resources:
  - configuration.yaml
  - service.yaml
  - secret.yaml
patches:
  - target: {kind: Deployment, name: controller, labelSelector: app=metallb}
    patch: |-
      - op: add
        path: /spec/template/spec/containers/0/ports/1
        value: {name: webhook-server, containerPort: 9443, protocol: TCP}
