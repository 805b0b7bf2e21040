# Rendered from deploy/helm/tidal. Edit your own copy as you like; in the repository of Tidal, change the chart.
# A patch for a new cluster that is restored from a backup in a bucket: each member copies the backup before it starts. Name
# the backup after the bucket and in TIDAL_RESTORE, and follow docs/reference/chart.md. It uses the same Secret as backup.yaml.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: tidal
spec:
  replicas: 3   # the members in tidal.yaml; others join them without this patch
  template:
    spec:
      initContainers:
        - name: fetch
          image: tidal
          command: [/usr/bin/tidalctl, backup, copy, "s3://your-bucket/tidal@7c1f20aa", /restore]
          envFrom:
            - secretRef: {name: "tidal-backup"}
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
            - {name: restore, mountPath: /restore}
            # - {name: identity, mountPath: /identity, readOnly: true}
          # For an encrypted store, enable the next line and the two that name the volume "identity", after
          #   kubectl -n tidal create secret generic tidal-backup-identity --from-file=identity=identity.key
          # Only this container gets the key. Delete the Secret once the cluster runs.
          # args: [--identity, /identity/identity]
      containers:
        - name: tidald
          env:
            - {name: TIDAL_RESTORE, value: "/restore@7c1f20aa"}   # members that have data ignore it
          volumeMounts:
            - {name: restore, mountPath: /restore}
      volumes:
        # - {name: identity, secret: {secretName: tidal-backup-identity, defaultMode: 0440}}
        - name: restore   # deleted with the pod
          ephemeral:
            volumeClaimTemplate:
              spec:   # the same size as a member's data volume
                accessModes: [ReadWriteOnce]
                resources:
                  requests: {storage: 20Gi}
