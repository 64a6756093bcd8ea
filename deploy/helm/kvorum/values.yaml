# SPDX-License-Identifier: Apache-2.0

# The pods of each shard: 1, 3 or 5. You can change it at any time, except back to 1.
replicas: 3

# 1 to 32; above 1 it needs 3 or 5 replicas. A Job moves the slots when you change it. Unset: a new
# release has one shard, and an existing one keeps the shards that it has.
# shards: 1

image:
  repository: kvorum
  # Empty: the chart's appVersion.
  tag: ""
  pullPolicy: IfNotPresent
imagePullSecrets: []

# maxmemory is a third of the memory limit, unless `config` sets it.
resources:
  requests: {cpu: 500m, memory: 3Gi}
  limits: {memory: 3Gi}

# Kubernetes does not let you change these after the installation.
storage:
  # At least five times maxmemory plus 1Gi. With less, snapshots are more frequent.
  size: 10Gi
  # Empty: the default storage class.
  className: ""

# A Secret with the keys `password` and `cluster-secret`. Empty: the chart generates one. Tools that
# run `helm template`, such as Argo CD, would generate another one each time, so they need this.
existingSecret: ""

tls:
  # A Secret with tls.crt, tls.key and a CA certificate. With it, clients must use TLS.
  existingSecret: ""
  # The CA certificate's key in that Secret. Empty: it has none, as after `kubectl create secret tls`.
  # authClients and backups need one. For a self-signed certificate, use tls.crt.
  caKey: ca.crt
  # Whether clients need a certificate.
  authClients: false

# admin, write or all: each pod writes an audit log of this level to standard error. Empty: off.
auditLevel: ""

# Directives, as in a configuration file. A change restarts the pods one by one.
config: ""
#  proxy-role standalone
#  maxmemory-policy allkeys-lru
#  rename-command FLUSHALL ""

# Restart pods in an upgrade even if others are down, so that the cluster loses its quorum meanwhile.
allowUnsafeRollout: false

clusterDomain: cluster.local

service:
  type: ClusterIP
  annotations: {}

# Two pods of one shard never share a machine. Turn this off only for a test on one machine.
podAntiAffinity: true
nodeAffinity: {}
nodeSelector: {}
tolerations: []
priorityClassName: ""
podLabels: {}
podAnnotations: {}

# These two need the Prometheus Operator. Its selectors may require labels.
podMonitor:
  enabled: false
  labels: {}
  interval: 15s
prometheusRule:
  enabled: false
  labels: {}

# A ConfigMap for Grafana's dashboard sidecar.
dashboard:
  enabled: false
  labels: {grafana_dashboard: "1"}

networkPolicy:
  enabled: false
  # The NetworkPolicy peers that may reach the client ports, and the metrics port.
  clients:
    - podSelector: {}
  monitoring:
    - namespaceSelector: {}

backup:
  enabled: false
  schedule: "17 3 * * *"
  # The PersistentVolumeClaim for the files.
  existingClaim: ""
  # So many of the newest backups are kept.
  keep: 7
  # The ACL user, with the permissions `+raft|backup +raft|nodes %R~*`. Empty: the default user.
  # With several shards it also needs `+raft|shards`, and with restic then `+raft|info +info`.
  user: ""
  # A Secret with that user's `password`. Empty: the Secret of the nodes.
  existingSecret: ""
  restic:
    # A Secret with restic's environment variables: RESTIC_REPOSITORY, RESTIC_PASSWORD and those of the
    # storage, such as AWS_ACCESS_KEY_ID. Empty: the backups stay in the claim.
    existingSecret: ""
    # The image must contain restic and sh.
    image: restic/restic:0.18.0
  # To verify the backup, the job needs memory for the largest value.
  resources:
    requests: {cpu: 100m, memory: 256Mi}
