{{- /* The parts of the chart for a restore, as a patch for kustomize. */ -}}
{{- $root := dict "Chart" .Chart "Release" .Release "Values" (set (deepCopy .Values) "restore" (dict "from" "s3://your-bucket/tidal@7c1f20aa")) -}}
# A patch for a new cluster that is restored from a backup in a bucket: each member copies the backup before it starts. Name
# the backup after the bucket and in TIDAL_RESTORE, and follow docs/reference/chart.md. It uses the same Secret as backup.yaml.
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: tidal
spec:
  replicas: {{ .Values.initialMembers }}   # the members in tidal.yaml; others join them without this patch
  template:
    spec:
      initContainers:
        {{- include "tidal.restoreContainer" $root | nindent 8 }}
            # - {name: identity, mountPath: /identity, readOnly: true}
          # For an encrypted store, enable the next line and the two that name the volume "identity", after
          #   kubectl -n tidal create secret generic tidal-backup-identity --from-file=identity=identity.key
          # Only this container gets the key. Delete the Secret once the cluster runs.
          # args: [--identity, /identity/identity]
      containers:
        - name: tidald
          env:
            {{- include "tidal.restoreEnv" $root | nindent 12 }}
          volumeMounts:
            - {name: restore, mountPath: /restore}
      volumes:
        # - {name: identity, secret: {secretName: tidal-backup-identity, defaultMode: 0440}}
        {{- include "tidal.restoreVolumes" $root | nindent 8 }}
