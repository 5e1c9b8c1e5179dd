image:
  repository: kvorum-etcd  # where you have pushed this image
  tag: ""                  # empty: the version of the chart
  pullPolicy: IfNotPresent
imagePullSecrets: []

# 1, 3, 5 or 7. All of them vote. You can go down by one step at a time, but not below 3.
members: 3

storage:
  size: 10Gi     # at least four times the quota
  className: ""  # empty: the default of the cluster
quota: 2GiB      # --quota-backend-bytes

tls:
  clients: true  # members always use TLS among themselves
  # A secret with tls.crt, tls.key and ca.crt, as cert-manager writes it. Empty: the chart makes one, for ten years.
  existingSecret: ""

auth:
  enabled: true
  # A secret with the password of root in its key `password`, without a line end. Empty: the chart makes one.
  existingSecret: ""

archive:
  url: ""                # s3://BUCKET/PREFIX, or a path below /archive with `volume`
  credentialsSecret: ""  # its keys become variables, such as AWS_ACCESS_KEY_ID
  keySecret: ""          # its key `keys` encrypts the archive
  volume: {}             # one that all members share, such as {nfs: {server: …, path: …}}

# Where a new cluster takes its keys from. It has no effect while a member has data.
restore:
  from: ""     # an archive; or a snapshot file below /archive
  cluster: ""  # its ID, if the archive has several
  to: ""       # a revision or a time; empty: the newest

monitoring:
  podMonitor: false  # for the Prometheus operator
  labels: {}         # of the PodMonitor

networkPolicy:
  enabled: true
  clients:  # who may connect: the pods of this namespace
    - podSelector: {}
  monitoring:  # who may read the metrics: the pods of all namespaces
    - namespaceSelector: {}

serviceAccount:
  annotations: {}  # for a role that may use the bucket

resources:
  requests:
    cpu: 100m
    memory: 256Mi
oneMemberPerNode: true  # turn it off to try three members on a single node
nodeSelector: {}
tolerations: []
priorityClassName: ""
podAnnotations: {}
podSecurityContext:
  runAsUser: 65532
  runAsGroup: 65532
  fsGroup: 65532
  fsGroupChangePolicy: OnRootMismatch
  runAsNonRoot: true
  seccompProfile:
    type: RuntimeDefault
clusterDomain: cluster.local
extraArgs: []  # more flags of the server
