# An example of /etc/tidal/tidal.yaml, for a cluster on three machines. Every machine gets the same file.
# You need it only for a setup by hand: "tidalctl init" writes such a file, with keys and certificates.
# Check it with: tidald config check /etc/tidal/tidal.yaml --name $(hostname) --data-dir /var/lib/tidal
# All settings: https://github.com/tidaldb/tidal/blob/main/docs/configuration.md

# These are the members of the first start. Under systemd, the name of a member is the name of its host.
members:
  - {name: db1, grpc_addr: "db1.example:9600", http_addr: "db1.example:9500"}
  - {name: db2, grpc_addr: "db2.example:9600", http_addr: "db2.example:9500"}
  - {name: db3, grpc_addr: "db3.example:9600", http_addr: "db3.example:9500"}

# A relative path starts at this file. Make the keys once, and copy them to every machine:
#   (umask 077; head -c 32 /dev/urandom > peer.key)
#   (umask 077; echo "operator read,write,operate $(openssl rand -hex 32)" > api.keys)
auth:
  peer_key_file: peer.key
  key_file: api.keys

# Without a certificate, all traffic is plain text.
# tls:
#   cert_file: member.pem
#   key_file: member.key
#   ca_file: ca.pem

# This listener asks for no key. Give it an internal address that Prometheus can reach.
metrics:
  bind: "127.0.0.1:9090"
