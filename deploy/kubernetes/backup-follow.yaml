# Rendered from deploy/helm/tidal. Edit your own copy as you like; in the repository of Tidal, change the chart.
# Copies the log to a bucket continuously, for point-in-time recovery. It shares the bucket and its credentials with
# the CronJob, which prunes it. The Secret with the keys needs backup.key, a key with the backup role.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: tidal-backup-follow
spec:
  replicas: 1
  strategy: {type: Recreate}   # the new pod continues where the log in the bucket ends
  minReadySeconds: 30   # a crash-looping follower never counts as available
  selector:
    matchLabels: {app.kubernetes.io/name: tidal-backup-follow}
  template:
    metadata:
      labels: {app.kubernetes.io/name: tidal-backup-follow}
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
      containers:
        - name: follow
          image: tidal
          command: [/usr/bin/tidalctl, backup, follow, "s3://your-bucket/tidal"]
          envFrom:
            - secretRef: {name: "tidal-backup"}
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
      volumes:
        - name: keys
          secret: {secretName: "tidal-keys", defaultMode: 0440, items: [{key: "backup.key", path: backup.key}]}
