# Values that render every optional part of the chart.
replicas: 63
workers:
  replicas: 7
  resources: {limits: {memory: 1Gi}}
  extraArgs: [--label=pool=spot]
  nodeSelector: {pool: spot}
  tolerations: [{key: spot, operator: Exists}]
image: {repository: registry.example.com/brigade, tag: "1.0", pullPolicy: Always, pullSecrets: [registry]}
clusterKey: {existingSecret: own-key}
storage: {size: 1.5Ti, className: fast}
resources: {limits: {memory: 4Gi}}
stopTimeoutSeconds: 3600
metrics:
  open: true
  podMonitor: {enabled: true, secret: metrics, labels: {release: prometheus}}
ingress: {enabled: true, host: brigade.example.com, tlsSecret: tls, className: nginx, annotations: {example.com/a: "on"}}
podSecurityContext: {runAsUser: 1000680000, runAsGroup: 100, fsGroup: 1000680001, supplementalGroups: [2000]}
extraArgs: ["--paths=/mnt/a,/mnt/b"]
env: [{name: AWS_REGION, value: eu-west-1}]
extraVolumes: [{name: archive, persistentVolumeClaim: {claimName: archive}}]
extraVolumeMounts: [{name: archive, mountPath: /mnt/a}]
serviceAccountName: brigade
podAnnotations: {example.com/b: "1"}
podLabels: {team: storage}
nodeSelector: {kubernetes.io/os: linux}
tolerations: [{key: storage, operator: Exists}]
affinity:
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      nodeSelectorTerms: [{matchExpressions: [{key: storage, operator: Exists}]}]
