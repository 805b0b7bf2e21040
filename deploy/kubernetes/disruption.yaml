# Rendered from deploy/helm/tidal. Edit your own copy as you like; in the repository of Tidal, change the chart.
# Node drains evict one voter at a time, and none while another is down or cut off.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: tidal
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: tidal}
