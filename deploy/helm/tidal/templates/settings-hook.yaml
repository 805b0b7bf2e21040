{{- /* The schema knows the names and types of the settings. Their ranges, and the rules between them, are known to tidald alone. */ -}}
{{- if include "tidal.hasHooks" . -}}
{{ include "tidal.hook" (dict "root" . "job" "check-settings" "events" "pre-install,pre-upgrade" "weight" -1) }}
spec:
  {{- include "tidal.hookRetries" . | nindent 2 }}
  activeDeadlineSeconds: {{ include "tidal.seconds" (include "tidal.startTimeout" .) }}
  template:
    metadata:
      labels: {app.kubernetes.io/name: {{ include "tidal.name" . }}-hook}
      annotations:
        {{- include "tidal.configAnnotation" . | nindent 8 }}
    spec:
      restartPolicy: Never
      {{- include "tidal.pod" . | nindent 6 }}
      {{- with include "tidal.nodes" .Values }}{{ trim . | nindent 6 }}{{ end }}
      containers:
        - name: check
          image: {{ include "tidal.image" . }}
          command: [/usr/bin/tidald, config, check, /etc/tidal/tidal.yaml, --settings-only]
          {{- /* References could need a Secret that does not exist yet, or the members' own variables. */}}
          {{- $literals := list }}
          {{- range .Values.env }}{{ if and .value (not (contains "$(" (toString .value))) }}{{ $literals = append $literals . }}{{ end }}{{ end }}
          {{- with $literals }}
          env: {{- toYaml . | nindent 12 }}
          {{- end }}
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            requests: {cpu: 10m, memory: 32Mi}
            limits: {memory: 128Mi}
          {{- include "tidal.containerSecurity" . | nindent 10 }}
          volumeMounts:
            - {name: config, mountPath: /etc/tidal}
      volumes:
        {{- include "tidal.configVolume" . | nindent 8 }}
{{- end }}
