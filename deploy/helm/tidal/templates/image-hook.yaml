{{- /*
Helm names a hook that has failed, but not why its pod has not started, and Kubernetes deletes that pod at the deadline. So the first hook
does nothing else than start the image, and its name says what is wrong.
*/ -}}
{{- if include "tidal.hasHooks" . -}}
{{ include "tidal.hook" (dict "root" . "job" "pull-image" "events" "pre-install,pre-upgrade" "weight" -2) }}
spec:
  {{- include "tidal.hookRetries" . | nindent 2 }}
  activeDeadlineSeconds: {{ include "tidal.seconds" (include "tidal.startTimeout" .) }}
  template:
    metadata:
      labels: {app.kubernetes.io/name: {{ include "tidal.name" . }}-hook}
    spec:
      restartPolicy: Never
      {{- include "tidal.pod" . | nindent 6 }}
      {{- with include "tidal.nodes" .Values }}{{ trim . | nindent 6 }}{{ end }}
      containers:
        - name: version
          image: {{ include "tidal.image" . }}
          command: [/usr/bin/tidald, version]
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            requests: {cpu: 10m, memory: 32Mi}
            limits: {memory: 128Mi}
          {{- include "tidal.containerSecurity" . | nindent 10 }}
{{- end }}
