# For clients near the non-voters: any of them that is ready. They forward writes to the leader.
apiVersion: v1
kind: Service
metadata:
  name: tidal-non-voter
spec:
  selector: {app.kubernetes.io/name: tidal-non-voter}
  ports:
    - {name: http, port: 9500, targetPort: http}
---
# For the members: a name for each non-voter, such as tidal-non-voter-0.tidal-non-voter-peers.
apiVersion: v1
kind: Service
metadata:
  name: tidal-non-voter-peers
spec:
  clusterIP: None
  publishNotReadyAddresses: true   # a non-voter becomes ready only after the leader has reached it
  selector: {app.kubernetes.io/name: tidal-non-voter}
  ports:
    - {name: http, port: 9500, targetPort: http}
    - {name: grpc, port: 9600, targetPort: grpc}
