# See docs/operate/kubernetes.md for a guide, and docs/reference/chart.md for less common setups.
# NAME below is the release name, with "-tidal" appended unless it already contains "tidal".

fullnameOverride: ""   # Overrides NAME.

image:
  repository: ghcr.io/tidaldb/tidal
  tag: ""              # Defaults to the chart's appVersion.
  digest: ""           # Pins the image to a digest (sha256:...) in addition to the tag.
  pullSecrets: []      # Names of image pull Secrets.

replicas: 3            # Number of voting members.
initialMembers: 3      # Number of voters at bootstrap, and the minimum for replicas. Never change it after installing.

# Your own Secret with peer.key, api.keys, operator.key and backup.key. By default, helm install generates NAME-keys, unless
# that exists already.
keysSecret: ""

config: {}             # Extra tidal.yaml settings, such as shards.count. See docs/configuration.md.
env: []                # Extra environment variables for the members, such as TIDAL_LOG_FORMAT.
extraVolumes: []       # Extra volumes, for files that config refers to.
extraVolumeMounts: []

storage:
  size: 20Gi           # Volume size per member. The guide explains how to expand volumes later.
  className: ""        # Defaults to the Kubernetes cluster's default StorageClass.

resources:
  requests: {cpu: 500m}   # The memory request defaults to the limit, because members fill their caches.
  limits: {memory: 2Gi}   # Use Mi or Gi. GOMEMLIMIT is set to 90% of this limit.

spread: required       # "required" needs at least three nodes for the voters; "preferred" lets them share a node.
nodeSelector: {}       # Applies to voter, backup and hook pods.
tolerations: []
affinity: {}           # Applies to voters only.
runAsUser: 65532       # UID and GID for all pods. "auto" lets the platform assign them, which OpenShift requires.
priorityClassName: ""
serviceAccountName: "" # An existing ServiceAccount, for example one with a role that can access the backup bucket.
podLabels: {}          # Extra labels for member pods.
podAnnotations: {}

service:               # The client-facing Service, called NAME.
  type: ClusterIP
  annotations: {}
readsService:          # NAME-reads, which still serves reads without a quorum.
  type: ClusterIP
  annotations: {}

tls:
  enabled: false
  secretName: ""       # A Secret containing tls.crt, tls.key and ca.crt. Defaults to NAME-tls.
  certManager:
    enabled: false     # Have cert-manager issue the certificate into that Secret.
    issuerRef: {}      # The issuer's name, kind and group. Defaults to a dedicated CA for this cluster.
    dnsNames: []       # Extra DNS names, in addition to the member and Service names.
    clusterDomain: cluster.local
  # Set this to require client certificates (mTLS). The Secret must contain the client CA in ca.crt, and a client certificate
  # for tidalctl in tls.crt and tls.key.
  clientSecretName: ""

nonVoters:
  enabled: false
  replicas: 2
  nodeSelector: {}     # Use this to place non-voters (read replicas) near their clients.
  tolerations: []
  affinity: {}         # By default, non-voters avoid the voters' nodes.

# The backup agents are idle until you run "tidalctl backup enable", or enable cron or follower below.
backup:
  agents: 2            # One agent serves each store, and the others stand by. 0 leaves out their Deployment.
  store: ""            # s3://BUCKET/PREFIX, for cron and follower.
  credentialsSecret: ""   # A Secret with AWS_ACCESS_KEY_ID and related variables, also used for restores. Defaults to NAME-backup.
  caSecret: ""         # For a bucket with a private CA, a Secret with that CA under "ca.crt". Also used for restores.
  recipients: []       # age public keys to encrypt the backup store with.
  resources:
    requests: {cpu: 100m, memory: 128Mi}
    limits: {memory: 512Mi}
  cron:                # Saves full backups on a schedule, then verifies and prunes the store.
    enabled: false
    schedule: "0 2 * * *"   # In UTC. The times must be evenly spaced, and the same every day.
    every: ""          # If schedule is "", the interval between backups, such as 7d.
    keep: 14
    key: backup.key    # The entry in keysSecret that holds the agents' API key. With follower, it is always backup.key.
  follower:            # Copies the log continuously, for point-in-time recovery.
    enabled: false

restore:
  from: ""             # Installs a new cluster from this backup, and ignores config.cluster_id: s3://BUCKET/PREFIX[@TARGET]
  identitySecret: ""   # For an encrypted store, a Secret with the age private key under "identity".

monitoring:            # Requires the Prometheus Operator.
  enabled: false
  alerts: true
  labels: {}           # Labels that your Prometheus uses to select PodMonitors and rules.

networkPolicy:
  enabled: false
  monitoringNamespace: monitoring   # The namespace that is allowed to reach the metrics port.

quorumWait: 8h         # How long a terminating voter keeps running if the cluster cannot spare it. It should outlast node maintenance.

hooks:                 # Helm hooks that check cluster health, update the membership when you scale, and finalize upgrades.
  enabled: true
  timeout: 4m          # Keep this below Helm's --timeout.
  startTimeout: 4m     # How long a hook's pod may take to be scheduled and pull its image.
