fullnameOverride: lb
nameOverride: balancer
imagePullSecrets: [{name: registry}]
image: {repository: registry.example/ferrolb, tag: both}
loadBalancerClass: example.org/lb
failoverProfile: metallb
podDisruptionBudget: {maxUnavailable: 50%}
topologySpreadConstraints: [{maxSkew: 2, topologyKey: zone, whenUnsatisfiable: DoNotSchedule}]
pools: [{name: "10", labels: {rack: a}, addresses: [192.0.2.0/24], autoAssign: false}]
advertisements:
  l2: [{name: all}]
  bgp: [{name: routed, localPref: 4000000}]
peers:
  - {name: one, myASN: 4200000001, peerASN: 64513, peerAddress: 192.0.2.1, passwordSecret: {name: word}}
  - {name: own, annotations: {ferrolb.io/my-asn-from-label: asn}, peerASN: 64513, peerAddress: 192.0.2.2}
bfdProfiles: [{name: fast, receiveInterval: 100}]
crds: {validationFailurePolicy: Fail}
controller:
  revisionHistoryLimit: 0
  <<: &both
    logLevel: debug
    resources: {limits: {cpu: 10m}}
    nodeSelector: {edge: true}
    tolerations: [{key: edge, operator: Exists}]
    affinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: zone}]}}
    priorityClassName: urgent
    runtimeClassName: crun
    podAnnotations: {note: "a: b\n{{ c }} ü"}
    labels: {build: 20260101}
    securityContext: {fsGroup: 7}
    livenessProbe: {port: 8000, initialDelaySeconds: 0, failureThreshold: 9}
    readinessProbe: {port: 8000, periodSeconds: 9}
    extraContainers: [{name: sidecar, image: sidecar}]
  replicas: 3
  webhookMode: enabled
  strategy: {type: Recreate}
  serviceAccount: {name: own-controller, annotations: {a: b}}
speaker:
  revisionHistoryLimit: 10
  <<: *both
  image: {repository: registry.example/speaker, tag: own, pullPolicy: Always}
  serviceAccount: {name: own-speaker, annotations: {a: b}}
  tolerateMaster: false
  ignoreExcludeLB: true
  gratuitousARPInterval: 0
  wanConfig: true
  secretName: key
  memberlist: {mlBindPort: 7000, mlBindAddrOverride: 0.0.0.0, mlSecretKeyPath: /key}
  updateStrategy: {type: OnDelete}
  startupProbe: {failureThreshold: 9}
frrk8s: {external: true, namespace: default, secretPassthrough: true}
tls:
  minVersion: VersionTLS12
  cipherSuites: TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256
  curvePreferences: "29,23"
  controllerMetricsTLSSecret: controller-tls
  speakerMetricsTLSSecret: speaker-tls
networkpolicies: {enabled: true, defaultDeny: true, apiPort: 443}
dashboard: {enabled: true, namespace: default, annotations: {folder: network}}
prometheus:
  metricsPort: 9000
  scrapeAnnotations: true
  serviceAccount: prometheus
  namespace: monitoring
  podMonitor:
    <<: &scraping
      jobLabel: team
      interval: 5s
      relabelings: [{action: labeldrop, regex: a}]
      metricRelabelings: [{action: labeldrop, regex: b}]
    additionalLabels: {release: stack}
    annotations: {a: b}
    tlsConfig: {insecureSkipVerify: false, serverName: lb}
  serviceMonitor:
    <<: *scraping
    enabled: true
    controller: &monitor
      additionalLabels: {release: stack}
      annotations: {a: b}
      tlsConfig: {insecureSkipVerify: false, serverName: lb}
    speaker: *monitor
  prometheusRule:
    enabled: true
    additionalLabels: {release: stack}
    annotations: {a: b}
    configNotLoaded: {enabled: false}
    bgpSessionDown: {labels: {severity: page}}
    addressPoolExhausted: {excludePools: 'single-\d'}
    addressPoolUsage: {excludePools: 'single-\d', thresholds: [{percent: 50, labels: {severity: info}}]}
    extraAlerts: [{alert: Own, expr: vector(1)}]
