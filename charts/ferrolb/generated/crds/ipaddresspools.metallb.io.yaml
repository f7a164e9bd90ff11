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
          description: A pool of addresses for LoadBalancer Services.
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
                  description: The pool's IPv4 and IPv6 addresses, in order of use. Each entry is a CIDR
                    (192.0.2.0/24; a single address is 192.0.2.7/32) or an inclusive range
                    (192.0.2.10-192.0.2.20). Entries must not overlap, even across pools.
                  type: array
                  items:
                    type: string
                autoAssign:
                  description: If false, addresses are assigned only by request or reservation.
                  type: boolean
                  default: true
                avoidBuggyIPs:
                  description: Skips IPv4 addresses ending in .0 or .255, which some old devices drop.
                  type: boolean
                  default: false
                serviceAllocation:
                  description: Restricts which Services can use the pool.
                  type: object
                  properties:
                    priority:
                      description: Pools with lower numbers are tried first. Pools without a positive
                        priority come last.
                      type: integer
                    namespaces:
                      description: Namespaces that can use the pool.
                      type: array
                      items:
                        type: string
                    namespaceSelectors:
                      description: Selects additional namespaces that can use the pool. Any selector may
                        match.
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
                      description: Selects the Services that can use the pool. Any selector may match.
                        Namespace restrictions still apply.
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
