# docs/guide/helm.md is the manual of this chart.

# As subcharts of one release, two instances of this chart need different values of nameOverride or fullnameOverride.
nameOverride: ""      # replaces "kvorum" in names and labels. Empty: fullnameOverride, if you give that
fullnameOverride: ""  # the name of the StatefulSet and the service. Neither value can change after the install

global:
  imageRegistry: ""     # goes before image.repository, unless that begins with a registry
  imagePullSecrets: []  # in addition to imagePullSecrets

image:
  repository: kvorum-etcd  # where you have pushed this image
  tag: ""                  # empty: the version of the chart
  pullPolicy: IfNotPresent
imagePullSecrets: []

# 1, 3, 5 or 7. All of them vote. You can go down by one step at a time, but not below 3.
members: 3
# Once the cluster has run, a job notes that in a ConfigMap, and empty pods never found another. It needs a Role.
foundOnce: true
updateStrategy: RollingUpdate  # or OnDelete: you delete the pods yourself
# A pod that is deleted goes on while the majority depends on it, until 30 s before this time is over.
terminationGracePeriodSeconds: 300

storage:
  # Empty: an existing release keeps its size, and a new one gets six times the quota, plus 512 MB. Manifests that are rendered
  # without a cluster (helm template, Argo CD) cannot tell the two apart and get 10Gi, so give a new one 13Gi for the default quota.
  size: ""
  className: ""  # empty: the default of the cluster
quota: 2GiB      # --quota-backend-bytes

tls:
  clients: true  # members always use TLS among themselves
  extraNames: []  # more names and addresses under which clients reach the members
  days: 3650      # how long a certificate is valid. A job renews it after half of that time
  # The numbers of the chart's CAs: the first signs, and all are trusted. Empty: as they are, or [1].
  authorities: []
  # Secrets with tls.crt, tls.key and ca.crt, as cert-manager writes them. Empty: a job creates them.
  existingSecret: ""
  existingPeerSecret: ""  # for the members among themselves. Empty: existingSecret, if you give that

auth:
  enabled: true
  # A secret with the password of root in its key `password`, without a line end. Empty: a job creates one.
  existingSecret: ""

archive:
  url: ""                # s3://BUCKET/PREFIX, or a path below /archive with `volume`
  keep: ""               # how far back the archive reaches, such as 90d; 0s keeps everything. Empty: a new archive keeps 30 days
  credentialsSecret: ""  # its keys become variables, such as AWS_ACCESS_KEY_ID
  keySecret: ""          # its key `keys` encrypts the archive
  volume: {}             # one that all members share, such as {persistentVolumeClaim: {claimName: …}} with ReadWriteMany

# Where a new cluster takes its keys from. It has no effect once the release has founded one.
restore:
  from: ""     # an archive; or a snapshot file below /archive
  cluster: ""  # its ID, if the archive has several
  to: ""       # a revision or a time; empty: the newest

monitoring:
  podMonitor: false  # for the Prometheus operator
  prometheusRule: false  # Kvorum's alerts, for the job of that PodMonitor
  labels: {}         # of both

# A policy of your own has to let the members and the chart's jobs reach the members at the ports 2379 and 2380.
networkPolicy:
  enabled: true
  clients:  # who may connect: the pods of this namespace
    - podSelector: {}
  monitoring:  # who may read the metrics: the pods of all namespaces
    - namespaceSelector: {}

service:
  type: ClusterIP
  annotations: {}

serviceAccount:
  annotations: {}  # for a role that may use the bucket

# A member budgets half of its memory limit. Without a limit, see "Memory" in docs/guide/helm.md.
resources:
  requests:
    cpu: 100m
    memory: 512Mi
oneMemberPerNode: true  # turn it off to try three members on a single node
nodeSelector: {}
affinity: {}
tolerations: []
priorityClassName: ""
commonLabels: {}       # of all objects and pods
commonAnnotations: {}  # of all objects and pods
podLabels: {}          # of all pods, including those of jobs
podAnnotations: {}
jobPodLabels: {}       # of the jobs' pods only, such as {sidecar.istio.io/inject: "false"}
jobPodAnnotations: {}
# true leaves the default user and group IDs below to OpenShift. auto does so if the cluster has the API
# security.openshift.io/v1, which helm template cannot see: set true there.
openShift: auto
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
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []
