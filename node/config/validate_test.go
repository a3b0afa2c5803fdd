package config

import (
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func TestValidate(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Config)
		want   string
	}{
		"fine": {func(c *Config) {}, ""},
		"name missing": {
			func(c *Config) { c.Name = "" },
			"name is not set in the file or in MAILLE_NAME; for example: paris-1",
		},
		"name": {
			func(c *Config) { c.Name = "Paris 1" },
			`name "Paris 1" must be 1 to 63 characters from a-z, 0-9, "-", "_" and ".", and must start and end with a letter or digit; for example: paris-1`,
		},
		"region": {
			func(c *Config) { c.Region = "île" },
			`region "île" must be 1 to 63 characters from a-z, 0-9 and "-"; for example: paris`,
		},
		"data dir": {
			func(c *Config) { c.DataDir = "" },
			"data_dir is not set in the file or in MAILLE_DATA_DIR; for example: /var/lib/maille",
		},
		"certs dir": {
			func(c *Config) { c.CertsDir = "" },
			"certs_dir is not set in the file or in MAILLE_CERTS_DIR; for example: /etc/maille/certs",
		},
		"bind": {
			func(c *Config) { c.Bind = "eth0" },
			`bind "eth0" is not an IP address; for example: 192.0.2.10`,
		},
		"advertise missing": {
			func(c *Config) { c.Advertise = "" },
			"advertise is not set in the file or in MAILLE_ADVERTISE; for example: 192.0.2.10",
		},
		"advertise loopback": {
			func(c *Config) { c.Advertise = "127.0.0.1" },
			`advertise "127.0.0.1" is a loopback address, which the other nodes cannot reach; for example: 192.0.2.10`,
		},
		"advertise loopback, all on one machine": {
			func(c *Config) { c.Advertise, c.Bind = "localhost", "127.0.0.1" }, "",
		},
		"advertise loopback, alone": {
			func(c *Config) { c.Advertise, c.BootstrapExpect, c.Seeds = "127.0.0.1", 1, nil }, "",
		},
		"advertise with port": {
			func(c *Config) { c.Advertise = "a:7880" },
			`advertise "a:7880" is not a reachable IP address or host name without a port; for example: 192.0.2.10`,
		},
		"public URL": {
			func(c *Config) { c.PublicURL = "https://meet.example.org" },
			`public_url "https://meet.example.org" is not a ws:// or wss:// URL; for example: wss://meet.example.org`,
		},
		"admin": {
			func(c *Config) { c.Admin = "6789" },
			`admin "6789" is not host:port; for example: 127.0.0.1:6789`,
		},
		"admin public": {
			func(c *Config) { c.Admin = "0.0.0.0:6789" },
			`admin "0.0.0.0:6789" must be a loopback address, because this port is not encrypted; for example: 127.0.0.1:6789`,
		},
		"seed": {
			func(c *Config) { c.Seeds = []string{"lyon-1"} },
			"seeds \"lyon-1\" is not host:port; for example:\n        seeds:\n          - 192.0.2.20:7946\n          - lyon-1.example.org:7946",
		},
		"port": {
			func(c *Config) { c.Ports.Link = 70000 },
			"ports.link 70000 is not a port between 1 and 65535; for example: 7883",
		},
		"port taken": {
			func(c *Config) { c.Ports.Link = c.Ports.MediaUDP },
			"ports.link uses udp port 7882, which is already used by ports.media_udp; for example: 7883",
		},
		"same number, other protocol": {func(c *Config) { c.Ports.Link = c.Ports.MediaTCP }, ""},
		"no keys": {
			func(c *Config) { c.Keys = nil },
			"keys is not set in the file or in MAILLE_KEYS; for example:\n        keys:\n          APIq8mD2: a-secret-of-at-least-32-characters",
		},
		"short secret": {
			func(c *Config) { c.Keys = map[string]string{"APIa": "hunter2"} },
			"keys cannot be used: the secret of API key \"APIa\" is too short: 7 bytes, need at least 32; for example:\n        keys:\n          APIq8mD2: a-secret-of-at-least-32-characters",
		},
		"dev keys": {
			func(c *Config) { c.Keys = map[string]string{"devkey": "secret"} },
			"keys cannot be used: API key \"devkey\" is the public development key: it is allowed only in development mode on loopback; for example:\n        keys:\n          APIq8mD2: a-secret-of-at-least-32-characters",
		},
		"dev keys on a private address": {func(c *Config) { c.Bind, c.Keys = "10.0.0.1", map[string]string{"devkey": "secret"} }, ""},
		"dev keys in dev":               {func(c *Config) { c.Dev, c.Bind, c.Keys = true, "127.0.0.1", map[string]string{"devkey": "secret"} }, ""},
		"dev in public": {
			func(c *Config) { c.Dev = true },
			"dev requires bind: 127.0.0.1, because anyone can sign tokens with the development keys",
		},
		"gossip key": {
			func(c *Config) { c.GossipKeys = Keyring{make([]byte, 16)} },
			"gossip_keys entry 1 is 16 bytes long, but must be 32; for example:\n        gossip_keys:\n          - the output of: head -c 32 /dev/urandom | base64",
		},
		"bootstrap": {
			func(c *Config) { c.BootstrapExpect = 7 },
			"bootstrap_expect 7 must be between 0 and 5; for example: 3",
		},
		"first node has no seeds": {func(c *Config) { c.Seeds = nil }, ""},
		"loudest": {
			func(c *Config) { c.Room.Loudest = 33 },
			"room.loudest 33 must be between 0 and 32; for example: 3",
		},
		"ICE servers": {
			func(c *Config) {
				c.ICEServers = ICEServers{
					{URLs: []string{"stun:stun.example.org", "stuns:192.0.2.1:5349", "stun:[2001:db8::1]", "stun:[2001:db8::1]:3478"}},
					{URLs: []string{"turn:a:3478", "turns:a:443?transport=tcp", "turn:a?transport=udp"}, Username: "u", Credential: "hunter2"},
				}
			}, "",
		},
		"TURN server without credential": {
			func(c *Config) { c.ICEServers = ICEServers{{URLs: []string{"turn:a"}, Username: "u"}} },
			"ice_servers entry 1 is a TURN server and requires a username and a credential, or a secret" + exampleHintFor("ice_servers"),
		},
		"ICE server without URL": {
			func(c *Config) { c.ICEServers = ICEServers{{URLs: []string{"stun:a"}}, {Credential: "hunter2"}} },
			"ice_servers entry 2 has 0 urls, but must have 1 to 8" + exampleHintFor("ice_servers"),
		},
		"too many ICE servers": {
			func(c *Config) { c.ICEServers = slices.Repeat(ICEServers{{URLs: []string{"stun:a"}}}, 17) },
			"ice_servers has 17 servers; the maximum is 16" + exampleHintFor("ice_servers"),
		},
		"TURN over UDP and TCP": {func(c *Config) { c.TURN = TURN{UDP: 3478, TCP: 3478} }, ""},
		"TURN over TLS":         {func(c *Config) { c.TURN = TURN{TLS: 5349, Domain: "turn.example.org", Cert: "a", Key: "b"} }, ""},
		"TURN over TLS without certificate": {
			func(c *Config) { c.TURN = TURN{TLS: 5349} },
			"turn.domain is not set, but turn.tls_port requires it; for example: turn.example.org\n" +
				"turn.cert is not set, but turn.tls_port requires it; for example: /etc/maille/turn.crt\n" +
				"turn.key is not set, but turn.tls_port requires it; for example: /etc/maille/turn.key",
		},
		"TURN on a port taken": {
			func(c *Config) { c.TURN = TURN{TLS: 443, Domain: "turn.example.org:443", Cert: "a", Key: "b"} },
			"turn.tls_port uses tcp port 443, which is already used by ports.ice_tcp; for example: 5349\n" +
				"turn.domain \"turn.example.org:443\" is not a host name; for example: turn.example.org",
		},
		"playout delay":               {func(c *Config) { c.Room.MinPlayoutDelayMS, c.Room.MaxPlayoutDelayMS = 40950, 40950 }, ""},
		"playout delay without bound": {func(c *Config) { c.Room.MinPlayoutDelayMS = 100 }, ""},
		"maximum playout delay below minimum": {
			func(c *Config) { c.Room.MinPlayoutDelayMS, c.Room.MaxPlayoutDelayMS = 200, 100 },
			"room.max_playout_delay_ms 100 is less than room.min_playout_delay_ms (200); for example: 0",
		},
		"playout delay too long": {
			func(c *Config) { c.Room.MinPlayoutDelayMS, c.Room.MaxPlayoutDelayMS = 40951, 40951 },
			"room.min_playout_delay_ms 40951 must be between 0 and 40950; for example: 0\nroom.max_playout_delay_ms 40951 must be between 0 and 40950; for example: 0",
		},
		"without quorum": {
			func(c *Config) { c.WithoutQuorum = "wait" },
			`without_quorum "wait" must be serve or refuse; for example: serve`,
		},
		"webhooks": {
			func(c *Config) {
				c.Webhook = Webhook{URLs: []string{"https://a/?b=c", "http://10.0.0.1:8000"}, APIKey: "APIa", Events: WebhookEvents}
			}, "",
		},
		"webhook URL": {
			func(c *Config) { c.Webhook.URLs = []string{"meet.example.org"} },
			`webhook.urls "meet.example.org" is not an http:// or https:// URL; for example: https://meet.example.org/api/v1.0/rooms/webhooks-livekit/`,
		},
		"webhook URL with password": {
			func(c *Config) { c.Webhook.URLs = []string{"https://a", "https://ann:hunter2@a"} },
			"webhook.urls entry 2 contains credentials, which cannot be sent because the signature uses the Authorization header; for example: https://meet.example.org/api/v1.0/rooms/webhooks-livekit/",
		},
		"webhook URL twice": {
			func(c *Config) { c.Webhook.URLs = []string{"https://a", "https://a"} },
			`webhook.urls contains "https://a" twice; for example: https://meet.example.org/api/v1.0/rooms/webhooks-livekit/`,
		},
		"webhook key": {
			func(c *Config) { c.Webhook.APIKey = "APIb" },
			`webhook.api_key "APIb" is not in keys; for example: APIq8mD2`,
		},
		"webhook event": {
			func(c *Config) { c.Webhook.Events = []string{"room_stared"} },
			`webhook.events "room_stared" is not a known event; did you mean "room_started"?; for example: room_started, room_finished, participant_left, egress_updated, egress_ended`,
		},
		"audit addresses": {
			func(c *Config) { c.Audit.Addresses = "none" },
			`audit.addresses "none" must be masked or full; for example: masked`,
		},
		"log level": {
			func(c *Config) { c.LogLevel = "loud" },
			`log_level "loud" must be debug, info, warn or error; for example: info`,
		},
		"network twice": {
			func(c *Config) { c.RegionCIDRs["rennes"] = []netip.Prefix{netip.MustParsePrefix("10.1.7.0/24")} },
			"region_cidrs assigns 10.1.7.0/24 to both lyon and rennes; for example:\n        region_cidrs:\n          paris: [10.1.0.0/16, 2001:db8:1::/48]\n          lyon: [10.2.0.0/16]",
		},
		"two mistakes": {
			func(c *Config) { c.Region, c.WithoutQuorum = "", "" },
			"region is not set in the file or in MAILLE_REGION; for example: paris\nwithout_quorum \"\" must be serve or refuse; for example: serve",
		},
	} {
		cfg := valid()
		c.change(&cfg)
		got := ""
		if err := cfg.Validate(); err != nil {
			got = err.Error()
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s:\n%s", name, diff)
		}
		if strings.Contains(got, "hunter2") {
			t.Errorf("%s: a secret is shown", name)
		}
	}
}

// These configurations let a node start, but are almost certainly mistakes.
func TestCheck(t *testing.T) {
	if err := valid().Check(); err != nil {
		t.Errorf("a good configuration: %v", err)
	}
	for _, tt := range []struct {
		name   string
		change func(*Config)
		want   string
	}{
		{"the sample's secret on a private address", func(c *Config) {
			c.Bind, c.Advertise, c.Keys = "10.1.0.11", "10.1.0.11", map[string]string{"APIa": sampleSecret}
		}, "keys contains the sample file's secret"},
		{"no way into a cluster", func(c *Config) { c.Seeds, c.BootstrapExpect = nil, 0 }, "can neither join nor bootstrap a cluster"},
	} {
		c := valid()
		tt.change(&c)
		if err := c.Validate(); err != nil {
			t.Errorf("%s: the node does not start: %v", tt.name, err)
		}
		if err := c.Check(); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: %v, want %q", tt.name, err, tt.want)
		}
		if w := c.Warnings(); len(w) != 1 || !strings.Contains(w[0], tt.want) {
			t.Errorf("%s: the node warns %q", tt.name, w)
		}
	}
}

func TestDefaultRequiredSettings(t *testing.T) {
	var missing []string
	for line := range strings.SplitSeq(Default().Validate().Error(), "\n") {
		if key, _, ok := strings.Cut(line, " is not set"); ok {
			missing = append(missing, key)
		}
	}
	if diff := cmp.Diff([]string{"name", "region", "advertise", "keys", "gossip_keys"}, missing); diff != "" {
		t.Error(diff)
	}
}

func TestDistance(t *testing.T) {
	for _, c := range []struct {
		a, b string
		want int
	}{{"", "", 0}, {"a", "", 1}, {"port", "ports", 1}, {"prots", "ports", 1}, {"abc", "xyz", 3}} {
		if got := distance(c.a, c.b); got != c.want {
			t.Errorf("%s %s: %d, want %d", c.a, c.b, got, c.want)
		}
		if distance(c.a, c.b) != distance(c.b, c.a) {
			t.Error("not symmetric", c)
		}
	}
}
