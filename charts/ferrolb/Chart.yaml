apiVersion: v2
name: ferrolb
description: Addresses for LoadBalancer Services on bare metal; a drop-in replacement for MetalLB
type: application
version: "0.8.0"
appVersion: "0.8.0"
dependencies:
  - name: crds
    version: 1.0.0
    condition: crds.preinstall
