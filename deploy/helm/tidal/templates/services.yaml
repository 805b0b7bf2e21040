{{- $name := include "tidal.name" . -}}
# For clients: any voter that can serve writes.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}
  {{- with .Values.service.annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ .Values.service.type | default "ClusterIP" }}
  selector: {app.kubernetes.io/name: {{ $name }}}
  ports:
    - {name: http, port: 9500, targetPort: http}
---
# A fallback endpoint for clients, which serves reads while there is no quorum. A pod has only one readiness state, so this Service
# includes every voter, even one that is starting or cut off.
apiVersion: v1
kind: Service
metadata:
  name: {{ $name }}-reads
  {{- with (.Values.readsService).annotations }}
  annotations: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ (.Values.readsService).type | default "ClusterIP" }}
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: {{ $name }}}
  ports:
    - {name: http, port: 9500, targetPort: http}
---
{{ include "tidal.peersService" (dict "root" . "voters" true) }}
