# Rendered from deploy/helm/tidal. Edit your own copy as you like; in the repository of Tidal, change the chart.
# Saves a backup to a bucket, verifies the bucket, and prunes it only if all backups are intact, so that the last good one is
# never removed. The bucket's credentials come from a Secret, which can also set AWS_REGION and AWS_ENDPOINT_URL:
#   kubectl create secret generic tidal-backup --from-literal=AWS_ACCESS_KEY_ID=... --from-literal=AWS_SECRET_ACCESS_KEY=...
# To try a backup now:
#   kubectl create job --from=cronjob/tidal-backup backup-now
apiVersion: batch/v1
kind: CronJob
metadata:
  name: tidal-backup
spec:
  schedule: "0 2 * * *"
  concurrencyPolicy: Forbid
  jobTemplate:
    spec:
      backoffLimit: 5
      activeDeadlineSeconds: 72000   # 20 hours: a stuck job would block all later ones
      podFailurePolicy:
        rules:   # Corruption needs an operator, and a retry would only read the bucket again.
          - action: FailJob
            onExitCodes: {containerName: verify, operator: In, values: [12]}
      template:
        metadata:
          labels: {app.kubernetes.io/name: tidal-backup}
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false   # otherwise a Service called tidal injects variables that look like settings
          securityContext:
            runAsNonRoot: true
            runAsUser: 65532
            runAsGroup: 65532
            fsGroup: 65532
            fsGroupChangePolicy: OnRootMismatch
            seccompProfile: {type: RuntimeDefault}
          initContainers:
            - name: save
              image: tidal
              command: [/usr/bin/tidalctl, backup, save, "s3://your-bucket/tidal"]
              envFrom:
                - secretRef: {name: "tidal-backup"}
              env:   # The second endpoint still responds without a majority.
                - {name: TIDALCTL_ENDPOINTS, value: "http://tidal:9500,http://tidal-reads:9500"}
                - {name: TIDALCTL_TOKEN_FILE, value: /run/tidal/keys/job.key}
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
            - name: verify
              image: tidal
              command: [/usr/bin/tidalctl, backup, verify, "s3://your-bucket/tidal"]
              envFrom:
                - secretRef: {name: "tidal-backup"}
              env:   # The second endpoint still responds without a majority.
                - {name: TIDALCTL_ENDPOINTS, value: "http://tidal:9500,http://tidal-reads:9500"}
                - {name: TIDALCTL_TOKEN_FILE, value: /run/tidal/keys/job.key}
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
          containers:
            - name: prune
              image: tidal
              command: [/usr/bin/tidalctl, backup, prune, "s3://your-bucket/tidal", --keep=14, --yes]
              envFrom:
                - secretRef: {name: "tidal-backup"}
              env:   # The second endpoint still responds without a majority.
                - {name: TIDALCTL_ENDPOINTS, value: "http://tidal:9500,http://tidal-reads:9500"}
                - {name: TIDALCTL_TOKEN_FILE, value: /run/tidal/keys/job.key}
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
          volumes:   # A key with the backup role is enough.
            - name: keys
              secret: {secretName: "tidal-keys", defaultMode: 0440, items: [{key: "operator.key", path: job.key}]}
