{{- if .Values.monitoring.enabled -}}
# Prometheus scrapes every member, ready or not. The job is NAMESPACE/{{ include "tidal.name" . }}, so each cluster is one job, as the alerts
# expect. The members also export the state of the backups, so the agents need no scraping.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "tidal.name" . }}
  {{- with .Values.monitoring.labels }}
  labels: {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  selector:
    {{ include "tidal.allMembers" . }}
  podMetricsEndpoints:
    - port: metrics
      interval: 10s   # TidalNoLeader fires after 15s
      relabelings:   # Alerts then name the member instead of an address that changes with each pod.
        - {sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
{{- end }}
