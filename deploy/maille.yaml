# maille node configuration. Every setting is listed with its default. Environment
# variables (MAILLE_PORTS_SIGNAL for ports.signal) override this file, and flags
# (--ports-signal) override environment variables. Secrets have no flag. Unknown keys are
# rejected. Relative paths are resolved against the directory of this file.

# Node name. It must be unique in the cluster and match the name in the node's certificate.
# A single server defaults to its host name, which it then keeps. With an enrolment
# credential, it is the first part of the name, and defaults to the region. Other nodes
# require it.
# name: paris-1

# Cluster name, identical on all nodes of a mesh. Nodes of other clusters are rejected.
cluster: maille

# Region of this node. It defaults to the region in the node's certificate or enrolment
# credential, and to "default" on a single server.
# region: paris

# Directory for the node's state, such as the Raft log and pending webhooks. It must be on a
# local disk and survive restarts. If the default does not exist, a single server that does
# not run as root uses maille in $XDG_STATE_HOME or ~/.local/state.
data_dir: /var/lib/maille

# Directory that contains ca.crt, and either node.crt and node.key or the region's
# credential.pem; see maille cert. A single server keeps its own in data_dir instead.
certs_dir: /etc/maille/certs

# IP address to listen on. Empty means all addresses.
# bind: 192.0.2.10

# IP addresses that ports.signal listens on instead of bind, for example so that only a
# proxy on this machine can reach it.
# signal_bind: 127.0.0.1

# IP address or host name at which other nodes and clients reach this node. With a host
# name, the node waits until it resolves, and gives clients its addresses. Without
# advertise_stun it is required, except on a single server or with an enrolment credential,
# where it defaults to bind or the address of the default route. If that is private, a
# single server uses https.domain, provided that the name has a public address.
# advertise: 192.0.2.10

# Further IP addresses at which clients reach this node's media ports, such as an IPv6 or
# intranet address. Other nodes do not use them. If a single server chooses advertise itself
# and bind is empty, this defaults to an address of the other IP family.
# advertise_extra: 2001:db8::10

# STUN servers that the node asks for its public address when it starts, if advertise is
# empty. Use this behind a 1:1 NAT whose address is not known in advance.
# advertise_stun: stun.example.org:3478

# Base URL given to clients when a load balancer terminates TLS. Empty means wss:// with
# https.domain if that is set, and otherwise ws:// with the advertised address.
# public_url: wss://meet.example.org

# STUN and TURN servers given to clients. They are only needed if clients cannot reach the
# media ports. For a TURN server with a shared secret (coturn's static-auth-secret), set
# secret instead of username and credential. Each client then gets its own credential,
# which is valid for ttl_s seconds (4 hours by default).
# ice_servers:
#   - urls: ["turn:turn.example.org:3478?transport=udp", "turns:turn.example.org:443?transport=tcp"]
#     username: maille
#     credential: every-client-gets-this

# Ports to listen on, at the address in bind or signal_bind.
ports:
  # TCP port for clients and backends: signalling, the server API, WHIP, WHEP and the meeting
  # pages.
  signal: 7880
  # TCP port for clients: media over ICE-TCP, used when UDP is blocked. 0 disables it.
  ice_tcp: 7881
  # UDP port for clients: all media is multiplexed on this port.
  media_udp: 7882
  # UDP port for other nodes: the links that carry media and data.
  link: 7883
  # TCP port for other nodes: gRPC and Raft.
  cluster: 7884
  # TCP and UDP port for other nodes: gossip-based cluster membership.
  gossip: 7946

# Built-in HTTPS, for nodes without a proxy in front of them.
https:
  # Host name of this node, which other nodes can share. Setting it enables HTTPS. Without cert
  # and key, the node obtains and renews its certificate by ACME, and thereby accepts the CA's
  # terms of service.
  # domain: meet.example.org
  # TCP port for signalling, the server API and TURN, all over TLS.
  port: 443
  # PEM file with a certificate and its chain, to use instead of ACME. It is reloaded when it
  # changes.
  # cert: /etc/maille/https.crt
  # PEM file with the certificate's private key.
  # key: /etc/maille/https.key
  # Contact address for the ACME account. It is optional.
  # email: ops@example.org
  # Directory URL of the ACME server. Empty means Let's Encrypt. A private CA must be in the
  # system's trust store, or in the file that SSL_CERT_FILE names.
  # acme_url: https://acme.example.org/directory
  # TCP port on which plain HTTP requests are redirected to HTTPS. 0 disables it.
  redirect_port: 0
  # Days for which browsers then refuse plain HTTP and invalid certificates for this host name,
  # on every port (HSTS). 0 disables it.
  hsts_days: 0

# Built-in TURN server for clients behind strict firewalls. It only relays to this node and those that share its host name.
turn:
  # Port for TURN over UDP. 0 disables it.
  udp_port: 0
  # Port for TURN over TCP. 0 disables it.
  tcp_port: 0
  # Port for TURN over TLS. Use 443, which almost every firewall allows. 0 disables it. With
  # https.domain it is not needed, because https.port also serves TURN.
  tls_port: 0
  # Host name at which clients reach this node's TURN ports. It must match the certificate.
  # Empty means the advertised address, and https.domain for TLS.
  # domain: turn.example.org
  # PEM file with the TLS certificate and its chain, issued by a CA that browsers trust. It
  # is reloaded when it changes. With https.domain, empty means https.cert or ACME.
  # cert: /etc/maille/turn.crt
  # PEM file with the certificate's private key.
  # key: /etc/maille/turn.key
  # A load balancer terminates TLS on port 443 of turn.domain and forwards to turn.tls_port,
  # which then serves TURN without TLS.
  external_tls: false

# Listen address for health checks, metrics, the console and commands. It must be a
# loopback address.
admin: 127.0.0.1:6789

# Additional listen address that serves only /metrics, without authentication, for a
# Prometheus server on another machine.
# metrics: 10.0.0.5:6790

# API keys and the secrets that sign their access tokens, identical on all nodes. Each
# secret must be at least 32 bytes long; a node that binds to a private address only warns.
# keys:
#   APIq8mD2: a-secret-of-at-least-32-characters

# Also accept the development API key devkey with the secret "secret", so that keys can be
# omitted. Requires bind to be a loopback address; media then listens on all addresses.
dev: false

# Gossip addresses of some other nodes, which this node uses to discover the cluster. List
# nodes from several regions.
# seeds:
#   - 192.0.2.20:7946
#   - lyon-1.example.org:7946

# Gossip encryption keys, each 32 random bytes in base64. The first key encrypts and all
# keys decrypt, so that keys can be rotated while the cluster is running. A single server
# generates one.
# gossip_keys:
#   - the output of: head -c 32 /dev/urandom | base64

# Number of nodes that bootstrap a new cluster, at most 5, identical on each of them. With
# 0, a node of a mesh only joins an existing cluster. A single server does not need it.
bootstrap_expect: 0

# How to handle joins to new rooms while the cluster has no leader because a majority of the
# voters is down or unreachable. serve: the node opens the room, and rooms with the same
# name are merged when the nodes reconnect. refuse: clients are asked to retry.
without_quorum: serve

# Drain timeout in seconds: how long a stopping node may take to migrate its clients to
# other nodes. With 0, clients are disconnected and rejoin.
drain_s: 25

# Multiplies the quotas of the replicated store, by at most 10. Every node holds all entries
# in memory. Use the same value on all nodes.
store_quota_scale: 1

# Network capacity of this node in Mbit/s, in each direction. Above 85% of its bandwidth or
# CPU capacity, it is the last choice for new participants. 0 means the link speed of the
# network interface. Virtual machines often report none, in which case only CPU and memory
# count. A node that sends more than 95% of its bandwidth sheds video.
bandwidth_mbit: 0

# Client networks of each region. The longest prefix wins. For clients outside all
# listed networks, see region_learning.
# region_cidrs:
#   paris: [10.1.0.0/16, 2001:db8:1::/48]
#   lyon: [10.2.0.0/16]

# With join, nodes measure the RTT from each client network to the regions, and new
# participants get the nearest one. With move, a connected participant can also migrate if
# that saves at least 60 ms. With off, a client gets the region of the node that it connects
# to.
region_learning: move

# Restricts rooms to regions, by room name pattern (* matches any text). If several
# patterns match, all of them apply. An access token can restrict its room further. Must
# be identical on all nodes.
# room_regions:
#   "cabinet-*": [paris]
#   "*": [paris, lyon, marseille]

# Addresses or networks of the proxies and load balancers in front of this node. The audit
# log, region learning and the meeting service accept a forwarded client address only from
# them.
# trusted_proxies: 10.0.0.5, 10.8.0.0/24

# Ports on which trusted_proxies must send a PROXY protocol header (version 1 or 2), out of
# ports.signal, https.port, turn.tcp_port, turn.tls_port and ingress.rtmp_port. Other hosts
# connect without one. See docs/mesh.md.
# proxy_protocol: turn.tls_port, https.port

# Proxy for webhooks, sign-in, and speech and chat servers. It is not used for loopback addresses,
# or for the hosts in the NO_PROXY environment variable.
# outbound_proxy: http://proxy.example.org:3128

# Confines API keys to the rooms of one application, with its own webhooks and quotas. A
# key without a scope can use all rooms. Must be identical on all nodes.
# scopes:
#   - name: meet
#     keys: ["meet-*"]
#     rooms: ["*-*-*-*-*"]
#     webhook: {urls: ["https://meet.example.org/webhooks/"]}
#     max_rooms: 5000

# Name patterns of the API keys that are meant to have no scope. If there are scopes, any
# other key without a scope is an error, or a warning while this list is empty.
# unscoped_keys: operator-*

# Where API requests may make this node connect. Host names are checked after resolution.
destinations:
  # Addresses or networks to which API requests may send recordings, streams, webhooks and
  # calls. Empty means all addresses except the admin port and well-known cloud metadata
  # services.
  # allow: 0.0.0.0/0, ::/0, 10.4.0.9
  # Forbidden addresses or networks. If both lists match an address, the longer prefix wins.
  # deny: 127.0.0.0/8, ::1, 10.0.0.0/8

# Limits on the work that this node accepts.
capacity:
  # What a node does when it runs out of CPU or memory. refuse: it refuses new recordings,
  # then new rooms, then new participants, and, if it keeps shedding video, moves meetings to
  # other nodes. serve: it does neither, as load tests need.
  overload: refuse
  # Memory available to this node and its ffmpeg processes, in MiB. 0 means the limit of its
  # cgroup, or else the memory of the machine.
  memory_mb: 0
  # Maximum number of video encoders that run on this node at the same time. Recordings taken
  # over from another node can exceed it. 0 means 2 per core, and at least 8.
  encoders: 0
  # Maximum number of phone calls on this node. 0 means 250 per core, up to 2000.
  calls: 0

# Room settings. A room can have its own timeouts, max_participants and playout delays.
room:
  # Whether joining creates a room that does not exist. With false, only CreateRoom and tokens
  # with the roomCreate grant do, and other joins get a 404. A scope can override it. Must be
  # identical on all nodes.
  auto_create: true
  # MIME types that participants may publish in new rooms. Empty means all supported
  # codecs. Unsupported types, and format parameters after a ";", are ignored. Must be
  # identical on all nodes.
  # enabled_codecs: audio/opus, audio/red, video/vp8
  # Seconds after which a room is closed if no participant has joined it, but no sooner than
  # 30 s after its creation.
  empty_timeout_s: 300
  # Seconds after which a room is closed once its last participant has left. A recent join can
  # delay this by up to 30 s.
  departure_timeout_s: 20
  # Maximum number of standard and SIP participants in a room, not counting hidden ones. 0
  # means no limit.
  max_participants: 0
  # Number of microphones that each subscriber hears at a time, at most 32. The loudest are
  # selected continuously by audio level. Agents and recorder clients receive all of them. 0
  # forwards every microphone to every subscriber.
  loudest: 3
  # Minimum playout delay for video on clients, in milliseconds, at most 40950. A longer delay
  # makes playback smoother. If both limits are 0, it adapts to packet loss in libwebrtc
  # clients.
  min_playout_delay_ms: 0
  # Maximum playout delay for video on clients, in milliseconds, at most 40950. 0 means no
  # limit.
  max_playout_delay_ms: 0
  # Whether the server API may unmute a track, whoever muted it.
  remote_unmute: false
  # Unless it is 0, RemoveParticipant also revokes the tokens of an identity that the room does
  # not know, if they are over a minute old, and tokens without an issue time that expire within
  # this many seconds. Must be identical on all nodes.
  revocation_s: 0
  # Whether to set the participant attribute maille.node to the name of the participant's
  # node, for programs that read it. It is visible in apps that list
  # all attributes.
  node_attribute: false
  # Named room presets, selected by room_preset in CreateRoom or by roomPreset in the first
  # participant's token. A preset has the fields of a token's roomConfig, and values in the
  # request take precedence, but can only narrow its regions. Must be identical on all nodes.
  # room_configurations:
  #   webinar:
  #     max_participants: 500
  #     empty_timeout: 3600
  #     metadata: '{"kind": "webinar"}'
  #     agents: [{agent_name: subtitles}]
  #     egress: {room: {file_outputs: [{filepath: "{room_name}-{time}.mp4"}]}}
  #     tags: {maille.regions: "paris,lyon"} # the only regions that may serve the room

# Active speaker detection.
audio:
  # Quietest audio level that counts as speech, from 1 (loudest) to 127 in -dBov. It does not
  # affect which microphones are forwarded; see room.loudest. 0 means 35.
  active_level: 0
  # Percentage of an interval for which the audio must reach that level. 0 means 40.
  min_percentile: 0
  # Milliseconds between active speaker updates, from 50 to 10000. 0 means 400.
  update_interval: 0
  # Number of intervals over which the reported level is averaged, from 1 (no smoothing) to
  # 100. 0 means 2.
  smooth_intervals: 0

# Limits for applications.
limit:
  # Published and subscribed tracks on a node at which it refuses new participants. 0 means no
  # limit.
  num_tracks: 0
  # Media traffic of a node in bytes per second, in and out combined, at which it refuses new
  # participants. 0 means no limit.
  bytes_per_sec: 0
  # Video tracks that one participant receives at a time. Screen shares, then speakers, take
  # precedence. Firefox has a lower limit. 0 means 512, the maximum.
  subscription_limit_video: 0
  # Audio tracks that one participant receives at a time. Firefox has a lower limit. 0 means
  # 512, the maximum.
  subscription_limit_audio: 0
  # Bytes of metadata of a room, a participant or an agent dispatch. 0 means 524288, the
  # maximum.
  max_metadata_size: 0
  # Bytes of all attributes of a participant or an agent dispatch. 0 means 65536, the maximum.
  max_attributes_size: 0
  # Bytes of the attributes whose names start with "lk.", which agents set. Unless it is 0, they
  # do not count toward a lowered limit.max_attributes_size.
  max_lk_attributes_size: 0
  # Bytes in a room name. 0 means 256, the maximum.
  max_room_name_length: 0
  # Bytes in a participant's identity. 0 means 256, the maximum.
  max_participant_identity_length: 0
  # Bytes in a participant's name, at most 524288. 0 means 256, and leaves the name in a token unchecked.
  max_participant_name_length: 0
  # Bytes in the key of a data blob. With 0, only the limit of 1024 bytes on the encoded key
  # applies.
  max_data_blob_key_length: 0
  # Bytes of all data blobs of a participant, at most 4096000. 0 means 262144.
  max_data_blobs_size: 0
  # Bytes in the name of a data track's custom frame or schema encoding. With 0, only the
  # limit of 1024 bytes on the whole publish request applies.
  max_data_track_custom_encoding_length: 0
  # Data tracks that one participant publishes at a time. 0 means 32, the maximum.
  max_data_tracks_per_participant: 0

# Encoders that publish through the Ingress API. Transcoding requires ffmpeg on this node.
ingress:
  # TCP port for RTMP encoders. 0 disables it.
  rtmp_port: 0
  # UDP port for SRT encoders, which use the stream key of an RTMP ingress as their stream ID. 0 disables it.
  srt_port: 0
  # URL that CreateIngress returns for RTMP, such as that of a load balancer. Empty means the
  # address of a node with an RTMP or SRT port.
  # rtmp_base_url: rtmp://meet.example.org/live
  # URL that CreateIngress returns for WHIP. Empty means /w at the signalling URL of this node.
  # whip_base_url: https://meet.example.org/w

# LiveKit-compatible webhooks. These settings must be identical on all nodes.
webhook:
  # Comma-separated backend URLs that receive room events. Redirects are not followed.
  # urls: https://meet.example.org/api/v1.0/rooms/webhooks-livekit/
  # The API key from keys that signs webhooks. Empty means the first in alphabetical order.
  # api_key: APIq8mD2
  # Events to send. Empty means all events that LiveKit's server sends, which excludes
  # transcript_ready, minutes_ready and minutes_failed.
  # events: room_started, room_finished, participant_left, egress_updated, egress_ended

# Audit log of who did what, with a hash on each line; see maille audit verify.
audit:
  # Directory for the audit log, which records joins, leaves and changes made through the
  # server API. Empty means that no files are written.
  # dir: /var/log/maille/audit
  # How IP addresses are logged: masked or full. Masked addresses are truncated to /24 for
  # IPv4 and /48 for IPv6.
  addresses: masked
  # Where to send the audit log, with or without audit.dir: journal, syslog (/dev/log),
  # unix:///PATH, or a syslog collector at udp://HOST, tcp://HOST or tls://HOST. The default
  # port is 514, or 6514 for TLS.
  # forward: tls://logs.example.org
  # Syslog facility of forwarded lines: authpriv, auth, daemon, user, or local0 to local7.
  facility: authpriv
  # PEM file with the CAs that may sign the collector's certificate. Empty means the system's
  # CAs.
  # tls_ca: /etc/maille/logs-ca.crt
  # PEM file with a client certificate for the collector. It is reloaded when it changes.
  # tls_cert: /etc/maille/logs.crt
  # PEM file with the client certificate's private key.
  # tls_key: /etc/maille/logs.key

# Session history, stored in data_dir. It is personal data.
history:
  # Record each session's connection quality. With false, the node also deletes its stored
  # history, and neither logs nor exports session summaries.
  enabled: true
  # Days after which a session is deleted, at most 365.
  retention_days: 7
  # Disk space for this node's history in MiB, at least 64. The oldest sessions are deleted
  # first.
  max_size_mb: 4096

# Labels that divide usage and quality by organisation. Use the same settings on all nodes.
usage:
  # Attribute of the access token that selects a participant's label from usage.values.
  # attribute: organisation
  # Labels, each with the values of usage.attribute that select it besides its own name. *
  # matches any text, and the longest pattern wins.
  # values:
  #   justice: [justice.gouv.fr, "*.justice.gouv.fr"]
  # Labels, each with its client networks, for participants whose token selects no label. The
  # longest prefix wins. Behind a proxy, set trusted_proxies.
  # networks:
  #   culture: [192.0.2.0/24, 2001:db8:1::/48]
  # Rooms that the usage report and its metrics leave out. * matches any text.
  # ignore_rooms: ["connection-test-*"]

# Recordings. Composite recordings of several participants require ffmpeg on this node.
record:
  # Directory for recordings that are not uploaded to S3. Empty means the recordings
  # subdirectory of data_dir. A recording in progress needs twice its size in disk space.
  # dir: /var/lib/maille/recordings
  # Maximum duration of a recording in seconds. It restarts if a failover starts a new file. 0
  # means no limit.
  longest_s: 0

  # Default storage. Its bucket, prefix, endpoint and encryption must be identical on all nodes.
  s3:
    # Bucket for recordings whose request names no storage, or names this bucket without
    # credentials. Empty means that there is no default bucket.
    # bucket: meetings
    # Directory in the bucket. Requests cannot write outside it.
    # prefix: recordings
    # URL of an S3-compatible service. Empty means Amazon S3.
    # endpoint: https://s3.example.org
    # Region of the bucket. Empty means AWS_REGION or AWS_DEFAULT_REGION, and otherwise the
    # region that the service reports.
    # region: eu-west-3
    # Put the bucket's name in the path of URLs, even if it has a host name of its own.
    force_path_style: false
    # Access key ID. Empty means AWS_ACCESS_KEY_ID, with AWS_SECRET_ACCESS_KEY and
    # AWS_SESSION_TOKEN.
    # access_key: the-access-key-id
    # Secret of the access key.
    # secret: the-secret-access-key
    # Use temporary credentials of an IAM role instead of an access key: from a web identity
    # token, a container credentials endpoint or the instance metadata service.
    role: false
    # Server-side encryption of every object that the node writes to the bucket: sse-s3 or
    # sse-kms. A write fails unless the store confirms it. Empty leaves encryption to the
    # bucket's own settings.
    # encryption: sse-s3
    # ID, ARN or alias of the KMS key for sse-kms. Empty means the store's default key.
    # kms_key_id: alias/meetings

# Subtitles, transcripts and minutes from your own servers; see docs/subtitles.md.
transcribe:
  # Speech server: the http(s) base URL of an OpenAI-compatible API, or the ws(s) URL of
  # Kyutai's server or of vLLM's /v1/realtime. Not needed with the installed speech engine.
  # url: http://127.0.0.1:8080/v1
  # Speech servers by the region that they are in. A node prefers its own region's. A room
  # with a region limit only uses the servers of its regions, and never transcribe.url.
  # regions: {paris: "http://10.1.0.9:8080/v1"}
  # API key of the speech servers.
  # key: the-speech-api-key
  # Model name, for speech servers that require one.
  # model: openai/whisper-large-v3
  # Language of meetings that do not set one. Empty means that the speech server detects it.
  # language: fr
  # Words that a speech server should spell this way, up to 400 bytes in all. They are sent
  # as the prompt, with the participants' names.
  # vocabulary: [DINUM, ProConnect]
  # Directory of the engine from `maille speech install`, which runs if no speech server is
  # set. Empty means that command's default directory, or no engine for an embedded node.
  # engine_dir: /opt/maille-speech
  # Label the speakers of every microphone in transcripts. Without it, the speech engine only
  # does so for microphones that are marked as a room's. A speech server must support
  # diarized_json, and the node keeps 2.5 s of each voice in memory until the transcription ends.
  diarize: false
  # Send an http(s) speech server each utterance only once, after it has ended. This takes
  # far fewer requests, but subtitles of fluent speech are up to 15 s late.
  whole_utterances: false
  # Maximum number of concurrent requests from this node to a speech server.
  # 0 means 16, or 2 for the installed speech engine.
  concurrency: 0
  # Agent name whose dispatches start a transcription, instead of going to a worker, if a
  # speech server is set. The default is the one that La Suite Meet dispatches. Empty means
  # "multi-user-transcriber".
  # agent_name: subtitles

  # The language model that summarises transcripts.
  minutes:
    # Base URL of the OpenAI-compatible chat API that writes minutes. Not needed with the
    # installed minutes model.
    # url: http://127.0.0.1:8081/v1
    # Chat servers by region, with the same rules as transcribe.regions.
    # regions: {paris: "http://10.1.0.9:8081/v1"}
    # API key of the chat servers.
    # key: the-chat-api-key
    # Model name, for chat servers that require one.
    # model: mistral-small
    # Context size of a chat server, at least 2048. Longer transcripts are summarised in parts.
    # 0 means 4096.
    context_tokens: 0
    # For a chat server with a model of a few billion parameters: find decisions and tasks by
    # their French or English wording, as for the installed model, and only ask what they are about.
    guided: false
    # Directory of the model from `maille minutes install`, which runs if no chat server is
    # set. Empty means that command's default directory, or no model for an embedded node.
    # model_dir: /opt/maille-minutes

# Built-in meeting service. Use the same settings on all nodes.
meetings:
  # Offer the meeting service at /m/. Setting oidc.issuer also enables it.
  enabled: false
  # Address at which users reach the service, for links and the redirect URI of sign-in.
  # Empty means the signalling URL of this node.
  # url: https://meet.example.org
  # Phone number of an inbound SIP trunk, in international format. Callers to this number join
  # a meeting with its PIN, unless it requires sign-in. Empty disables dial-in.
  # dial_in_number: "+33 1 99 00 12 34"
  # Number of meetings that one user can own, at most 200.
  per_user: 50
  # Days without use after which a meeting and its links are deleted, with up to a day of
  # grace.
  expiry_days: 400
  # Days after which a meeting's recordings, transcripts and minutes are deleted.
  recording_retention_days: 30
  # RTMP servers to which hosts may stream their meeting, each as its URL without a stream key.
  # Empty disables streaming by hosts.
  # stream_servers: rtmps://live.example.org/app
  # Size limit of a file in the chat, in MB (1,000,000 bytes), at most 100. 0 disables files.
  # Nodes keep them encrypted in data_dir until the meeting ends. maille dev allows 25.
  chat_file_mb: 0

  # Sign-in by OpenID Connect.
  oidc:
    # URL of the provider. Empty disables sign-in.
    # issuer: https://id.example.org
    # Client ID that is registered with the provider.
    # client_id: maille
    # Secret of that client.
    # client_secret: the-secret-of-this-client
    # Name of the provider on the sign-in button.
    # name: ProConnect
    # standard, or proconnect for the scopes and parameters that ProConnect requires.
    profile: standard
    # Scopes to request. Empty means those of the profile.
    # scopes: [openid, profile, email, groups]
    # Authentication levels to request. The ID token must have one of them.
    # acr: [eidas2, eidas3]
    # Omit PKCE, for a provider that rejects its parameters.
    disable_pkce: false
    # Seconds for which a user stays signed in. Unless it is set, the profile proconnect uses 14400.
    session_s: 43200
    # Users with a verified email address in one of these domains can create meetings. "*"
    # allows every signed-in user.
    # creator_domains: [example.org]
    # Users with one of these claims, written as claim=value, can also create meetings.
    # creator_claims: [groups=staff]
    # Count every address as verified. Set it only if users can neither register themselves nor
    # change their address at the provider.
    trust_email: false
    # Only users in these domains, or with one of allowed_claims, can sign in. If both are empty,
    # every user of the provider can.
    # allowed_domains: [example.org, partner.example]
    # See allowed_domains.
    # allowed_claims: [groups=staff]
    # Users in these domains, or with one of member_claims, are colleagues. Others are shown as
    # external. If both are empty, the colleagues are those who can create meetings.
    # member_domains: [example.org]
    # See member_domains.
    # member_claims: [groups=staff]

  # Name, look and links of the service.
  brand:
    # Name of the service, in the header and the browser's tab.
    # name: Town Meet
    # SVG, PNG, JPEG or WebP file for the header and the tab. Every node needs a copy.
    # logo: /etc/maille/logo.svg
    # Colour of buttons and links, in quotes. It is darkened or lightened until text is readable.
    # color: "#006a4e"
    # Up to 12 JPEG, PNG or WebP files of at most 5 MB, offered as virtual backgrounds under
    # their file names. Every node needs a copy.
    # backgrounds: [/etc/maille/Library.jpg]
    # Link to your help desk.
    # help_url: mailto:help@example.org
    # Link to your legal notice.
    # legal_url: https://example.org/legal
    # Link to your privacy notice.
    # privacy_url: https://example.org/privacy
    # Link to your own accessibility statement, which replaces the built-in one.
    # accessibility_url: https://example.org/accessibility

  # The accessibility status and statement.
  accessibility:
    # Compliance that the pages state: none, partial or full. The RGAA requires none until an
    # audit has found otherwise.
    status: none
    # Name of the body that publishes the statement.
    # organisation: Example Town
    # Where users report a barrier. Empty means brand.help_url.
    # contact_url: mailto:accessibility@example.org
    # Date of the statement.
    # date: 2027-03-01
    # Text about the audit: its author, result, pages, browsers and tools. It can have several
    # lines.
    # audit: An audit by Example Ltd found 82% of the criteria met.
    # Content that is not accessible, with any exemption and alternative.
    # barriers: [Recordings have no audio description.]
    # Link to your multi-year accessibility plan and its yearly action plan.
    # plan_url: https://example.org/accessibility-plan

  # The file /.well-known/security.txt (RFC 9116).
  security_txt:
    # Where to report a vulnerability, as mailto:, tel: or https:// URLs. Empty means that
    # /.well-known/security.txt is not served.
    # contacts: ["mailto:security@example.org"]
    # Date from which the file is stale, preferably within a year. It is required. maille status
    # warns 30 days before.
    # expires: 2028-01-01
    # Languages in which you accept reports.
    # languages: [fr, en]
    # Link to your disclosure policy.
    # policy_url: https://example.org/disclosure
    # Link to the key with which to encrypt a report.
    # encryption_url: https://example.org/key.asc

# SIP dial-in. Callers join a meeting with the PIN of its dispatch rule.
sip:
  # UDP and TCP port for SIP from carriers and PBXs. 0 disables it.
  port: 0
  # Port for SIP over TLS. 0 disables it.
  tls_port: 0
  # PEM file with the TLS certificate and its chain. It is reloaded when it changes.
  # cert: /etc/maille/sip.crt
  # PEM file with the certificate's private key.
  # key: /etc/maille/sip.key
  # UDP port range for the RTP audio of phone calls. Each call uses one even port.
  media_ports: 10000-19999
  # Inbound trunks that may call. Other addresses get no response, except over TCP or TLS
  # with a password-only trunk. The server API can add more (CreateSIPInboundTrunk).
  # trunks:
  #   - name: operator
  #     addresses: [198.51.100.0/28]  # source addresses of its calls
  #     numbers: ["+33123456789"]      # numbers that it may call; empty means all
  #   - name: asterisk
  #     username: maille              # in addition to addresses, or alone over TCP or TLS
  #     password: a-long-password
  #   - name: line
  #     register:                     # one node of the cluster sends REGISTER
  #       registrar: sip.example.org  # host or host:port
  #       username: "0123456789"
  #       password: the-line-password
  #       auth_username: customer-42  # if it differs from username
  #       proxy: edge.example.org     # outbound proxy, if the provider has one
  #       transport: udp              # or tcp or tls
  #       expires_s: 300              # the registrar may grant another expiry
  # Language of the voice prompts: en or fr.
  language: en
  # Directory with custom voice prompts: code.wav, early.wav and so on; see docs/phones.md.
  # sentences: /etc/maille/sentences
  # Seconds for which a caller who dials in early is held until a dispatch rule has its PIN.
  # With 0, an unknown PIN is rejected as incorrect.
  wait_s: 900
  # Seconds without audio packets after which a call ends, unless it is on hold. With 0, a
  # silent call continues while its trunk responds. The first packet is allowed at least 30 s.
  # A trunk, dispatch rule or request can override it.
  media_timeout_s: 0

  # A backend that creates the dispatch rule when a caller enters an unknown PIN; see docs/phones.md.
  pin_hook:
    # URL to which a node posts an unknown PIN. The hook is off if this is empty.
    # url: https://meet.example.org/api/v1.0/roomkit/join/
    # Bearer token of those requests.
    # token: the-server-to-server-token
    # Number of digits in the backend's longest PIN. 0 means 10.
    pin_length: 0
    # Names or IDs of the trunks whose callers use the hook. Empty means all.
    # trunks: [meeting-rooms]

# A gradual switch from LiveKit. See docs/cutover.md.
cutover:
  # Address of a LiveKit deployment that has the same API keys. The node passes all rooms to
  # it, except those that `maille cutover set` selects. It must not lead back to the nodes.
  # url: http://livekit.internal:7880
  # Host and port of that deployment's SIP service. The node forwards the callers who enter
  # the PIN of one of LiveKit's rooms to it. Without it, such a PIN is unknown.
  # sip: livekit-sip.internal:5060

# Minimum log level: debug, info, warn or error.
log_level: info
