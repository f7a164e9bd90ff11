apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: bgppeers.metallb.io
  annotations:
    # A server-side apply would keep the caBundle of MetalLB's conversion webhook, which the
    # strategy None forbids. Argo CD replaces a definition by an update; it does not delete it.
    argocd.argoproj.io/sync-options: Replace=true
spec:
  group: metallb.io
  scope: Namespaced
  names:
    kind: BGPPeer
    listKind: BGPPeerList
    plural: bgppeers
    singular: bgppeer
  conversion:
    strategy: None
  versions:
    - name: v1beta1
      served: true
      storage: false
      deprecated: true
      deprecationWarning: v1beta1 is deprecated, please use v1beta2
      additionalPrinterColumns:
        - name: Address
          type: string
          jsonPath: .spec.peerAddress
        - name: ASN
          type: string
          jsonPath: .spec.peerASN
        - name: BFD Profile
          type: string
          jsonPath: .spec.bfdProfile
        - name: Multi Hops
          type: string
          jsonPath: .spec.ebgpMultiHop
      schema:
        openAPIV3Schema:
          description: A BGP router that nodes peer with.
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
              description: How to reach the router and what to agree on with it.
              type: object
              required:
                - myASN
                - peerASN
                - peerAddress
              properties:
                myASN:
                  description: AS number of our end of the session.
                  type: integer
                  format: int64
                  minimum: 0
                  maximum: 4294967295
                peerASN:
                  description: AS number of the router.
                  type: integer
                  format: int64
                  minimum: 0
                  maximum: 4294967295
                peerAddress:
                  description: Address of the router.
                  type: string
                sourceAddress:
                  description: Local address to connect from.
                  type: string
                peerPort:
                  description: TCP port of the router.
                  type: integer
                  minimum: 0
                  maximum: 16384
                holdTime:
                  description: How long the session survives without a message from the router. For
                    example, 90s.
                  type: string
                keepaliveTime:
                  description: Time between two keepalive messages. For example, 30s.
                  type: string
                routerID:
                  description: The node's BGP identifier, an IPv4 address.
                  type: string
                nodeSelectors:
                  description: Selects the nodes that peer with this router. Any selector may match.
                    Defaults to all nodes.
                  type: array
                  items:
                    description: A node selector; what it lists must all hold.
                    type: object
                    properties:
                      matchExpressions:
                        description: Conditions that must all hold.
                        type: array
                        items:
                          description: One condition on one label.
                          type: object
                          required:
                            - key
                            - operator
                            - values
                          properties:
                            key:
                              description: Name of the label that the condition looks at.
                              type: string
                            operator:
                              description: 'How label and values relate: In, NotIn, Exists or DoesNotExist.'
                              type: string
                            values:
                              description: Values to compare with.
                              type: array
                              minItems: 1
                              items:
                                type: string
                      matchLabels:
                        description: Labels that must be present with exactly these values.
                        type: object
                        additionalProperties:
                          type: string
                password:
                  description: TCP MD5 password, visible to anyone who can read this object.
                  type: string
                bfdProfile:
                  description: Enables BFD with the named BFDProfile.
                  type: string
                ebgpMultiHop:
                  description: Whether an external router may be more than one hop away.
                  type: boolean
            status:
              description: Nothing is reported here for this kind.
              type: object
      subresources:
        status: {}
    - name: v1beta2
      served: true
      storage: true
      additionalPrinterColumns:
        - name: Address
          type: string
          jsonPath: .spec.peerAddress
        - name: ASN
          type: string
          jsonPath: .spec.peerASN
        - name: BFD Profile
          type: string
          jsonPath: .spec.bfdProfile
        - name: Multi Hops
          type: string
          jsonPath: .spec.ebgpMultiHop
      schema:
        openAPIV3Schema:
          description: A BGP router that nodes peer with.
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
              description: How to reach the router and what to agree on with it.
              type: object
              required:
                - myASN
              properties:
                myASN:
                  description: The node's AS number; must not be zero.
                  type: integer
                  format: int64
                  minimum: 0
                  maximum: 4294967295
                peerASN:
                  description: AS number of the router. Set either this or dynamicASN.
                  type: integer
                  format: int64
                  minimum: 0
                  maximum: 4294967295
                localASN:
                  description: AS number to show to this router in place of myASN.
                  type: integer
                  format: int64
                  minimum: 1
                  maximum: 4294967295
                dynamicASN:
                  description: Accepts a router in the node's AS (internal), or in any other AS
                    (external). Set either this or peerASN.
                  type: string
                  enum:
                    - internal
                    - external
                peerAddress:
                  description: Address of the router. Set either this or interface.
                  type: string
                interface:
                  description: Interface for an unnumbered session, which uses the router's link-local
                    address. Set either this or peerAddress.
                  type: string
                sourceAddress:
                  description: Local address to connect from.
                  type: string
                peerPort:
                  description: TCP port of the router.
                  type: integer
                  minimum: 1
                  maximum: 16384
                  default: 179
                holdTime:
                  description: How long the session survives without a message from the router. For
                    example, 90s.
                  type: string
                keepaliveTime:
                  description: Time between two keepalive messages. For example, 30s.
                  type: string
                connectTime:
                  description: Longest wait between connection attempts, in whole seconds, such as 90s.
                  type: string
                  x-kubernetes-validations:
                    - rule: duration(self) >= duration('1s') && duration(self).getSeconds() <= 65535
                      message: connect time should be between 1 seconds to 65535
                    - rule: duration(self).getMilliseconds() % 1000 == 0
                      message: connect time should contain a whole number of seconds
                routerID:
                  description: The node's BGP identifier, an IPv4 address.
                  type: string
                nodeSelectors:
                  description: Selects the nodes that peer with this router. Any selector may match.
                    Defaults to all nodes.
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
                password:
                  description: TCP MD5 password, visible to anyone who can read this object.
                  type: string
                passwordSecret:
                  description: A kubernetes.io/basic-auth Secret in this namespace. Its `password` key
                    holds the TCP MD5 password. Set either this or password.
                  type: object
                  x-kubernetes-map-type: atomic
                  properties:
                    name:
                      description: Name of the Secret.
                      type: string
                    namespace:
                      description: The Secret must be in the BGPPeer's namespace.
                      type: string
                bfdProfile:
                  description: Enables BFD with the named BFDProfile.
                  type: string
                enableGracefulRestart:
                  description: Asks the router to keep the routes while a speaker restarts. Immutable.
                  type: boolean
                  x-kubernetes-validations:
                    - rule: self == oldSelf
                      message: EnableGracefulRestart cannot be changed after creation
                ebgpMultiHop:
                  description: Whether an external router may be more than one hop away.
                  type: boolean
                vrf:
                  description: The session's VRF, if any.
                  type: string
                disableMP:
                  description: Deprecated and ignored. A session carries only its own IP family unless
                    dualStackAddressFamily is true.
                  type: boolean
                  default: false
                dualStackAddressFamily:
                  description: Sends both IPv4 and IPv6 routes over this session.
                  type: boolean
                  default: false
            status:
              description: Nothing is reported here for this kind.
              type: object
      subresources:
        status: {}
