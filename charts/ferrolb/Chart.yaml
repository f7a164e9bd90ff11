apiVersion: v2
name: ferrolb
description: FerroLB, a drop-in replacement for MetalLB, gives addresses to LoadBalancer Services on bare metal
type: application
version: "0.13.0"
appVersion: "0.13.0"
dependencies:
  - name: crds
    version: 1.0.0
    condition: crds.preinstall
