{{- if .Values.networkPolicy.enabled -}}
# The policy limits who connects to the members. It does not affect probes, which come from the node of the pod, or
# connections that members open.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "tidal.name" . }}
spec:
  podSelector:
    {{ include "tidal.allMembers" . }}
  policyTypes: [Ingress]
  ingress:
    # The API requires a key, so it is open to every client. If you add "from", include the members, which join through this
    # port, the backup agents and the hooks.
    - ports: [{port: http, protocol: TCP}]
    - ports: [{port: grpc, protocol: TCP}]
      from:
        - podSelector:
            {{ include "tidal.allMembers" . }}
    # The metrics and profiler endpoints are unauthenticated.
    - ports: [{port: metrics, protocol: TCP}]
      from:
        - namespaceSelector:
            matchLabels: {kubernetes.io/metadata.name: {{ quote .Values.networkPolicy.monitoringNamespace }}}   # the namespace of your Prometheus
{{- end }}
