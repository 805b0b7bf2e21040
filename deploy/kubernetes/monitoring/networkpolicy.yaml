# Rendered from deploy/helm/tidal. Edit your own copy as you like; in the repository of Tidal, change the chart.
# The policy limits who connects to the members. It does not affect probes, which come from the node of the pod, or
# connections that members open.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: tidal
spec:
  podSelector:
    matchExpressions: [{key: app.kubernetes.io/name, operator: In, values: [tidal, tidal-non-voter]}]
  policyTypes: [Ingress]
  ingress:
    # The API requires a key, so it is open to every client. If you add "from", include the members, which join through this
    # port, the backup agents and the hooks.
    - ports: [{port: http, protocol: TCP}]
    - ports: [{port: grpc, protocol: TCP}]
      from:
        - podSelector:
            matchExpressions: [{key: app.kubernetes.io/name, operator: In, values: [tidal, tidal-non-voter]}]
    # The metrics and profiler endpoints are unauthenticated.
    - ports: [{port: metrics, protocol: TCP}]
      from:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: "monitoring"}   # the namespace of your Prometheus
