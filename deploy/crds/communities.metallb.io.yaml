apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata:
  name: communities.metallb.io
spec:
  group: metallb.io
  scope: Namespaced
  names:
    kind: Community
    listKind: CommunityList
    plural: communities
    singular: community
  versions:
    - name: v1beta1
      served: true
      storage: true
      schema:
        openAPIV3Schema:
          description: Defines names for BGP communities, for use in BGPAdvertisements.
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
              description: The names that this object defines.
              type: object
              properties:
                communities:
                  description: Named communities. Names must be unique across all Community objects.
                  type: array
                  items:
                    description: A name for a community.
                    type: object
                    properties:
                      name:
                        description: The name.
                        type: string
                      value:
                        description: A standard community (65535:65282) or a large one
                          (large:65000:1:2).
                        type: string
            status:
              description: Nothing is reported here for this kind.
              type: object
      subresources:
        status: {}
