package config

import (
	"slices"
	"strings"
)

// sampleSecret is the placeholder API secret in the sample file.
const sampleSecret = "a-secret-of-at-least-32-characters"

// Field describes one setting.
type Field struct {
	// Key is the path in the YAML file, such as ports.signal.
	Key string
	// Doc describes the setting, wrapped into lines. It is used in the sample file, in docs/config.md and as
	// the flag's help text. If the node replaces the zero value with a fixed one, Doc ends with a sentence such as
	// "0 means 35.", and docs/config.md shows that value as the default.
	Doc string
	// Example is an example value in YAML, shown in errors and in the sample file.
	Example string
	// Secret marks a setting that has no flag, because every user on a host can read process arguments. Its value never
	// appears in errors.
	Secret bool

	ptr func(*Config) any
}

// Env returns the name of the environment variable that sets the field.
func (f Field) Env() string {
	return "MAILLE_" + strings.ToUpper(strings.ReplaceAll(f.Key, ".", "_"))
}

// Flag returns the name of the flag that sets the field, without leading dashes, and "" for
// secrets.
func (f Field) Flag() string {
	if f.Secret {
		return ""
	}
	return strings.NewReplacer(".", "-", "_", "-").Replace(f.Key)
}

// IsList reports whether the field's flag and variable take comma-separated values.
func (f Field) IsList() bool {
	switch f.ptr(new(Config)).(type) {
	case *[]string, listSetter:
		return true
	}
	return false
}

// Fields lists every setting in the order of the sample file.
func Fields() []Field { return fields }

var fields = slices.Concat(
	nodeFields, httpsFields, meshFields, roomFields, audioFields, limitFields, ingressFields, featureFields,
	auditFields, historyFields, usageFields, recordFields, transcribeFields, meetingsFields, signInFields, brandFields,
	accessibilityFields, securityTxtFields, sipFields, sipPINHookFields, cutoverFields, logFields,
)

// Retired lists the settings without effect that files, variables and flags may still contain. Their values are discarded.
func Retired() []Field { return retired }

var retired = []Field{ // the sample of v1.4.0 has them
	{Key: "links.media", Example: "auto", ptr: func(*Config) any { return new(string) }},
	{Key: "rollback_window_s", Example: "3600", ptr: func(*Config) any { return new(uint32) }},
}

// accepted lists the settings that can be read.
var accepted = slices.Concat(fields, retired)

var nodeFields = []Field{
	{
		Key: "name", Example: "paris-1", ptr: func(c *Config) any { return &c.Name },
		Doc: "Node name. It must be unique in the cluster and match the name in the node's certificate.\nA single server defaults to its host name, which it then keeps. With an enrolment\ncredential, it is the first part of the name, and defaults to the region. Other nodes\nrequire it.",
	},
	{
		Key: "cluster", Example: "maille", ptr: func(c *Config) any { return &c.Cluster },
		Doc: "Cluster name, identical on all nodes of a mesh. Nodes of other clusters are rejected.",
	},
	{
		Key: "region", Example: "paris", ptr: func(c *Config) any { return &c.Region },
		Doc: "Region of this node. It defaults to the region in the node's certificate or enrolment\ncredential, and to \"default\" on a single server.",
	},
	{
		Key: "data_dir", Example: "/var/lib/maille", ptr: func(c *Config) any { return &c.DataDir },
		Doc: "Directory for the node's state, such as the Raft log and pending webhooks. It must be on a\nlocal disk and survive restarts. If the default does not exist, a single server that does\nnot run as root uses maille in $XDG_STATE_HOME or ~/.local/state.",
	},
	{
		Key: "certs_dir", Example: "/etc/maille/certs", ptr: func(c *Config) any { return &c.CertsDir },
		Doc: "Directory that contains ca.crt, and either node.crt and node.key or the region's\ncredential.pem; see maille cert. A single server keeps its own in data_dir instead.",
	},
	{
		Key: "bind", Example: "192.0.2.10", ptr: func(c *Config) any { return &c.Bind },
		Doc: "IP address to listen on. Empty means all addresses.",
	},
	{
		Key: "signal_bind", Example: "127.0.0.1", ptr: func(c *Config) any { return &c.SignalBind },
		Doc: "IP addresses that ports.signal listens on instead of bind, for example so that only a\nproxy on this machine can reach it.",
	},
	{
		Key: "advertise", Example: "192.0.2.10", ptr: func(c *Config) any { return &c.Advertise },
		Doc: "IP address or host name at which other nodes and clients reach this node. With a host\nname, the node waits until it resolves, and gives clients its addresses. Without\nadvertise_stun it is required, except on a single server or with an enrolment credential,\nwhere it defaults to bind or the address of the default route. If that is private, a\nsingle server uses https.domain, provided that the name has a public address.",
	},
	{
		Key: "advertise_extra", Example: "2001:db8::10", ptr: func(c *Config) any { return &c.AdvertiseExtra },
		Doc: "Further IP addresses at which clients reach this node's media ports, such as an IPv6 or\nintranet address. Other nodes do not use them. If a single server chooses advertise itself\nand bind is empty, this defaults to an address of the other IP family.",
	},
	{
		Key: "advertise_stun", Example: "stun.example.org:3478", ptr: func(c *Config) any { return &c.AdvertiseSTUN },
		Doc: "STUN servers that the node asks for its public address when it starts, if advertise is\nempty. Use this behind a 1:1 NAT whose address is not known in advance.",
	},
	{
		Key: "public_url", Example: "wss://meet.example.org", ptr: func(c *Config) any { return &c.PublicURL },
		Doc: "Base URL given to clients when a load balancer terminates TLS. Empty means wss:// with\nhttps.domain if that is set, and otherwise ws:// with the advertised address.",
	},
	{
		Key: "ice_servers", Secret: true, ptr: func(c *Config) any { return &c.ICEServers },
		Example: "ice_servers:\n  - urls: [\"turn:turn.example.org:3478?transport=udp\", \"turns:turn.example.org:443?transport=tcp\"]\n    username: maille\n    credential: every-client-gets-this",
		Doc:     "STUN and TURN servers given to clients. They are only needed if clients cannot reach the\nmedia ports. For a TURN server with a shared secret (coturn's static-auth-secret), set\nsecret instead of username and credential. Each client then gets its own credential,\nwhich is valid for ttl_s seconds (4 hours by default).",
	},
	{
		Key: "ports.signal", Example: "7880", ptr: func(c *Config) any { return &c.Ports.Signal },
		Doc: "TCP port for clients and backends: signalling, the server API, WHIP, WHEP and the meeting\npages.",
	},
	{
		Key: "ports.ice_tcp", Example: "7881", ptr: func(c *Config) any { return &c.Ports.MediaTCP },
		Doc: "TCP port for clients: media over ICE-TCP, used when UDP is blocked. 0 disables it.",
	},
	{
		Key: "ports.media_udp", Example: "7882", ptr: func(c *Config) any { return &c.Ports.MediaUDP },
		Doc: "UDP port for clients: all media is multiplexed on this port.",
	},
	{
		Key: "ports.link", Example: "7883", ptr: func(c *Config) any { return &c.Ports.Link },
		Doc: "UDP port for other nodes: the links that carry media and data.",
	},
	{
		Key: "ports.cluster", Example: "7884", ptr: func(c *Config) any { return &c.Ports.Cluster },
		Doc: "TCP port for other nodes: gRPC and Raft.",
	},
	{
		Key: "ports.gossip", Example: "7946", ptr: func(c *Config) any { return &c.Ports.Gossip },
		Doc: "TCP and UDP port for other nodes: gossip-based cluster membership.",
	},
}

var meshFields = []Field{
	{
		Key: "turn.udp_port", Example: "3478", ptr: func(c *Config) any { return &c.TURN.UDP },
		Doc: "Port for TURN over UDP. 0 disables it.",
	},
	{
		Key: "turn.tcp_port", Example: "3478", ptr: func(c *Config) any { return &c.TURN.TCP },
		Doc: "Port for TURN over TCP. 0 disables it.",
	},
	{
		Key: "turn.tls_port", Example: "5349", ptr: func(c *Config) any { return &c.TURN.TLS },
		Doc: "Port for TURN over TLS. Use 443, which almost every firewall allows. 0 disables it. With\nhttps.domain it is not needed, because https.port also serves TURN.",
	},
	{
		Key: "turn.domain", Example: "turn.example.org", ptr: func(c *Config) any { return &c.TURN.Domain },
		Doc: "Host name at which clients reach this node's TURN ports. It must match the certificate.\nEmpty means the advertised address, and https.domain for TLS.",
	},
	{
		Key: "turn.cert", Example: "/etc/maille/turn.crt", ptr: func(c *Config) any { return &c.TURN.Cert },
		Doc: "PEM file with the TLS certificate and its chain, issued by a CA that browsers trust. It\nis reloaded when it changes. With https.domain, empty means https.cert or ACME.",
	},
	{
		Key: "turn.key", Example: "/etc/maille/turn.key", ptr: func(c *Config) any { return &c.TURN.Key },
		Doc: "PEM file with the certificate's private key.",
	},
	{
		Key: "turn.external_tls", Example: "true", ptr: func(c *Config) any { return &c.TURN.ExternalTLS },
		Doc: "A load balancer terminates TLS on port 443 of turn.domain and forwards to turn.tls_port,\nwhich then serves TURN without TLS.",
	},
	{
		Key: "admin", Example: "127.0.0.1:6789", ptr: func(c *Config) any { return &c.Admin },
		Doc: "Listen address for health checks, metrics, the console and commands. It must be a\nloopback address.",
	},
	{
		Key: "metrics", Example: "10.0.0.5:6790", ptr: func(c *Config) any { return &c.Metrics },
		Doc: "Additional listen address that serves only /metrics, without authentication, for a\nPrometheus server on another machine.",
	},
	{
		Key: "keys", Secret: true, Example: "keys:\n  APIq8mD2: " + sampleSecret, ptr: func(c *Config) any { return &c.Keys },
		Doc: "API keys and the secrets that sign their access tokens, identical on all nodes. Each\nsecret must be at least 32 bytes long; a node that binds to a private address only warns.",
	},
	{
		Key: "dev", Example: "true", ptr: func(c *Config) any { return &c.Dev },
		Doc: "Also accept the development API key devkey with the secret \"secret\", so that keys can be\nomitted. Requires bind to be a loopback address; media then listens on all addresses.",
	},
	{
		Key: "seeds", Example: "seeds:\n  - 192.0.2.20:7946\n  - lyon-1.example.org:7946", ptr: func(c *Config) any { return &c.Seeds },
		Doc: "Gossip addresses of some other nodes, which this node uses to discover the cluster. List\nnodes from several regions.",
	},
	{
		Key: "gossip_keys", Secret: true, Example: "gossip_keys:\n  - the output of: head -c 32 /dev/urandom | base64", ptr: func(c *Config) any { return &c.GossipKeys },
		Doc: "Gossip encryption keys, each 32 random bytes in base64. The first key encrypts and all\nkeys decrypt, so that keys can be rotated while the cluster is running. A single server\ngenerates one.",
	},
	{
		Key: "bootstrap_expect", Example: "3", ptr: func(c *Config) any { return &c.BootstrapExpect },
		Doc: "Number of nodes that bootstrap a new cluster, at most 5, identical on each of them. With\n0, a node of a mesh only joins an existing cluster. A single server does not need it.",
	},
	{
		Key: "without_quorum", Example: "serve", ptr: func(c *Config) any { return &c.WithoutQuorum },
		Doc: "How to handle joins to new rooms while the cluster has no leader because a majority of the\nvoters is down or unreachable. serve: the node opens the room, and rooms with the same\nname are merged when the nodes reconnect. refuse: clients are asked to retry.",
	},
	{
		Key: "drain_s", Example: "25", ptr: func(c *Config) any { return &c.DrainS },
		Doc: "Drain timeout in seconds: how long a stopping node may take to migrate its clients to\nother nodes. With 0, clients are disconnected and rejoin.",
	},
	{
		Key: "store_quota_scale", Example: "1", ptr: func(c *Config) any { return &c.StoreQuotaScale },
		Doc: "Multiplies the quotas of the replicated store, by at most 10. Every node holds all entries\nin memory. Use the same value on all nodes.",
	},
	{
		Key: "bandwidth_mbit", Example: "1000", ptr: func(c *Config) any { return &c.BandwidthMbit },
		Doc: "Network capacity of this node in Mbit/s, in each direction. Above 85% of its bandwidth or\nCPU capacity, it is the last choice for new participants. 0 means the link speed of the\nnetwork interface. Virtual machines often report none, in which case only CPU and memory\ncount. A node that sends more than 95% of its bandwidth sheds video.",
	},
	{
		Key: "region_cidrs", Example: "region_cidrs:\n  paris: [10.1.0.0/16, 2001:db8:1::/48]\n  lyon: [10.2.0.0/16]", ptr: func(c *Config) any { return &c.RegionCIDRs },
		Doc: "Client networks of each region. The longest prefix wins. For clients outside all\nlisted networks, see region_learning.",
	},
	{
		Key: "region_learning", Example: "move", ptr: func(c *Config) any { return &c.RegionLearning },
		Doc: "With join, nodes measure the RTT from each client network to the regions, and new\nparticipants get the nearest one. With move, a connected participant can also migrate if\nthat saves at least 60 ms. With off, a client gets the region of the node that it connects\nto.",
	},
	{
		Key: "room_regions", Example: "room_regions:\n  \"cabinet-*\": [paris]\n  \"*\": [paris, lyon, marseille]", ptr: func(c *Config) any { return &c.RoomRegions },
		Doc: "Restricts rooms to regions, by room name pattern (* matches any text). If several\npatterns match, all of them apply. An access token can restrict its room further. Must\nbe identical on all nodes.",
	},
	{
		Key: "trusted_proxies", Example: "10.0.0.5, 10.8.0.0/24", ptr: func(c *Config) any { return &c.TrustedProxies },
		Doc: "Addresses or networks of the proxies and load balancers in front of this node. The audit\nlog, region learning and the meeting service accept a forwarded client address only from\nthem.",
	},
	{
		Key: "proxy_protocol", Example: "turn.tls_port, https.port", ptr: func(c *Config) any { return &c.ProxyProtocol },
		Doc: "Ports on which trusted_proxies must send a PROXY protocol header (version 1 or 2), out of\nports.signal, https.port, turn.tcp_port, turn.tls_port and ingress.rtmp_port. Other hosts\nconnect without one. See docs/mesh.md.",
	},
	{
		Key: "outbound_proxy", Secret: true, Example: "http://proxy.example.org:3128", ptr: func(c *Config) any { return &c.OutboundProxy },
		Doc: "Proxy for webhooks, sign-in, and speech and chat servers. It is not used for loopback addresses,\n" +
			"or for the hosts in the NO_PROXY environment variable.",
	},
	{
		Key: "scopes", Secret: true, ptr: func(c *Config) any { return &c.Scopes },
		Example: "scopes:\n  - name: meet\n    keys: [\"meet-*\"]\n    rooms: [\"*-*-*-*-*\"]\n    webhook: {urls: [\"https://meet.example.org/webhooks/\"]}\n    max_rooms: 5000",
		Doc:     "Confines API keys to the rooms of one application, with its own webhooks and quotas. A\nkey without a scope can use all rooms. Must be identical on all nodes.",
	},
	{
		Key: "unscoped_keys", Example: "operator-*", ptr: func(c *Config) any { return &c.UnscopedKeys },
		Doc: "Name patterns of the API keys that are meant to have no scope. If there are scopes, any\nother key without a scope is an error, or a warning while this list is empty.",
	},
	{
		Key: "destinations.allow", Example: "0.0.0.0/0, ::/0, 10.4.0.9", ptr: func(c *Config) any { return &c.Destinations.Allow },
		Doc: "Addresses or networks to which API requests may send recordings, streams, webhooks and\ncalls. Empty means all addresses except the admin port and well-known cloud metadata\nservices.",
	},
	{
		Key: "destinations.deny", Example: "127.0.0.0/8, ::1, 10.0.0.0/8", ptr: func(c *Config) any { return &c.Destinations.Deny },
		Doc: "Forbidden addresses or networks. If both lists match an address, the longer prefix wins.",
	},
	{
		Key: "capacity.overload", Example: "refuse", ptr: func(c *Config) any { return &c.Capacity.Overload },
		Doc: "What a node does when it runs out of CPU or memory. refuse: it refuses new recordings,\nthen new rooms, then new participants, and, if it keeps shedding video, moves meetings to\nother nodes. serve: it does neither, as load tests need.",
	},
	{
		Key: "capacity.memory_mb", Example: "0", ptr: func(c *Config) any { return &c.Capacity.MemoryMB },
		Doc: "Memory available to this node and its ffmpeg processes, in MiB. 0 means the limit of its\ncgroup, or else the memory of the machine.",
	},
	{
		Key: "capacity.encoders", Example: "0", ptr: func(c *Config) any { return &c.Capacity.Encoders },
		Doc: "Maximum number of video encoders that run on this node at the same time. Recordings taken\nover from another node can exceed it. 0 means 2 per core, and at least 8.",
	},
	{
		Key: "capacity.calls", Example: "0", ptr: func(c *Config) any { return &c.Capacity.Calls },
		Doc: "Maximum number of phone calls on this node. 0 means 250 per core, up to 2000.",
	},
}

var featureFields = []Field{
	{
		Key: "webhook.urls", Example: "https://meet.example.org/api/v1.0/rooms/webhooks-livekit/", ptr: func(c *Config) any { return &c.Webhook.URLs },
		Doc: "Comma-separated backend URLs that receive room events. Redirects are not followed.",
	},
	{
		Key: "webhook.api_key", Example: "APIq8mD2", ptr: func(c *Config) any { return &c.Webhook.APIKey },
		Doc: "The API key from keys that signs webhooks. Empty means the first in alphabetical order.",
	},
	{
		Key: "webhook.events", Example: "room_started, room_finished, participant_left, egress_updated, egress_ended", ptr: func(c *Config) any { return &c.Webhook.Events },
		Doc: "Events to send. Empty means all events that LiveKit's server sends, which excludes\ntranscript_ready, minutes_ready and minutes_failed.",
	},
}

var sipFields = []Field{
	{
		Key: "sip.port", Example: "5060", ptr: func(c *Config) any { return &c.SIP.Port },
		Doc: "UDP and TCP port for SIP from carriers and PBXs. 0 disables it.",
	},
	{
		Key: "sip.tls_port", Example: "5061", ptr: func(c *Config) any { return &c.SIP.TLS },
		Doc: "Port for SIP over TLS. 0 disables it.",
	},
	{
		Key: "sip.cert", Example: "/etc/maille/sip.crt", ptr: func(c *Config) any { return &c.SIP.Cert },
		Doc: "PEM file with the TLS certificate and its chain. It is reloaded when it changes.",
	},
	{
		Key: "sip.key", Example: "/etc/maille/sip.key", ptr: func(c *Config) any { return &c.SIP.Key },
		Doc: "PEM file with the certificate's private key.",
	},
	{
		Key: "sip.media_ports", Example: "10000-19999", ptr: func(c *Config) any { return &c.SIP.MediaPorts },
		Doc: "UDP port range for the RTP audio of phone calls. Each call uses one even port.",
	},
	{
		Key: "sip.trunks", Secret: true, ptr: func(c *Config) any { return &c.SIP.Trunks },
		Example: "trunks:\n  - name: operator\n    addresses: [198.51.100.0/28]  # source addresses of its calls\n    numbers: [\"+33123456789\"]      # numbers that it may call; empty means all\n  - name: asterisk\n    username: maille              # in addition to addresses, or alone over TCP or TLS\n    password: a-long-password\n  - name: line\n    register:                     # one node of the cluster sends REGISTER\n      registrar: sip.example.org  # host or host:port\n      username: \"0123456789\"\n      password: the-line-password\n      auth_username: customer-42  # if it differs from username\n      proxy: edge.example.org     # outbound proxy, if the provider has one\n      transport: udp              # or tcp or tls\n      expires_s: 300              # the registrar may grant another expiry",
		Doc:     "Inbound trunks that may call. Other addresses get no response, except over TCP or TLS\nwith a password-only trunk. The server API can add more (CreateSIPInboundTrunk).",
	},
	{
		Key: "sip.language", Example: "en", ptr: func(c *Config) any { return &c.SIP.Language },
		Doc: "Language of the voice prompts: en or fr.",
	},
	{
		Key: "sip.sentences", Example: "/etc/maille/sentences", ptr: func(c *Config) any { return &c.SIP.Sentences },
		Doc: "Directory with custom voice prompts: code.wav, early.wav and so on; see docs/phones.md.",
	},
	{
		Key: "sip.wait_s", Example: "900", ptr: func(c *Config) any { return &c.SIP.WaitS },
		Doc: "Seconds for which a caller who dials in early is held until a dispatch rule has its PIN.\nWith 0, an unknown PIN is rejected as incorrect.",
	},
	{
		Key: "sip.media_timeout_s", Example: "60", ptr: func(c *Config) any { return &c.SIP.MediaTimeoutS },
		Doc: "Seconds without audio packets after which a call ends, unless it is on hold. With 0, a\nsilent call continues while its trunk responds. The first packet is allowed at least 30 s.\nA trunk, dispatch rule or request can override it.",
	},
}

var logFields = []Field{
	{
		Key: "log_level", Example: "info", ptr: func(c *Config) any { return &c.LogLevel },
		Doc: "Minimum log level: debug, info, warn or error.",
	},
}

// sections holds the description of each section of the configuration file.
var sections = map[string]string{
	"ports":          "Ports to listen on, at the address in bind or signal_bind.",
	"https":          "Built-in HTTPS, for nodes without a proxy in front of them.",
	"audio":          "Active speaker detection.",
	"limit":          "Limits for applications.",
	"ingress":        "Encoders that publish through the Ingress API. Transcoding requires ffmpeg on this node.",
	"turn":           "Built-in TURN server for clients behind strict firewalls. It only relays to this node and those that share its host name.",
	"destinations":   "Where API requests may make this node connect. Host names are checked after resolution.",
	"capacity":       "Limits on the work that this node accepts.",
	"links":          "", // only has a retired setting,
	"room":           "Room settings. A room can have its own timeouts, max_participants and playout delays.",
	"webhook":        "LiveKit-compatible webhooks. These settings must be identical on all nodes.",
	"audit":          "Audit log of who did what, with a hash on each line; see maille audit verify.",
	"history":        "Session history, stored in data_dir. It is personal data.",
	"usage":          "Labels that divide usage and quality by organisation. Use the same settings on all nodes.",
	"cutover":        "A gradual switch from LiveKit. See docs/cutover.md.",
	"sip":            "SIP dial-in. Callers join a meeting with the PIN of its dispatch rule.",
	"sip.pin_hook":   "A backend that creates the dispatch rule when a caller enters an unknown PIN; see docs/phones.md.",
	"meetings":       "Built-in meeting service. Use the same settings on all nodes.",
	"meetings.brand": "Name, look and links of the service.",
	"meetings.oidc":  "Sign-in by OpenID Connect.",
	"record.s3":      "Default storage. Its bucket, prefix, endpoint and encryption must be identical on all nodes.",
	"record":         "Recordings. Composite recordings of several participants require ffmpeg on this node.",

	"meetings.accessibility": "The accessibility status and statement.",
	"meetings.security_txt":  "The file /.well-known/security.txt (RFC 9116).",

	"transcribe":         "Subtitles, transcripts and minutes from your own servers; see docs/subtitles.md.",
	"transcribe.minutes": "The language model that summarises transcripts.",
}

func field(key string) (Field, bool) {
	for _, f := range accepted {
		if f.Key == key {
			return f, true
		}
	}
	return Field{}, false
}
