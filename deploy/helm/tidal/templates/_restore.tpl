{{/* The parts that a restore adds to the pods of the voters. */}}

{{- define "tidal.restoreContainer" -}}
- name: fetch
  image: {{ include "tidal.image" . }}
  command: [/usr/bin/tidalctl, backup, copy, {{ include "tidal.literal" .Values.restore.from }}, /restore]
  {{- if .Values.restore.identitySecret }}
  args: [--identity, /identity/identity]
  {{- end }}
  envFrom:
    - secretRef: {name: {{ include "tidal.backupSecret" . | quote }}}
  {{- if .Values.backup.caSecret }}
  env: {{- include "tidal.bucketCAEnv" . | nindent 4 }}
  {{- end }}
  resources: {{- include "tidal.resources" .Values.backup.resources | nindent 4 }}
  {{- include "tidal.containerSecurity" . | nindent 2 }}
  volumeMounts:
    - {name: restore, mountPath: /restore}
    {{- if .Values.restore.identitySecret }}
    - {name: identity, mountPath: /identity, readOnly: true}
    {{- end }}
    {{- if .Values.backup.caSecret }}{{ include "tidal.bucketCAMount" . | nindent 4 }}{{ end }}
{{- end }}

{{/* The member needs the target too, because the copy may have log beyond it. */}}
{{- define "tidal.restoreEnv" -}}
- {name: TIDAL_RESTORE, value: {{ include "tidal.literal" (printf "/restore%s" (regexFind "@[^@/]+$" .Values.restore.from)) }}}   # members that have data ignore it
{{- end }}

{{- define "tidal.restoreVolumes" -}}
- name: restore   # deleted with the pod
  ephemeral:
    volumeClaimTemplate:
      spec:   # the same size as a member's data volume
        {{- include "tidal.claim" . | nindent 8 }}
{{- with .Values.restore.identitySecret }}
- name: identity
  secret: {secretName: {{ quote . }}, defaultMode: 0440}
{{- end }}
{{- if .Values.backup.caSecret }}{{ include "tidal.bucketCAVolume" . | nindent 0 }}{{ end }}
{{- end }}
