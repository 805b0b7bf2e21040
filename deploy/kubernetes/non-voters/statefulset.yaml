apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: tidal-non-voter
spec:
  replicas: 2   # any number; before you lower it, run tidalctl members remove for the last pods
  serviceName: tidal-non-voter-peers
  podManagementPolicy: Parallel   # a pod that is not ready does not delay the others
  minReadySeconds: 5
  selector:
    matchLabels: {app.kubernetes.io/name: tidal-non-voter}
  template:
    metadata:
      labels: {app.kubernetes.io/name: tidal-non-voter}
      annotations: {prometheus.io/scrape: "true", prometheus.io/port: "9090"}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false   # or the Service called tidal sets variables that look like settings
      terminationGracePeriodSeconds: 60
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        fsGroupChangePolicy: OnRootMismatch
        seccompProfile: {type: RuntimeDefault}
      # nodeSelector: {topology.kubernetes.io/region: eu-west-1}   # where the readers are
      affinity:
        podAntiAffinity:   # reads should not compete with a voter for its node
          preferredDuringSchedulingIgnoredDuringExecution:
            - weight: 100
              podAffinityTerm:
                topologyKey: kubernetes.io/hostname
                labelSelector:
                  matchLabels: {app.kubernetes.io/name: tidal}
      topologySpreadConstraints:   # only a preference: no majority depends on these pods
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
            - --seed=http://tidal:9500   # the Service of the voters
            - --advertise-grpc=$(POD_NAME).tidal-non-voter-peers:9600
            - --advertise-http=$(POD_NAME).tidal-non-voter-peers:9500
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - {name: GOMEMLIMIT, value: 1800MiB}   # nine tenths of the limit below
            # For kubectl exec tidal-non-voter-0 -- tidalctl status
            - {name: TIDALCTL_ENDPOINTS, value: "http://127.0.0.1:9500"}
            - {name: TIDALCTL_TOKEN_FILE, value: /run/tidal/keys/operator.key}
          ports:
            - {name: http, containerPort: 9500}
            - {name: grpc, containerPort: 9600}
            - {name: metrics, containerPort: 9090}
          lifecycle:   # until no node sends new connections to this pod
            preStop: {sleep: {seconds: 5}}
          # The probes use the metrics port, which is plain HTTP whatever TLS the API has: the kubelet has no client certificate.
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
          startupProbe:    # a member that restores a backup, or verifies its data, responds only afterwards: up to three hours
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 1080
          livenessProbe:   # patient: a member that opens much data, or lacks CPU, is slow and not dead
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 10
            timeoutSeconds: 5
            failureThreshold: 30
          resources:
            requests: {cpu: 500m, memory: 512Mi}
            limits: {memory: 2Gi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: data, mountPath: /var/lib/tidal}
            - {name: config, mountPath: /etc/tidal}
            - {name: keys, mountPath: /run/tidal/keys}
      volumes:
        - name: config
          configMap: {name: tidal}
        - name: keys
          secret: {secretName: tidal-keys, defaultMode: 0440}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources:
          requests: {storage: 20Gi}
