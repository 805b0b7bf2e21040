{{/*
The parts that a restore adds to the voters' pods. They stay after the restore, so no Secret is required: a pod must be able
to start once the operator has deleted it.
*/}}

{{- define "tidal.restoreContainer" -}}
{{- $name := include "tidal.name" . -}}
{{- $scheme := include "tidal.scheme" . -}}
- name: fetch   # does nothing in the other pods, or once the cluster exists
  image: {{ include "tidal.image" . }}
  command:
    - /usr/bin/tidalctl
    - backup
    - restore
    - {{ include "tidal.literal" .Values.restore.from }}
    - --data-dir=/var/lib/tidal
    - --first-pod={{ $name }}-0
    {{- if .Values.restore.identitySecret }}
    - --identity=/identity/identity
    {{- end }}
  envFrom:
    - secretRef: {name: {{ include "tidal.backupSecret" . | quote }}, optional: true}
  env:
    - name: POD_NAME
      valueFrom: {fieldRef: {fieldPath: metadata.name}}
    - {name: BUCKET_SECRET_DIR, value: /run/tidal/bucket}
    - name: CLUSTER_MARKER
      valueFrom: {configMapKeyRef: {name: {{ include "tidal.marker" . }}, key: name, optional: true}}
    {{- include "tidal.ctlEnv" (dict "root" . "key" "operator.key" "endpoints" (printf "%s://%s:9500,%s://%s-reads:9500" $scheme $name $scheme $name)) | nindent 4 }}
    {{- if .Values.backup.caSecret }}{{ include "tidal.bucketCAEnv" . | nindent 4 }}{{ end }}
  terminationMessagePolicy: FallbackToLogsOnError
  resources: {{- include "tidal.resources" .Values.backup.resources | nindent 4 }}
  {{- include "tidal.containerSecurity" . | nindent 2 }}
  volumeMounts:
    - {name: data, mountPath: /var/lib/tidal}
    - {name: bucket, mountPath: /run/tidal/bucket}
    {{- include "tidal.secretMounts" . | nindent 4 }}
    {{- if .Values.restore.identitySecret }}
    - {name: identity, mountPath: /identity, readOnly: true}
    {{- end }}
    {{- if .Values.backup.caSecret }}{{ include "tidal.bucketCAMount" . | nindent 4 }}{{ end }}
{{- end }}

{{- define "tidal.restoreVolumes" -}}
- name: bucket   # shows whether the Secret exists
  secret: {secretName: {{ include "tidal.backupSecret" . | quote }}, defaultMode: 0440, optional: true}
{{- with .Values.restore.identitySecret }}
- name: identity
  secret: {secretName: {{ quote . }}, defaultMode: 0440, optional: true}
{{- end }}
{{- with .Values.backup.caSecret }}
- name: bucket-ca
  secret: {secretName: {{ quote . }}, items: [{key: ca.crt, path: ca.crt}], optional: true}
{{- end }}
{{- end }}
