{{- if and .Values.monitoring.enabled .Values.monitoring.alerts -}}
{{- $name := include "tidal.name" . -}}
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ $name }}
  {{- with .Values.monitoring.labels }}
  labels: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- /* Some alerts select the workloads and the members by their names. */}}
  {{- regexReplaceAll "((?:statefulset|peer_name)=~?\")tidal" (.Files.Get "files/rules.yaml") (printf "${1}%s" $name) | trim | nindent 2 }}
{{- end }}
