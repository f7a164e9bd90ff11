apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: ipaddresspools.metallb.io
spec:
  group: metallb.io
  scope: Namespaced
  names:
    kind: IPAddressPool
    listKind: IPAddressPoolList
    plural: ipaddresspools
    singular: ipaddresspool
  versions:
    - name: v1beta1
      served: true
      storage: true
      additionalPrinterColumns:
        - name: Auto Assign
          type: boolean
          jsonPath: .spec.autoAssign
        - name: Avoid Buggy IPs
          type: boolean
          jsonPath: .spec.avoidBuggyIPs
        - name: Addresses
          type: string
          jsonPath: .spec.addresses
      schema:
        openAPIV3Schema:
          description: A pool of addresses that Services of type LoadBalancer are given from.
          type: object
          required:
            - spec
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
              description: What the pool holds, and which Services may use it.
              type: object
              required:
                - addresses
              properties:
                addresses:
                  description: The addresses of the pool, IPv4 and IPv6 as you like, used in this order.
                    Each entry is a CIDR (192.0.2.0/24; a single address is 192.0.2.7/32) or a range
                    with both ends included (192.0.2.10-192.0.2.20). No address may be in two entries
                    or two pools.
                  type: array
                  items:
                    type: string
                autoAssign:
                  description: Whether Services that ask for nothing particular may be given addresses
                    of this pool. When false only those that name the pool or the address get one.
                  type: boolean
                  default: true
                avoidBuggyIPs:
                  description: Whether IPv4 addresses that end in .0 or .255 are left out, because some
                    old network devices drop them.
                  type: boolean
                  default: false
                serviceAllocation:
                  description: Pins the pool to some Services. Without it every Service may use the pool.
                  type: object
                  properties:
                    priority:
                      description: 'Order among the pools pinned to a Service: lower numbers first. Zero,
                        negative or absent comes last.'
                      type: integer
                    namespaces:
                      description: Names of namespaces whose Services may use the pool; together with
                        those that namespaceSelectors match.
                      type: array
                      items:
                        type: string
                    namespaceSelectors:
                      description: Namespaces, by their labels, whose Services may use the pool. One selector
                        that matches is enough.
                      type: array
                      items:
                        description: A label selector; what it lists must all hold. An empty one matches
                          everything.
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
                    serviceSelectors:
                      description: Services, by their labels, that may use the pool. One selector that
                        matches is enough. With namespaces given too, both must hold.
                      type: array
                      items:
                        description: A label selector; what it lists must all hold. An empty one matches
                          everything.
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
              description: How full the pool is; written by the controller.
              type: object
              required:
                - assignedIPv4
                - assignedIPv6
                - availableIPv4
                - availableIPv6
              properties:
                assignedIPv4:
                  description: Number of IPv4 addresses in use.
                  type: integer
                  format: int64
                assignedIPv6:
                  description: Number of IPv6 addresses in use.
                  type: integer
                  format: int64
                availableIPv4:
                  description: Number of IPv4 addresses still free.
                  type: integer
                  format: int64
                availableIPv6:
                  description: Number of IPv6 addresses still free.
                  type: integer
                  format: int64
      subresources:
        status: {}
