# The guide is docs/operate/kubernetes.md, and docs/reference/chart.md has the rare cases.
# NAME stands for the name of the release, with "-tidal" appended unless it contains "tidal".

fullnameOverride: ""   # replaces NAME

image:
  repository: ghcr.io/tidaldb/tidal
  tag: ""              # default: the appVersion of the chart
  digest: ""           # sha256:..., in addition to the tag
  pullSecrets: []      # names of Secrets

replicas: 3            # voters
initialMembers: 3      # the voters of the first start, and the least number of replicas; never change it afterwards

# The Secret with peer.key, api.keys, operator.key and backup.key. The chart generates no keys, because they would change
# with each render.
keysSecret: ""         # default: NAME-keys

config: {}             # more settings of tidal.yaml (docs/configuration.md), such as cluster_id
env: []                # more variables of the members, such as TIDAL_LOG_FORMAT
extraVolumes: []       # for files that config names
extraVolumeMounts: []

storage:
  size: 20Gi           # of each member; the guide says how to raise it later
  className: ""        # default: that of the Kubernetes cluster

resources:
  requests: {cpu: 500m}   # and as much memory as the limit, unless you set it: a member fills its caches
  limits: {memory: 2Gi}   # in Mi or Gi; GOMEMLIMIT is nine tenths of it

spread: required       # the voters need three nodes; "preferred" lets them share one
nodeSelector: {}       # of the voters, the backups and the hooks
tolerations: []
affinity: {}           # of the voters
runAsUser: 65532       # the user and the group of all pods; "auto" leaves both to the platform, as OpenShift needs
priorityClassName: ""
serviceAccountName: "" # an account that exists, such as one with a role for the bucket
podLabels: {}          # of the members
podAnnotations: {}

service:               # the Service NAME
  type: ClusterIP
  annotations: {}

tls:
  enabled: false
  secretName: ""       # has tls.crt, tls.key and ca.crt; default: NAME-tls
  certManager:
    enabled: false     # cert-manager fills that Secret
    issuerRef: {}      # name, kind and group; default: an authority for this cluster alone
    dnsNames: []       # in addition to the names of the members and the Services
    clusterDomain: cluster.local
  # If set, every client must show a certificate. The Secret has the authority of the clients in ca.crt, and a certificate
  # for tidalctl in tls.crt and tls.key.
  clientSecretName: ""

nonVoters:
  enabled: false
  replicas: 2
  nodeSelector: {}     # where the readers are
  tolerations: []
  affinity: {}         # default: away from the voters

backup:
  store: ""            # s3://BUCKET/PREFIX
  credentialsSecret: ""   # has AWS_ACCESS_KEY_ID and the like, also for a restore; default: NAME-backup
  recipients: []       # public keys of age that encrypt the store
  resources:
    requests: {cpu: 100m, memory: 128Mi}
    limits: {memory: 512Mi}
  cron:                # saves a backup, verifies the store and prunes it
    enabled: false
    schedule: "0 2 * * *"
    every: ""          # the longest pause of the schedule, such as 24h; doctor then fails after a missed backup
    keep: 14
    key: backup.key    # in the Secret with the keys
  follower:            # copies the log all the time
    enabled: false

restore:
  from: ""             # a new cluster begins with this backup: s3://BUCKET/PREFIX@TARGET
  identitySecret: ""   # for an encrypted store: a Secret with the key "identity"

monitoring:            # needs the Prometheus Operator
  enabled: false
  alerts: true
  labels: {}           # by which your Prometheus selects monitors and rules

networkPolicy:
  enabled: false
  monitoringNamespace: monitoring   # may reach the metrics port

hooks:                 # check the health, and change the membership with the replicas
  enabled: true
  timeout: 4m          # keep it below the --timeout of Helm
  startTimeout: 4m     # for the pod of a hook to get a node and its image
