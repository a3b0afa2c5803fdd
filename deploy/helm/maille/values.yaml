# Install one release per region. Node names are prefixed with the release name:  helm install paris deploy/helm/maille
# See docs/mesh.md for the commands that create the two secrets.

# The image built from deploy/Dockerfile.
image: registry.example.org/maille:latest

# Each node needs its own machine, because all nodes use the same host ports. A cluster needs three nodes in total.
replicas: 3

# Gossip addresses of nodes in other regions. The nodes of this release discover each other automatically.
seeds: []

# The address at which clients and other nodes reach a node. $(HOST_IP) is the machine's address in Kubernetes.
# If clients need a different address, use a DNS name, such as $(HOST_NAME).nodes.example.org.
advertise: $(HOST_IP)

# Secret with ca.crt, and NODE.crt and NODE.key for each node.
certsSecret: maille-certs

# Required with config.turn.tls_port: the host name at which clients reach each node's TURN server, such as
# $(HOST_NAME).nodes.example.org, and a secret of type kubernetes.io/tls with a certificate for these names.
turnDomain: ""
turnSecret: maille-turn

# Secret with keys and gossip_keys, as in the configuration file but on one line.
settingsSecret: maille-settings

# The configuration file; `maille config sample` prints all settings.
config:
  cluster: maille
  region: paris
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

resources:
  requests: {cpu: "2", memory: 1Gi}

nodeSelector: {}
tolerations: []
