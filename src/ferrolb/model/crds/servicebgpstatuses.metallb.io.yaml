apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: servicebgpstatuses.metallb.io
spec:
  group: metallb.io
  scope: Namespaced
  names:
    kind: ServiceBGPStatus
    listKind: ServiceBGPStatusList
    plural: servicebgpstatuses
    singular: servicebgpstatus
  versions:
    - name: v1beta1
      served: true
      storage: true
      additionalPrinterColumns:
        - name: Node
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
          description: Shows to which BGP peers a node announces a Service. Written by that node's
            speaker.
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
              description: The node, the Service and the peers.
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
                peers:
                  description: BGPPeers that should get the Service's routes, even if their sessions are
                    down.
                  type: array
                  items:
                    type: string
      subresources:
        status: {}
