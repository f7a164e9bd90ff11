apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: bgpadvertisements.metallb.io
spec:
  group: metallb.io
  scope: Namespaced
  names:
    kind: BGPAdvertisement
    listKind: BGPAdvertisementList
    plural: bgpadvertisements
    singular: bgpadvertisement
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
        - name: Peers
          type: string
          jsonPath: .spec.peers
        - name: Node Selectors
          type: string
          jsonPath: .spec.nodeSelectors
          priority: 10
      schema:
        openAPIV3Schema:
          description: Announces the addresses of pools to BGP routers.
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
              description: Which pools, from which nodes, to which peers, as what kind of route.
              type: object
              x-kubernetes-validations:
                - rule: '!has(self.serviceSelectors) || size(self.serviceSelectors) == 0 || ((!has(self.aggregationLength)
                    || self.aggregationLength == 32) && (!has(self.aggregationLengthV6) || self.aggregationLengthV6
                    == 128))'
                  message: serviceSelectors and aggregationLength are mutually exclusive, can only be
                    used together with default aggregationLength (32) and aggregationLengthV6 (128)
              properties:
                aggregationLength:
                  description: Prefix length of IPv4 routes. Values below 32 produce aggregate routes.
                    An aggregate cannot exceed the pool's CIDR.
                  type: integer
                  format: int32
                  minimum: 1
                  default: 32
                aggregationLengthV6:
                  description: Prefix length of IPv6 routes.
                  type: integer
                  format: int32
                  default: 128
                asPathPrepend:
                  description: Extra copies of the local ASN in the AS path, for eBGP peers. Routers prefer
                    shorter paths.
                  type: integer
                  minimum: 1
                  maximum: 10
                localPref:
                  description: LOCAL_PREF for iBGP peers; higher wins.
                  type: integer
                  format: int32
                communities:
                  description: 'Communities to attach: a standard value (65535:65282), a large one
                    (large:65000:1:2), or a name from a Community object.'
                  type: array
                  items:
                    type: string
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
                peers:
                  description: BGPPeers that get the routes. Defaults to all.
                  type: array
                  items:
                    type: string
                serviceSelectors:
                  description: Selects which of the pools' Services to announce. Defaults to all.
                    Requires host routes (aggregation lengths 32 and 128).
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
            status:
              description: Nothing is reported here for this kind.
              type: object
      subresources:
        status: {}
