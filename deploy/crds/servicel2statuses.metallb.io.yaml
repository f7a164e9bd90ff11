apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: servicel2statuses.metallb.io
spec:
  group: metallb.io
  scope: Namespaced
  names:
    kind: ServiceL2Status
    listKind: ServiceL2StatusList
    plural: servicel2statuses
    singular: servicel2status
  versions:
    - name: v1beta1
      served: true
      storage: true
      additionalPrinterColumns:
        - name: Allocated Node
          type: string
          jsonPath: .status.node
        - name: Service Name
          type: string
          jsonPath: .status.serviceName
        - name: Service Namespace
          type: string
          jsonPath: .status.serviceNamespace
      schema:
        openAPIV3Schema:
          description: Shows which node answers for a Service on the local network. Written by that
            node's speaker.
          type: object
          properties:
            apiVersion:
              description: Group and version of this representation of the object, for example metallb.io/v1beta1.
              type: string
            kind:
              description: Kind of the object; it cannot be changed.
              type: string
            metadata:
              type: object
            spec:
              description: Nothing can be asked for.
              type: object
            status:
              description: Which node announces which Service.
              type: object
              properties:
                node:
                  description: Node that announces the Service's addresses.
                  type: string
                  x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: Value is immutable
                serviceName:
                  description: Name of the Service.
                  type: string
                  x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: Value is immutable
                serviceNamespace:
                  description: Namespace of the Service.
                  type: string
                  x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: Value is immutable
                interfaces:
                  description: Interfaces that answer; absent when all do.
                  type: array
                  items:
                    description: One network interface.
                    type: object
                    properties:
                      name:
                        description: Name of the interface.
                        type: string
      subresources:
        status: {}
