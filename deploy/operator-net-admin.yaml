# NET_ADMIN for the speakers of MetalLB's operator on OpenShift: docs/openshift.md.
# Apply this file first. Only then add `openshift.io/required-scc: ferrolb-net-admin` to
# speakerConfig.annotations of the MetalLB object. The chart and Kustomize do not need it.
#
# This SCC allows as much as `privileged` and adds a capability, so OpenShift ranks it after
# `privileged`. A narrower one would also give NET_ADMIN to Pods of cluster-admin accounts.
apiVersion: security.openshift.io/v1
kind: SecurityContextConstraints
metadata: {name: ferrolb-net-admin}
defaultAddCapabilities: [NET_ADMIN]
allowHostDirVolumePlugin: true
allowHostIPC: true
allowHostNetwork: true
allowHostPID: true
allowHostPorts: true
allowPrivilegeEscalation: true
allowPrivilegedContainer: true
allowedCapabilities: ["*"]
allowedUnsafeSysctls: ["*"]
readOnlyRootFilesystem: false
runAsUser: {type: RunAsAny}
fsGroup: {type: RunAsAny}
supplementalGroups: {type: RunAsAny}
seLinuxContext: {type: RunAsAny}
seccompProfiles: ["*"]
volumes: ["*"]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata: {name: speaker-net-admin, namespace: metallb-system}
rules:
  - apiGroups: [security.openshift.io]
    resources: [securitycontextconstraints]
    resourceNames: [ferrolb-net-admin]
    verbs: [use]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata: {name: speaker-net-admin, namespace: metallb-system}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: speaker-net-admin}
subjects: [{kind: ServiceAccount, name: speaker, namespace: metallb-system}]
