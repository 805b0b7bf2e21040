# Rendered from deploy/helm/tidal. Edit your own copy as you like; in the repository of Tidal, change the chart.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: tidal-non-voter
spec:
  replicas: 2   # docs/operate/kubernetes.md explains how to scale down
  serviceName: tidal-non-voter-peers
  podManagementPolicy: Parallel   # a member cannot become ready until its peers are running
  minReadySeconds: 5
  selector:
    matchLabels: {app.kubernetes.io/name: tidal-non-voter}
  template:
    metadata:
      labels:
        app.kubernetes.io/name: tidal-non-voter
      annotations:
        prometheus.io/port: "9090"
        prometheus.io/scrape: "true"
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false   # otherwise a Service called tidal injects variables that look like settings
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      terminationGracePeriodSeconds: 60
      affinity:
        podAntiAffinity:   # reads should not compete with a voter for its node
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: tidal}
      topologySpreadConstraints:   # two members on one node would fail together
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: tidal-non-voter}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: tidal-non-voter}
      containers:
        - name: tidald
          image: tidal
          args:
            - serve
            - --config=/etc/tidal/tidal.yaml
            - --name=$(POD_NAME)
            - --data-dir=/var/lib/tidal
            - --non-voter
            # The remaining flags are for a member with an empty volume. The second seed finds an existing cluster even without a quorum.
            - --seed=http://tidal:9500
            - --seed=http://tidal-reads:9500
            - --rejoin   # the replica count decides the membership, even if a member with this name was removed
            - --advertise-grpc=$(POD_NAME).tidal-non-voter-peers:9600
            - --advertise-http=$(POD_NAME).tidal-non-voter-peers:9500
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - {name: GOMEMLIMIT, value: 1843MiB}   # 90% of the memory limit below
            # The ConfigMap tidal-created appears once the cluster exists; see docs/reference/chart.md.
            - {name: TIDAL_MARKER_FILE, value: /run/tidal/marker/name}
            - name: TIDAL_HOLD_UPGRADE
              valueFrom: {configMapKeyRef: {name: tidal-created, key: hold-upgrade, optional: true}}
            # For kubectl exec tidal-non-voter-0 -- tidalctl status
            - {name: TIDALCTL_ENDPOINTS, value: "http://127.0.0.1:9500"}
            - {name: TIDALCTL_TOKEN_FILE, value: /run/tidal/keys/operator.key}
          ports:
            - {name: http, containerPort: 9500}
            - {name: grpc, containerPort: 9600}
            - {name: metrics, containerPort: 9090}
          # The probes use the metrics port, which is plain HTTP even if the API uses TLS, because the kubelet has no client certificate.
          readinessProbe:   # a non-voter is there for reads, which need no majority
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
            failureThreshold: 2   # the member itself waits out an election
          startupProbe:    # a member that restores a backup, or verifies its data, does not respond until it has finished, so allow three hours
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 1080
          livenessProbe:   # lenient, because a member that is opening a lot of data or is short of CPU is slow rather than dead
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 30
          resources:
            limits:
              memory: 2Gi
            requests:
              cpu: 500m
              memory: 2Gi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/tidal}
            - {name: config, mountPath: /etc/tidal}
            - {name: marker, mountPath: /run/tidal/marker}
            - {name: tmp, mountPath: /tmp}
            - {name: keys, mountPath: /run/tidal/keys}
      volumes:
        - name: config
          configMap: {name: tidal}
        - name: marker
          configMap: {name: tidal-created, optional: true}
        - name: tmp   # for tidalctl, which restores a collection there
          emptyDir: {}
        - name: keys
          secret: {secretName: "tidal-keys", defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
