{{- /* The parts of the chart for a restore, as a patch for kustomize. */ -}}
{{- $restore := dict "from" "s3://your-bucket/tidal@7c1f20aa" "identitySecret" "tidal-backup-identity" -}}
{{- $root := dict "Chart" .Chart "Release" .Release "Values" (set (deepCopy .Values) "restore" $restore) -}}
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
        {{- include "tidal.restoreContainer" $root | replace "- --identity" "# - --identity" | nindent 8 }}
      volumes:
        {{- include "tidal.restoreVolumes" $root | nindent 8 }}
