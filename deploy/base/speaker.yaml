apiVersion: v1
kind: ConfigMap
metadata:
  name: metallb-excludel2
  namespace: metallb-system
data:
  # interfaces that no address is announced through
  excludel2.yaml: |
    announcedInterfacesToExclude: ["^docker.*", "^cbr.*", "^dummy.*", "^virbr.*", "^lxcbr.*", "^veth.*", "^lo$", "^cali.*", "^tunl.*", "^flannel.*", "^kube-ipvs.*", "^cni.*", "^nodelocaldns.*", "^lxc.*"]
---
apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: speaker
  namespace: metallb-system
  labels:
    app: metallb
    component: speaker
spec:
  revisionHistoryLimit: 3
  # one node after the other: the others answer for its addresses meanwhile
  updateStrategy:
    type: RollingUpdate
    rollingUpdate:
      maxUnavailable: 1
  selector:
    matchLabels:
      app: metallb
      component: speaker
  template:
    metadata:
      annotations:
        prometheus.io/scrape: "true"
        prometheus.io/scheme: https
        prometheus.io/port: "9120"
      labels:
        app: metallb
        component: speaker
    spec:
      serviceAccountName: speaker
      priorityClassName: system-node-critical
      hostNetwork: true
      terminationGracePeriodSeconds: 30
      nodeSelector:
        kubernetes.io/os: linux
      tolerations:
        - key: node-role.kubernetes.io/master
          operator: Exists
          effect: NoSchedule
        - key: node-role.kubernetes.io/control-plane
          operator: Exists
          effect: NoSchedule
      securityContext:
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: speaker
          image: localhost/ferrolb:0.13.0
          command:
            - /speaker
          args:
            - --port=9120
            - --log-level=info
          env:
            - name: METALLB_NODE_NAME
              valueFrom:
                fieldRef:
                  fieldPath: spec.nodeName
            - name: METALLB_POD_NAME
              valueFrom:
                fieldRef:
                  fieldPath: metadata.name
            - name: METALLB_HOST
              valueFrom:
                fieldRef:
                  fieldPath: status.hostIP
            - name: METALLB_ML_BIND_ADDR
              valueFrom:
                fieldRef:
                  fieldPath: status.podIP
            - name: METALLB_ML_LABELS
              value: app=metallb,component=speaker
            - name: METALLB_ML_SECRET_KEY_PATH
              value: /etc/ml_secret_key
          ports:
            - name: metricshttps
              containerPort: 9120
            - name: memberlist-tcp
              containerPort: 7946
            - name: memberlist-udp
              containerPort: 7946
              protocol: UDP
          # `make deploy` writes the probes from the chart's values
          livenessProbe:
            httpGet:
              host: 127.0.0.1
              path: /healthz
              port: 17472
            initialDelaySeconds: 10
            periodSeconds: 10
            timeoutSeconds: 5
            successThreshold: 1
            failureThreshold: 3
          readinessProbe:
            httpGet:
              host: 127.0.0.1
              path: /readyz
              port: 17472
            initialDelaySeconds: 1
            periodSeconds: 2
            timeoutSeconds: 2
            successThreshold: 1
            failureThreshold: 3
          startupProbe:
            httpGet:
              host: 127.0.0.1
              path: /healthz
              port: 17472
            initialDelaySeconds: 2
            periodSeconds: 2
            timeoutSeconds: 5
            failureThreshold: 75
          resources:
            requests:
              cpu: 100m
              memory: 64Mi
            limits:
              memory: 512Mi
          terminationMessagePolicy: FallbackToLogsOnError
          # packets of ARP and Neighbor Discovery; a capability that is added counts for root only
          securityContext:
            runAsUser: 0
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop:
                - ALL
              add:
                - NET_RAW
                - NET_ADMIN
          volumeMounts:
            - name: memberlist
              mountPath: /etc/ml_secret_key
              readOnly: true
            - name: metallb-excludel2
              mountPath: /etc/metallb
              readOnly: true
            - name: memberlist-config
              mountPath: /etc/metallb/memberlist
              readOnly: true
      volumes:
        # the controller makes it; until then the speaker waits
        - name: memberlist
          secret:
            secretName: memberlist
            defaultMode: 0400
        - name: metallb-excludel2
          configMap:
            name: metallb-excludel2
            defaultMode: 0444
        - name: memberlist-config
          configMap:
            name: metallb-memberlist-config
            optional: true
