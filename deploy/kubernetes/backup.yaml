# Rendered from deploy/helm/tidal. Edit your own copy as you like; in the repository of Tidal, change the chart.
# The backup agents carry out the cluster's backup policies, and are idle while it has none. They need backup.key in the
# Secret with the keys, and a Secret with the bucket's credentials, which can also set AWS_REGION and AWS_ENDPOINT_URL:
#   kubectl create secret generic tidal-backup --from-literal=AWS_ACCESS_KEY_ID=... --from-literal=AWS_SECRET_ACCESS_KEY=...
apiVersion: apps/v1
kind: Deployment
metadata:
  name: tidal-backup
spec:
  replicas: 2   # a standby takes over long before Kubernetes replaces the pod of a failed node
  strategy:
    rollingUpdate: {maxSurge: 1, maxUnavailable: 1}
  minReadySeconds: 10   # a crash-looping agent never replaces the last working one
  selector:
    matchLabels: {app.kubernetes.io/name: tidal-backup}
  template:
    metadata:
      labels: {app.kubernetes.io/name: tidal-backup}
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
      tolerations:   # An agent has no volume, so it need not wait the default five minutes for its node to return.
        - {key: node.kubernetes.io/not-ready, operator: Exists, effect: NoExecute, tolerationSeconds: 10}
        - {key: node.kubernetes.io/unreachable, operator: Exists, effect: NoExecute, tolerationSeconds: 10}
      topologySpreadConstraints:
        - topologyKey: kubernetes.io/hostname
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          nodeTaintsPolicy: Honor
          matchLabelKeys: [pod-template-hash]   # the pods that a rollout is replacing do not count
          labelSelector:
            matchLabels: {app.kubernetes.io/name: tidal-backup}
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: ScheduleAnyway
          nodeTaintsPolicy: Honor
          matchLabelKeys: [pod-template-hash]   # the pods that a rollout is replacing do not count
          labelSelector:
            matchLabels: {app.kubernetes.io/name: tidal-backup}
      containers:
        - name: agent
          image: tidal
          command:
            - /usr/bin/tidalctl
            - backup
            - agent
            - --name=tidal-backup
            - --buckets-only
            - --secret-dir=/run/tidal/bucket
            - --no-store   # "tidalctl backup enable" turns backups on
          envFrom:
            - secretRef: {name: "tidal-backup", optional: true}
          env:   # The second endpoint still responds without a majority.
            - {name: TIDALCTL_ENDPOINTS, value: "http://tidal:9500,http://tidal-reads:9500"}
            - {name: TIDALCTL_TOKEN_FILE, value: /run/tidal/keys/backup.key}
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: 100m
              memory: 128Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: keys, mountPath: /run/tidal/keys}
            - {name: bucket, mountPath: /run/tidal/bucket}
      volumes:
        - name: keys
          secret: {secretName: "tidal-keys", defaultMode: 0440, items: [{key: "backup.key", path: backup.key}], optional: true}
        - name: bucket   # Unlike the environment, a volume shows when the Secret is created or changed.
          secret: {secretName: "tidal-backup", defaultMode: 0440, optional: true}
