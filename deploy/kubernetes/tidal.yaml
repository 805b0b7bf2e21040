# Rendered from deploy/helm/tidal. Edit your own copy as you like; in the repository of Tidal, change the chart.
# The members of the first start. Leave the list as it is: members that are added later are not in it.
members:
  - {name: tidal-0, grpc_addr: "tidal-0.tidal-peers:9600", http_addr: "tidal-0.tidal-peers:9500"}
  - {name: tidal-1, grpc_addr: "tidal-1.tidal-peers:9600", http_addr: "tidal-1.tidal-peers:9500"}
  - {name: tidal-2, grpc_addr: "tidal-2.tidal-peers:9600", http_addr: "tidal-2.tidal-peers:9500"}
auth:
  peer_key_file: /run/tidal/keys/peer.key
  key_file: /run/tidal/keys/api.keys
metrics:   # The probes need this listener, too.
  bind: ":9090"
http:
  drain: 20s   # A pod that stops lets its clients leave first.
