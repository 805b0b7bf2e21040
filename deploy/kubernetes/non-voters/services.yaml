# Rendered from deploy/helm/tidal. Edit your own copy as you like; in the repository of Tidal, change the chart.
# For clients near the non-voters: any of them that is ready. They forward writes to the leader.
apiVersion: v1
kind: Service
metadata:
  name: tidal-non-voter
spec:
  type: ClusterIP
  selector: {app.kubernetes.io/name: tidal-non-voter}
  ports:
    - {name: http, port: 9500, targetPort: http}
---
# A headless Service that gives each member a DNS name, such as tidal-non-voter-0.tidal-non-voter-peers.
apiVersion: v1
kind: Service
metadata:
  name: tidal-non-voter-peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true   # members become ready only after they have found each other
  selector: {app.kubernetes.io/name: tidal-non-voter}
  ports:
    - {name: http, port: 9500, targetPort: http}
    - {name: grpc, port: 9600, targetPort: grpc}
