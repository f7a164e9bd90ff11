apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: bfdprofiles.metallb.io
spec:
  group: metallb.io
  scope: Namespaced
  names:
    kind: BFDProfile
    listKind: BFDProfileList
    plural: bfdprofiles
    singular: bfdprofile
  versions:
    - name: v1beta1
      served: true
      storage: true
      additionalPrinterColumns:
        - name: Passive Mode
          type: boolean
          jsonPath: .spec.passiveMode
        - name: Transmit Interval
          type: integer
          jsonPath: .spec.transmitInterval
        - name: Receive Interval
          type: integer
          jsonPath: .spec.receiveInterval
        - name: Multiplier
          type: integer
          jsonPath: .spec.detectMultiplier
      schema:
        openAPIV3Schema:
          description: Settings for BFD, which quickly detects a failed BGP peer.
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
              description: Intervals and modes. What is left out has the usual value of the BGP implementation.
              type: object
              properties:
                receiveInterval:
                  description: Minimum interval between received packets, in milliseconds; default 300.
                  type: integer
                  format: int32
                  minimum: 10
                  maximum: 60000
                transmitInterval:
                  description: Minimum interval between sent packets, in milliseconds; default 300.
                  type: integer
                  format: int32
                  minimum: 10
                  maximum: 60000
                detectMultiplier:
                  description: The session fails after this many missed packets.
                  type: integer
                  format: int32
                  minimum: 2
                  maximum: 255
                echoInterval:
                  description: Minimum interval between echo packets, in milliseconds; default 50.
                  type: integer
                  format: int32
                  minimum: 10
                  maximum: 60000
                echoMode:
                  description: Enables echo packets, except on link-local and multihop sessions.
                  type: boolean
                passiveMode:
                  description: The node waits for the router to send the first packet.
                  type: boolean
                minimumTtl:
                  description: Lowest TTL accepted on multihop sessions.
                  type: integer
                  format: int32
                  minimum: 1
                  maximum: 254
            status:
              description: Nothing is reported here for this kind.
              type: object
      subresources:
        status: {}
