# Install one release per region. Node names are prefixed with the release name:  helm install paris deploy/helm/maille
# See docs/mesh.md for the commands that create the two secrets. Helm refuses unknown keys, also under config.

# The image built from deploy/Dockerfile.
image: registry.example.org/maille:latest
imagePullSecrets: []  # for example [{name: registry}]

# Each node needs its own machine, because all nodes use the same host ports. A cluster needs three nodes in total.
replicas: 3

# Replaces replicas, and requires credentialSecret.
autoscaling:
  enabled: false
  minReplicas: 3
  maxReplicas: 10
  # Target for the average of maille_utilisation_ratio. It requires podMonitor and prometheus-adapter.
  utilisation: 500m
  # Where to create the ConfigMap RELEASE-adapter, with the adapter's rule. The default is the release's namespace.
  adapterNamespace: ""
  # Metrics to use instead, in the format of a HorizontalPodAutoscaler.
  metrics: []
  # Each node that is scaled in moves its participants, so wait out the gaps between meetings.
  behavior:
    scaleDown: {stabilizationWindowSeconds: 900}

# Gossip addresses of nodes in other regions. The nodes of this release discover each other automatically.
seeds: []

# The address at which clients and other nodes reach a node. $(HOST_IP) is the machine's address in Kubernetes.
# If clients need a different address, use a DNS name, such as $(HOST_NAME).nodes.example.org.
advertise: $(HOST_IP)

# Secret with the files from `maille cert credential`. Any number of pods enrol with it, in the credential's region.
credentialSecret: ""

# Used only without credentialSecret: a secret with ca.crt, and POD.crt and POD.key for each pod, which reads
# them when it starts. Once all nodes are upgraded, you can switch to a credential. The nodes then restart one at a time,
# under new names.
#   for n in paris-0 paris-1 paris-2; do maille cert node --ca ca --name $n --region paris --dir $n; done
#   kubectl create secret generic maille-certs --from-file=ca.crt=ca/ca.crt $(for n in paris-0 paris-1 paris-2; do
#       echo --from-file=$n.crt=$n/node.crt --from-file=$n.key=$n/node.key; done)
certsSecret: maille-certs

# Required with config.turn.tls_port: the host name at which clients reach each node's TURN server, such as
# $(HOST_NAME).nodes.example.org, and a secret of type kubernetes.io/tls with a certificate for these names.
# Both are optional with config.https.domain, and config.turn.external_tls needs no secret.
#   kubectl create secret tls maille-turn --cert=fullchain.pem --key=privkey.pem    # *.nodes.example.org
#   helm upgrade paris deploy/helm/maille --reset-then-reuse-values \
#       --set config.turn.tls_port=443 --set 'turnDomain=$(HOST_NAME).nodes.example.org'
turnDomain: ""
turnSecret: maille-turn

# Secret with keys and gossip_keys, as in the configuration file but on one line.
settingsSecret: maille-settings

# The configuration file; `maille config sample` prints all settings. It is stored in a secret.
config:
  cluster: maille
  # The default is the region in the credential or the certificates. With certsSecret, it is paris for the release that
  # starts a mesh, and for a release that already runs with that default.
  region: ""
  # 0 in every region but the first.
  bootstrap_expect: 3
  # Seconds that a stopping node may take to migrate its clients to other nodes.
  drain_s: 120
  admin: 127.0.0.1:6789
  ports:
    signal: 7880
    ice_tcp: 7881
    media_udp: 7882
    link: 7883
    cluster: 7884
    # gossip defaults to 7946, which MetalLB's speakers also use. It can only be changed for a new region.
  # Almost every firewall allows port 443. 0 disables the TURN server.
  turn: {tls_port: 0}

# Storage for the Raft log and for recordings that are not uploaded to S3. Use a storage class backed by local disks.
storage:
  className: ""
  size: 20Gi
  # Delete removes the volume of a node that is scaled in, with its local recordings. The default keeps it.
  whenScaled: ""

# The speech engine for subtitles. An init container installs it on each pod's volume, which takes minutes at the first
# start and when a new image changes the engine. If that fails, the node still starts, and `kubectl logs POD -c speech`
# shows why. Add the engine's memory to resources; see docs/subtitles.md.
speech:
  enabled: false
  # On a closed network: where extraVolumeMounts has the result of `maille speech download DIRECTORY`.
  from: ""

# The model for minutes, which the init container "minutes" installs in the same way. It only runs on amd64. See
# docs/minutes.md for the size of the volume, and the memory and CPU limits.
minutes:
  enabled: false
  # On a closed network: where extraVolumeMounts has the result of `maille minutes download DIRECTORY`.
  from: ""

resources:
  requests: {cpu: "2", memory: 1Gi}

zones:
  # preferred spreads the pods evenly over the zones that have a free machine, and also works with one zone or without
  # the label. required leaves a pod pending rather than put it in a fuller zone. none turns spreading off.
  spread: preferred
  label: topology.kubernetes.io/zone

nodeSelector: {}
tolerations: []
affinity: {}
priorityClassName: ""
podAnnotations: {}

# Added to the container and the pod, in the format of Kubernetes. MAILLE_* variables override config, for example:
#   extraEnv: [{name: MAILLE_RECORD_S3_SECRET, valueFrom: {secretKeyRef: {name: s3, key: secret}}}]
extraEnv: []
extraEnvFrom: []
extraVolumes: []
extraVolumeMounts: []

# Nodes do not call the Kubernetes API. The name of a created account defaults to that of the release.
serviceAccount:
  create: false
  name: ""
  annotations: {}

# Signalling, and the HTTPS, RTMP and SRT ports that config enables. Media and SIP go directly to the machines.
service:
  type: ""  # ClusterIP by default
  httpsOnly: false  # leaves out the signalling port, which has no TLS; requires config.https.domain
  annotations: {}

# Signalling and the server API. Also set config.public_url and config.trusted_proxies.
ingress:
  enabled: false
  className: ""
  host: ""
  tlsSecret: ""
  annotations: {}

# For the Prometheus operator. Nodes serve /metrics on this port of their machine's address, without authentication.
podMonitor:
  enabled: false
  port: 6790
  labels: {}

# The rules of deploy/alerts.yaml, for the Prometheus operator. They cover all regions, so enable them in only one of the
# releases that a Prometheus server scrapes.
prometheusRule:
  enabled: false
  labels: {}  # the default is podMonitor.labels
