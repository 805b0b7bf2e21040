# Rendered from deploy/helm/tidal. Edit your own copy as you like; in the repository of Tidal, change the chart.
# For clients: any voter that can serve writes.
apiVersion: v1
kind: Service
metadata:
  name: tidal
spec:
  type: ClusterIP
  selector: {app.kubernetes.io/name: tidal}
  ports:
    - {name: http, port: 9500, targetPort: http}
---
# A fallback endpoint for clients, which serves reads while there is no quorum. A pod has only one readiness state, so this Service
# includes every voter, even one that is starting or cut off.
apiVersion: v1
kind: Service
metadata:
  name: tidal-reads
spec:
  type: ClusterIP
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: tidal}
  ports:
    - {name: http, port: 9500, targetPort: http}
---
# A headless Service that gives each member a DNS name, such as tidal-0.tidal-peers.
apiVersion: v1
kind: Service
metadata:
  name: tidal-peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true   # members become ready only after they have found each other
  selector: {app.kubernetes.io/name: tidal}
  ports:
    - {name: http, port: 9500, targetPort: http}
    - {name: grpc, port: 9600, targetPort: grpc}
