apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: l2advertisements.metallb.io
spec:
  group: metallb.io
  scope: Namespaced
  names:
    kind: L2Advertisement
    listKind: L2AdvertisementList
    plural: l2advertisements
    singular: l2advertisement
  versions:
    - name: v1beta1
      served: true
      storage: true
      additionalPrinterColumns:
        - name: IPAddressPools
          type: string
          jsonPath: .spec.ipAddressPools
        - name: IPAddressPool Selectors
          type: string
          jsonPath: .spec.ipAddressPoolSelectors
        - name: Interfaces
          type: string
          jsonPath: .spec.interfaces
        - name: Node Selectors
          type: string
          jsonPath: .spec.nodeSelectors
          priority: 10
      schema:
        openAPIV3Schema:
          description: 'Announces the addresses of pools on the local network: one node answers ARP and
            NDP for each address.'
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
              description: Which pools, from which nodes and interfaces.
              type: object
              properties:
                ipAddressPools:
                  description: Names of the IPAddressPools to announce. Unknown names are ignored.
                  type: array
                  items:
                    type: string
                ipAddressPoolSelectors:
                  description: Selects the IPAddressPools to announce. Any selector may match. If you
                    omit both this and ipAddressPools, all pools are announced.
                  type: array
                  items:
                    description: A label selector; what it lists must all hold. An empty one matches everything.
                    type: object
                    x-kubernetes-map-type: atomic
                    properties:
                      matchExpressions:
                        description: Conditions that must all hold.
                        type: array
                        x-kubernetes-list-type: atomic
                        items:
                          description: One condition on one label.
                          type: object
                          required:
                            - key
                            - operator
                          properties:
                            key:
                              description: Name of the label that the condition looks at.
                              type: string
                            operator:
                              description: 'How label and values relate: In, NotIn, Exists or DoesNotExist.'
                              type: string
                            values:
                              description: Values to compare with; needed by In and NotIn, not allowed
                                with the other two operators.
                              type: array
                              x-kubernetes-list-type: atomic
                              items:
                                type: string
                      matchLabels:
                        description: Labels that must be present with exactly these values.
                        type: object
                        additionalProperties:
                          type: string
                nodeSelectors:
                  description: Selects the nodes that announce. Any selector may match. Defaults to all
                    nodes.
                  type: array
                  items:
                    description: A label selector; what it lists must all hold. An empty one matches everything.
                    type: object
                    x-kubernetes-map-type: atomic
                    properties:
                      matchExpressions:
                        description: Conditions that must all hold.
                        type: array
                        x-kubernetes-list-type: atomic
                        items:
                          description: One condition on one label.
                          type: object
                          required:
                            - key
                            - operator
                          properties:
                            key:
                              description: Name of the label that the condition looks at.
                              type: string
                            operator:
                              description: 'How label and values relate: In, NotIn, Exists or DoesNotExist.'
                              type: string
                            values:
                              description: Values to compare with; needed by In and NotIn, not allowed
                                with the other two operators.
                              type: array
                              x-kubernetes-list-type: atomic
                              items:
                                type: string
                      matchLabels:
                        description: Labels that must be present with exactly these values.
                        type: object
                        additionalProperties:
                          type: string
                interfaces:
                  description: Interfaces to announce on. Each node ignores interfaces that it lacks.
                    Defaults to all interfaces.
                  type: array
                  items:
                    type: string
                serviceSelectors:
                  description: Selects which of the pools' Services to announce. Defaults to all. If
                    set, shared addresses are not announced.
                  type: array
                  items:
                    description: A label selector; what it lists must all hold. An empty one matches everything.
                    type: object
                    x-kubernetes-map-type: atomic
                    properties:
                      matchExpressions:
                        description: Conditions that must all hold.
                        type: array
                        x-kubernetes-list-type: atomic
                        items:
                          description: One condition on one label.
                          type: object
                          required:
                            - key
                            - operator
                          properties:
                            key:
                              description: Name of the label that the condition looks at.
                              type: string
                            operator:
                              description: 'How label and values relate: In, NotIn, Exists or DoesNotExist.'
                              type: string
                            values:
                              description: Values to compare with; needed by In and NotIn, not allowed
                                with the other two operators.
                              type: array
                              x-kubernetes-list-type: atomic
                              items:
                                type: string
                      matchLabels:
                        description: Labels that must be present with exactly these values.
                        type: object
                        additionalProperties:
                          type: string
                preferredNodeSelectors:
                  description: Ranks the eligible nodes. The node with the highest total weight
                    announces.
                  type: array
                  items:
                    description: A preference and how much it counts.
                    type: object
                    required:
                      - preference
                      - weight
                    properties:
                      weight:
                        description: How much the preference counts.
                        type: integer
                        format: int32
                        minimum: 1
                        maximum: 100
                      preference:
                        description: Selects the preferred nodes by their labels.
                        type: object
                        x-kubernetes-map-type: atomic
                        properties:
                          matchExpressions:
                            description: Conditions that must all hold.
                            type: array
                            x-kubernetes-list-type: atomic
                            items:
                              description: One condition on one label.
                              type: object
                              required:
                                - key
                                - operator
                              properties:
                                key:
                                  description: Name of the label that the condition looks at.
                                  type: string
                                operator:
                                  description: 'How label and values relate: In, NotIn, Exists or DoesNotExist.'
                                  type: string
                                values:
                                  description: Values to compare with; needed by In and NotIn, not allowed
                                    with the other two operators.
                                  type: array
                                  x-kubernetes-list-type: atomic
                                  items:
                                    type: string
                          matchLabels:
                            description: Labels that must be present with exactly these values.
                            type: object
                            additionalProperties:
                              type: string
            status:
              description: Nothing is reported here for this kind.
              type: object
      subresources:
        status: {}
