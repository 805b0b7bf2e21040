# Copies the log to a bucket all the time, so that any second can be restored. To use it, name the bucket of
# backup-cronjob.yaml, which explains the Secret tidal-backup and prunes the bucket, and add both files to the resources of
# kustomization.yaml. The Secret tidal-keys needs backup.key, a key with the role backup: see docs/deployment.md.
apiVersion: apps/v1
kind: Deployment
metadata:
  name: tidal-backup-follow
spec:
  replicas: 1
  strategy: {type: Recreate}   # the new pod continues where the log in the bucket ends
  selector:
    matchLabels: {app.kubernetes.io/name: tidal-backup-follow}
  template:
    metadata:
      labels: {app.kubernetes.io/name: tidal-backup-follow}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        fsGroup: 65532
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: follow
          image: tidal
          command: [/usr/bin/tidalctl, backup, follow, "s3://your-bucket/tidal"]
          envFrom:
            - secretRef: {name: tidal-backup}
          env:
            - {name: TIDALCTL_ENDPOINTS, value: "http://tidal:9500"}
            - {name: TIDALCTL_TOKEN_FILE, value: /run/tidal/keys/backup.key}
          resources:
            requests: {cpu: 100m, memory: 128Mi}
            limits: {memory: 512Mi}
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          volumeMounts:
            - {name: keys, mountPath: /run/tidal/keys}
      volumes:
        - name: keys
          secret:
            secretName: tidal-keys
            defaultMode: 0440
            items: [{key: backup.key, path: backup.key}]
  minReadySeconds: 30   # a follower that ends soon after each start never counts as available
