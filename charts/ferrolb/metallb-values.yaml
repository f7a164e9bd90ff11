# Values that one of MetalLB's charts has had, and that do not mean here what they meant there.
# After editing this file, run `make deploy`: values.schema.json accepts them.

# They set the values listed. A string that is already set there stays.
renamed:
  controller.tlsCipherSuites: [tls.cipherSuites]
  controller.tlsMinVersion: [tls.minVersion]
  createRBAC: [rbac.create]
  prometheus.controllerMetricsTLSSecret: [tls.controllerMetricsTLSSecret]
  prometheus.secureMetricsPort: [prometheus.metricsPort]
  prometheus.speakerMetricsTLSSecret: [tls.speakerMetricsTLSSecret]
  serviceAccounts.controller.create: [controller.serviceAccount.create]
  serviceAccounts.controller.name: [controller.serviceAccount.name]
  serviceAccounts.speaker.create: [speaker.serviceAccount.create]
  serviceAccounts.speaker.name: [speaker.serviceAccount.name]
  tls.metricsTLSSecret: [tls.controllerMetricsTLSSecret, tls.speakerMetricsTLSSecret]

# They have no effect, for the reason given.
ignored:
  arpAddresses: &resources pools, advertisements and peers are custom resources
  arpCIDR: *resources
  config: *resources
  configInLine: *resources
  configInline: *resources
  configName: *resources
  existingConfigMap: *resources
  frr-k8s: this chart does not include frr-k8s
  fullNameOverride: use fullnameOverride instead
  helmLabels: objects always have Helm's labels
  override_config: *resources
  podAnnotations: use controller.podAnnotations and speaker.podAnnotations instead
  prometheus.addressPoolExhausted: &alerts alerts are set below prometheus.prometheusRule instead
  prometheus.addressPoolUsage: *alerts
  prometheus.bgpSessionDown: *alerts
  prometheus.configNotLoaded: *alerts
  prometheus.enabled: use prometheus.podMonitor or prometheus.serviceMonitor instead
  prometheus.podMonitor.additionalMonitors: &unused MetalLB's templates never read it either
  prometheus.prometheusRule.additionalMonitors: *unused
  prometheus.rbacProxy: the programs serve metrics by HTTPS themselves
  prometheus.staleConfig: *alerts
  psp: Kubernetes no longer has PodSecurityPolicies
  speaker.bgpDebounceTimeout: &frr speakers need no FRR containers
  speaker.frr: *frr
  speaker.frrMetrics: *frr
  speaker.initContainers: *frr
  speaker.reloader: *frr
  webhooks: use controller.webhookMode instead
