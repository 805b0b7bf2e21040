# Rendered from deploy/helm/tidal. Edit your own copy as you like; in the repository of Tidal, change the chart.
# Prometheus scrapes every member, ready or not. The job is NAMESPACE/tidal, so each cluster is one job, as the alerts
# expect. The members also export the state of the backups, so the agents need no scraping.
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: tidal
spec:
  selector:
    matchExpressions: [{key: app.kubernetes.io/name, operator: In, values: [tidal, tidal-non-voter]}]
  podMetricsEndpoints:
    - port: metrics
      interval: 10s   # TidalNoLeader fires after 15s
      relabelings:   # Alerts then name the member instead of an address that changes with each pod.
        - {sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
