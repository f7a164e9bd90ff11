apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: configurationstates.metallb.io
spec:
  group: metallb.io
  scope: Namespaced
  names:
    kind: ConfigurationState
    listKind: ConfigurationStateList
    plural: configurationstates
    singular: configurationstate
  versions:
    - name: v1beta1
      served: true
      storage: true
      additionalPrinterColumns:
        - name: Result
          type: string
          jsonPath: .status.result
        - name: ErrorSummary
          type: string
          jsonPath: .status.errorSummary
        - name: Age
          type: date
          jsonPath: .metadata.creationTimestamp
      schema:
        openAPIV3Schema:
          description: Shows whether the configuration is valid. The controller and each speaker write
            their own.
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
            status:
              description: The opinion, in one word and in detail.
              type: object
              properties:
                result:
                  description: 'Valid: everything is in use. Invalid: something is wrong, see errorSummary.
                    Unknown: nothing was read yet.'
                  type: string
                  enum:
                    - Valid
                    - Invalid
                    - Unknown
                errorSummary:
                  description: The first error of each reconciler; empty when the configuration is
                    valid.
                  type: string
                conditions:
                  description: Each reconciler's result.
                  type: array
                  x-kubernetes-list-type: map
                  x-kubernetes-list-map-keys:
                    - type
                  items:
                    description: What one reader of the configuration found.
                    type: object
                    required:
                      - lastTransitionTime
                      - message
                      - reason
                      - status
                      - type
                    properties:
                      type:
                        description: Which reader reports; one entry for each.
                        type: string
                        maxLength: 316
                        pattern: ^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$
                      status:
                        description: Whether the configuration could be used.
                        type: string
                        enum:
                          - 'True'
                          - 'False'
                          - Unknown
                      reason:
                        description: Why, in one word.
                        type: string
                        minLength: 1
                        maxLength: 1024
                        pattern: ^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$
                      message:
                        description: Why, for people; empty when all is well.
                        type: string
                        maxLength: 32768
                      lastTransitionTime:
                        description: When the status last changed.
                        type: string
                        format: date-time
                      observedGeneration:
                        description: Generation of the object that the entry was made for.
                        type: integer
                        format: int64
                        minimum: 0
      subresources:
        status: {}
