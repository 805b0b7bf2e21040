# A backup to a bucket every night, which is then verified. The last 14 are kept. To use it, name your bucket, give its
# credentials, and add this file to the resources of kustomization.yaml:
#   kubectl -n tidal create secret generic tidal-backup --from-literal=AWS_ACCESS_KEY_ID=... --from-literal=AWS_SECRET_ACCESS_KEY=...
# AWS_REGION and AWS_ENDPOINT_URL can be in the same Secret. To try a backup now:
#   kubectl -n tidal create job --from=cronjob/tidal-backup backup-now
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
      activeDeadlineSeconds: 72000   # 20 hours: a job that does not end would keep all later ones from starting
      podFailurePolicy:
        rules:   # Damage needs an operator, and another attempt would only read the bucket again.
          - action: FailJob
            onExitCodes: {containerName: verify, operator: In, values: [12]}
      template:
        metadata:
          labels: {app.kubernetes.io/name: tidal-backup}
        spec:
          restartPolicy: Never
          automountServiceAccountToken: false
          enableServiceLinks: false
          securityContext:
            runAsNonRoot: true
            runAsUser: 65532
            runAsGroup: 65532
            fsGroup: 65532
            seccompProfile: {type: RuntimeDefault}
          initContainers:
            - &tidalctl
              name: save
              image: tidal
              command: [/usr/bin/tidalctl, backup, save, "s3://your-bucket/tidal"]
              envFrom:
                - secretRef: {name: tidal-backup}
              env:
                - {name: TIDALCTL_ENDPOINTS, value: "http://tidal:9500"}
                - {name: TIDALCTL_TOKEN_FILE, value: /run/tidal/keys/job.key}
              resources:
                requests: {cpu: 100m, memory: 128Mi}
                limits: {memory: 512Mi}
              securityContext:
                allowPrivilegeEscalation: false
                readOnlyRootFilesystem: true
                capabilities: {drop: [ALL]}
              volumeMounts:
                - {name: keys, mountPath: /run/tidal/keys}
            - <<: *tidalctl
              name: verify   # reads the new backup and the older ones, which share most of their files with it
              command: [/usr/bin/tidalctl, backup, verify, "s3://your-bucket/tidal"]
          containers:
            - <<: *tidalctl
              name: prune   # only if all backups are sound, so that the last sound one is never removed
              command: [/usr/bin/tidalctl, backup, prune, "s3://your-bucket/tidal", --keep=14, --yes]
          volumes:
            - name: keys
              secret:
                secretName: tidal-keys
                defaultMode: 0440
                items: [{key: operator.key, path: job.key}]   # key: backup.key is enough, if the Secret has it
