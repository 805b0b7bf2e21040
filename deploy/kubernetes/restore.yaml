# Rendered from deploy/helm/tidal. Edit your own copy as you like; in the repository of Tidal, change the chart.
# A patch for a new cluster that is restored from a backup in a bucket: the first member fetches the backup before it starts, and
# the others join it. Name the backup below, and follow docs/reference/chart.md. It uses the same Secret as backup.yaml.
# For an encrypted store, enable the line with --identity, and create this Secret, which you can delete once the cluster runs:
#   kubectl -n tidal create secret generic tidal-backup-identity --from-file=identity=identity.key
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: tidal
spec:
  template:
    spec:
      initContainers:
        - name: fetch   # does nothing in the other pods, or once the cluster exists
          image: tidal
          command:
            - /usr/bin/tidalctl
            - backup
            - restore
            - "s3://your-bucket/tidal@7c1f20aa"
            - --data-dir=/var/lib/tidal
            - --first-pod=tidal-0
            # - --identity=/identity/identity
          envFrom:
            - secretRef: {name: "tidal-backup", optional: true}
          env:
            - name: POD_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - {name: BUCKET_SECRET_DIR, value: /run/tidal/bucket}
            - name: CLUSTER_MARKER
              valueFrom: {configMapKeyRef: {name: tidal-created, key: name, optional: true}}
            - {name: TIDALCTL_ENDPOINTS, value: "http://tidal:9500,http://tidal-reads:9500"}
            - {name: TIDALCTL_TOKEN_FILE, value: /run/tidal/keys/operator.key}
          terminationMessagePolicy: FallbackToLogsOnError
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
            - {name: data, mountPath: /var/lib/tidal}
            - {name: bucket, mountPath: /run/tidal/bucket}
            - {name: keys, mountPath: /run/tidal/keys}
            - {name: identity, mountPath: /identity, readOnly: true}
      volumes:
        - name: bucket   # shows whether the Secret exists
          secret: {secretName: "tidal-backup", defaultMode: 0440, optional: true}
        - name: identity
          secret: {secretName: "tidal-backup-identity", defaultMode: 0440, optional: true}
