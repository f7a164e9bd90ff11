apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: addresspools.metallb.io
  annotations:
    # A server-side apply would keep the caBundle of MetalLB's conversion webhook, which the
    # strategy None forbids. Argo CD replaces a definition by an update; it does not delete it.
    argocd.argoproj.io/sync-options: Replace=true
spec:
  group: metallb.io
  scope: Namespaced
  names:
    kind: AddressPool
    listKind: AddressPoolList
    plural: addresspools
    singular: addresspool
  conversion:
    strategy: None
  versions:
    - name: v1alpha1
      served: true
      storage: false
      deprecated: true
      deprecationWarning: metallb.io v1alpha1 AddressPool is deprecated
      schema:
        openAPIV3Schema:
          description: A legacy kind that combines a pool and its advertisement. Use IPAddressPool with
            L2Advertisement or BGPAdvertisement instead.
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
              description: What the pool holds and how it is announced.
              type: object
              required:
                - addresses
                - protocol
              properties:
                protocol:
                  description: 'How addresses of the pool are announced: layer2 (ARP and NDP) or bgp.'
                  type: string
                  enum:
                    - layer2
                    - bgp
                addresses:
                  description: The pool's addresses, in order of use. Each entry is a CIDR
                    (192.0.2.0/24) or an inclusive range (192.0.2.10-192.0.2.20). Entries must not
                    overlap, even across pools.
                  type: array
                  items:
                    type: string
                autoAssign:
                  description: If false, a Service must request this pool or one of its addresses.
                  type: boolean
                  default: true
                bgpAdvertisements:
                  description: Requires protocol bgp. Each entry advertises the addresses from all nodes
                    to all peers. If omitted, each address gets a host route.
                  type: array
                  items:
                    description: One BGP route for each address.
                    type: object
                    properties:
                      aggregationLength:
                        description: Prefix length of IPv4 routes. Values below 32 produce aggregate
                          routes.
                        type: integer
                        format: int32
                        minimum: 1
                        default: 32
                      aggregationLengthV6:
                        description: Prefix length of IPv6 routes.
                        type: integer
                        format: int32
                        default: 128
                      communities:
                        description: 'Communities to attach: a value such as 65535:65282, or the name of
                          an alias.'
                        type: array
                        items:
                          type: string
                      localPref:
                        description: LOCAL_PREF for iBGP peers; higher wins.
                        type: integer
                        format: int32
            status:
              description: Nothing is reported here for this kind.
              type: object
      subresources:
        status: {}
    - name: v1beta1
      served: true
      storage: true
      deprecated: true
      deprecationWarning: metallb.io v1beta1 AddressPool is deprecated, consider using IPAddressPool
      schema:
        openAPIV3Schema:
          description: A legacy kind that combines a pool and its advertisement. Use IPAddressPool with
            L2Advertisement or BGPAdvertisement instead.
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
              description: What the pool holds and how it is announced.
              type: object
              required:
                - addresses
                - protocol
              properties:
                protocol:
                  description: 'How addresses of the pool are announced: layer2 (ARP and NDP) or bgp.'
                  type: string
                  enum:
                    - layer2
                    - bgp
                addresses:
                  description: The pool's addresses, in order of use. Each entry is a CIDR
                    (192.0.2.0/24) or an inclusive range (192.0.2.10-192.0.2.20). Entries must not
                    overlap, even across pools.
                  type: array
                  items:
                    type: string
                autoAssign:
                  description: If false, a Service must request this pool or one of its addresses.
                  type: boolean
                  default: true
                bgpAdvertisements:
                  description: Requires protocol bgp. Each entry advertises the addresses from all nodes
                    to all peers. If omitted, each address gets a host route.
                  type: array
                  items:
                    description: One BGP route for each address.
                    type: object
                    properties:
                      aggregationLength:
                        description: Prefix length of IPv4 routes. Values below 32 produce aggregate
                          routes.
                        type: integer
                        format: int32
                        minimum: 1
                        default: 32
                      aggregationLengthV6:
                        description: Prefix length of IPv6 routes.
                        type: integer
                        format: int32
                        default: 128
                      communities:
                        description: 'Communities to attach: a value such as 65535:65282, or the name of
                          an alias.'
                        type: array
                        items:
                          type: string
                      localPref:
                        description: LOCAL_PREF for iBGP peers; higher wins.
                        type: integer
                        format: int32
            status:
              description: Nothing is reported here for this kind.
              type: object
      subresources:
        status: {}
