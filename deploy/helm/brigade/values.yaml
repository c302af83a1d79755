# See docs/guides/kubernetes.md. values.schema.json rejects unknown keys.

# Number of nodes, from 3 to 63. Three nodes keep the quorum when all the others stop.
replicas: 3

# Temporary workers copy data, but have no vote and no volume. They share the nodes' image, key, user,
# environment, extra flags and extra volumes.
workers:
  replicas: 0
  autoscaled: false # Whether to leave the number of workers to an autoscaler.
  resources: {} # The default is that of the nodes.
  extraArgs: [] # Further flags, such as --label=pool=spot.
  nodeSelector: {}
  tolerations: []
  affinity: {}

image:
  repository: brigade
  tag: "" # The default is the chart's appVersion.
  pullPolicy: IfNotPresent
  pullSecrets: [] # Names of Secrets.

clusterKey:
  # Name of a Secret with the entry cluster.key. If it is empty, the chart generates a key once, in
  # the Secret NAME-key, and never changes or deletes it.
  existingSecret: ""

# Each node's volume for its data directory. Kubernetes rejects changes after the installation.
storage:
  size: 20Gi
  className: "" # The default is the cluster's default class.

# Transfer buffers use a quarter of the memory limit. There is no CPU limit, because throttling
# delays Raft's heartbeats.
resources:
  requests:
    cpu: 500m
    memory: 2Gi
  limits:
    memory: 2Gi

# How long a stopping node may take to hand over its tasks, its records and its vote.
stopTimeoutSeconds: 25

# Whether a drain evicts only one pod at a time, so that the others keep the quorum.
disruptionBudget: true

metrics:
  # Whether /metrics is served without a token. Metrics contain the names of jobs and buckets.
  open: false
  # A PodMonitor for the Prometheus Operator.
  podMonitor:
    enabled: false
    secret: "" # Name of a Secret with the entries ca.pem and, unless metrics.open is set, token.
    labels: {}

# An Ingress for the web UI and the API. The controller must use HTTPS to reach the nodes.
ingress:
  enabled: false
  host: ""
  tlsSecret: "" # Name of a Secret with the certificate for the host.
  className: ""
  annotations: {}

# The user and groups of the nodes. They have no capabilities, so file modes bind even root.
podSecurityContext:
  runAsUser: 0
  runAsGroup: 0
  # fsGroup: 1000 # Any other user needs it, to read the cluster key and write the data directory.
  # supplementalGroups: [2000]

# More flags for "brigade node start", such as --paths=/mnt/archive.
extraArgs: []

# These values have the format of the fields of a pod or a container.
env: []
extraVolumes: []
extraVolumeMounts: []
serviceAccountName: ""
podAnnotations: {}
podLabels: {}
nodeSelector: {}
tolerations: []
affinity: {} # By default, the pods prefer different machines and zones.
