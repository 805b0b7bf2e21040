members:
  - {name: tidal-0, grpc_addr: "tidal-0:9600", http_addr: "tidal-0:9500"}
  - {name: tidal-1, grpc_addr: "tidal-1:9600", http_addr: "tidal-1:9500"}
  - {name: tidal-2, grpc_addr: "tidal-2:9600", http_addr: "tidal-2:9500"}
auth:
  peer_key_file: /run/tidal/keys/peer.key
  key_file: /run/tidal/keys/operator.key
metrics:
  bind: ":9090"
drills:
  enabled: true
