package migrate

import (
	"io/fs"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"maille/node/config"
	"maille/node/limits/destination"
)

const secret = "0123456789abcdef0123456789abcdef"

// input returns a machine with a Docker bridge. Each of parts is a flag ("--name=value"), a variable ("$NAME=value"), a
// named file ("@name text") or the text of livekit.yaml.
func input(parts ...string) Input {
	in := Input{Flags: map[string]string{}, Env: map[string]string{}, Dir: "/srv"}
	for _, a := range [][2]string{{"lo", "127.0.0.1"}, {"docker0", "172.17.0.1"}, {"eth0", "fe80::1"}, {"eth0", "10.0.0.5"}, {"eth1", "192.0.2.5"}} {
		in.Addresses = append(in.Addresses, Address{a[0], netip.MustParseAddr(a[1])})
	}
	in.ReadFile = func(path string) ([]byte, error) {
		text, found := map[string]string{"/srv/keys.yaml": "filed: " + secret, "/srv/turn": "shared\n", "/srv/empty": "", "/srv/login": "{username: u, credential: c}"}[path]
		if !found {
			return nil, fs.ErrPermission
		}
		return []byte(text), nil
	}
	for _, p := range parts {
		switch name, value, _ := strings.Cut(p, "="); {
		case strings.HasPrefix(p, "--"):
			in.Flags[name[2:]] = value
		case strings.HasPrefix(p, "$"):
			in.Env[name[1:]] = value
		case strings.HasPrefix(p, "@"):
			name, text, _ := strings.Cut(p[1:], " ")
			in.Files = append(in.Files, File{name, []byte(text)})
		default:
			in.Files = append(in.Files, File{"livekit.yaml", []byte(p)})
		}
	}
	return in
}

var translations = map[string]struct {
	in   []string
	want string // native YAML; ports.media_udp is 50000 unless it has a ports section or there is no server
}{
	"default range":         {[]string{"port: 7880"}, ""},
	"range":                 {[]string{"rtc: {port_range_start: 16384, port_range_end: 32768, udp_port: 9000, tcp_port: 0}"}, "ports: {media_udp: 16384, ice_tcp: 0}"},
	"range with our port":   {[]string{"rtc: {udp_port: 7880-7892}"}, "ports: {}"},
	"mesh ports give way":   {[]string{"{port: 7884, rtc: {udp_port: 7883}}"}, "ports: {signal: 7884, media_udp: 7883, link: 7885, cluster: 7886}"},
	"behind a proxy":        {[]string{"bind_addresses: [127.0.0.1, '::1']"}, "signal_bind: [127.0.0.1, '::1']"},
	"all addresses":         {[]string{`bind_addresses: [""]`}, ""},
	"interface filter":      {[]string{"rtc: {interfaces: {excludes: [docker0]}}"}, "{bind: 192.0.2.5, signal_bind: 0.0.0.0}"},
	"includes win":          {[]string{"{bind_addresses: [127.0.0.1], rtc: {ips: {includes: [10.0.0.0/8], excludes: [10.0.0.0/8]}}}"}, "{bind: 10.0.0.5, signal_bind: 127.0.0.1}"},
	"filter and node_ip":    {[]string{"rtc: {node_ip: '2001:db8::1,10.0.0.5', interfaces: {includes: [eth0, eth1]}}"}, "{bind: 10.0.0.5, advertise: 10.0.0.5, advertise_extra: '2001:db8::1', signal_bind: 0.0.0.0}"},
	"STUN":                  {[]string{"rtc: {use_external_ip: yes, node_ip: 10.0.0.5, stun_servers: [s.example]}"}, "{advertise_stun: 's.example:3478', ice_servers: [{urls: 'stun:s.example:3478'}]}"},
	"dev":                   {[]string{"--dev=true"}, "{dev: true, bind: 127.0.0.1, ports: {}}"},
	"dev with keys":         {[]string{"--dev=true", "$LIVEKIT_KEYS=a: " + secret}, "{keys: {a: " + secret + "}, ports: {}}"},
	"dev in a container":    {[]string{"--dev=true", "--bind=0.0.0.0"}, "{keys: {devkey: secret}, signal_bind: '127.0.0.1,172.17.0.1,10.0.0.5', ports: {}}"},
	"dev with a node IP":    {[]string{"--dev=true", "--node-ip=10.0.0.5"}, "{keys: {devkey: secret}, signal_bind: 127.0.0.1, advertise: 10.0.0.5, ports: {}}"},
	"secrets stay text":     {[]string{"keys: {a: 0123, 12: 1e3, c: 'x: \"<y>\" #'}"}, `keys: {a: "0123", "12": "1e3", c: 'x: "<y>" #'}`},
	"variable replaces":     {[]string{"keys: {a: b}", "$LIVEKIT_KEYS=c: d\ne: f"}, "keys: {c: d, e: f}"},
	"key file wins":         {[]string{"key_file: $NAME.yaml", "$NAME=keys", "--keys=c: d"}, "keys: {filed: " + secret + "}"},
	"body replaces file":    {[]string{"room: {max_participants: 3}", "$LIVEKIT_CONFIG=region: EU West"}, "region: eu-west"},
	"precedence":            {[]string{"port: 1", "$LIVEKIT_PORT=2", "--port=3", "$UDP_PORT=4", "$LIVEKIT_ROOM_AUTO_CREATE=0"}, "{ports: {signal: 3, media_udp: 4}, room: {auto_create: false}}"},
	"foreign variables":     {[]string{"$LIVEKIT_PORT=tcp://10.0.0.9:7880", "$LIVEKIT_API_KEY=a", "$LIVEKIT_REGION="}, ""},
	"anchors":               {[]string{"room: {<<: {empty_timeout: &t 1_0}, departure_timeout: *t}"}, "room: {empty_timeout_s: 10, departure_timeout_s: 10}"},
	"limits":                {[]string{"{limit: {num_tracks: -1, bytes_per_sec: 1e10, max_metadata_size: 1}, room: {max_metadata_size: 9}}"}, "limit: {bytes_per_sec: 4294967295, max_metadata_size: 9}"},
	"no smoothing":          {[]string{"audio: {smooth_intervals: 0, update_interval: 500}"}, "audio: {smooth_intervals: 1, update_interval: 500}"},
	"codecs":                {[]string{"room: {enabled_codecs: [{mime: audio/opus}, {mime: video/VP8}]}"}, "room: {enabled_codecs: 'audio/opus,video/VP8'}"},
	"playout delay":         {[]string{"room: {playout_delay: {enabled: true, min: 100}}"}, "room: {min_playout_delay_ms: 100}"},
	"presets":               {[]string{"room: {room_configurations: {a: {maxparticipants: 2}}}"}, "room: {room_configurations: {a: {max_participants: 2}}}"},
	"TURN off":              {[]string{"turn: {enabled: false, udp_port: 443, bind_addresses: [10.0.0.5]}"}, ""},
	"TURN":                  {[]string{"turn: {enabled: true, udp_port: 3478, tls_port: 443, domain: t.example, cert_file: c}", "$LIVEKIT_TURN_KEY=/k"}, "turn: {udp_port: 3478, tls_port: 443, domain: t.example, cert: /srv/c, key: /k}"},
	"TURN servers":          {[]string{"rtc: {turn_servers: [{host: a, port: 443, protocol: tls, secret_file: turn, ttl: 60}, {host: b, protocol: udp, username: u, credential: c}]}"}, "ice_servers: [{urls: 'turns:a:443?transport=tcp', secret: shared, ttl_s: 60}, {urls: 'turn:b:3478?transport=udp', username: u, credential: c}]"},
	"TURN credentials file": {[]string{"rtc: {turn_servers: [{host: a, credentials_file: login}, {host: b, credentials_file: none, username: v, credential: d}]}"}, "ice_servers: [{urls: 'turn:a:3478?transport=tcp', username: u, credential: c}, {urls: 'turn:b:3478?transport=tcp', username: v, credential: d}]"},
	"TURN behind a proxy":   {[]string{"turn: {enabled: true, tls_port: 5349, external_tls: true, domain: t.example, proxy_protocol: true}"}, "{turn: {tls_port: 5349, external_tls: true, domain: t.example}, proxy_protocol: turn.tls_port, trusted_proxies: [127.0.0.0/8, '::1']}"},
	"internal addresses":    {[]string{"rtc: {node_ip: 127.0.0.1, advertise_internal_ip: true}"}, "{advertise: 127.0.0.1, advertise_extra: [172.17.0.1, 10.0.0.5]}"},
	"built-in limits":       {[]string{"limit: {max_agent_dispatches_per_room: 0, max_api_request_body_size: 1e9}"}, ""},
	"webhook destinations":  {[]string{"webhook: {blocked_cidrs: [10.0.0.0/8], allowed_cidrs: [10.4.0.0/16]}"}, "destinations: {deny: 10.0.0.0/8, allow: [0.0.0.0/0, '::/0', 10.4.0.0/16]}"},
	"token revocation":      {[]string{"token_revocation: {enabled: true}"}, "room: {revocation_s: 670}"},
	"revocation time":       {[]string{"token_revocation: {enabled: true, ttl: 6h}"}, "room: {revocation_s: 21600}"},
	"revocation is off":     {[]string{"token_revocation: {ttl: 6h}"}, ""},
	"exceptions alone":      {[]string{"webhook: {allowed_cidrs: [10.4.0.0/16]}"}, ""},
	"webhook filter":        {[]string{"webhook: {urls: ['http://a/?b,c'], filter_params: {include_events: [room_started, other]}}"}, "webhook: {urls: ['http://a/?b,c'], events: room_started}"},
	"filter allows none":    {[]string{"webhook: {urls: ['http://a'], filter_params: {include_events: [other]}}"}, ""},
	"lenient":               {[]string{"turn: {secretName: a}", "--disable-strict-config=true"}, ""},
	"egress":                {[]string{"@a.yaml session_limits: {file_output_max_duration: 2h, stream_output_max_duration: 90m}"}, "{record: {longest_s: 5400}, ports: {}}"},
	"storage":               {[]string{"@a.yaml {disallow_local_storage: true, storage: {prefix: p, s3: {bucket: b, access_key: k, secret: s, region: r, endpoint: e, force_path_style: true}}}"}, "{record: {s3: {prefix: p, bucket: b, access_key: k, secret: s, region: r, endpoint: e, force_path_style: true}}, ports: {}}"},
	"roles stay opt-in":     {[]string{"@a.yaml s3: {bucket: b}"}, "{record: {s3: {bucket: b}}, ports: {}}"},
	"SIP":                   {[]string{"@a.yaml {sip_port: 5062, rtp_port: 16384-32768}", "port: 7880"}, "sip: {port: 5062, media_ports: 16384-32768}"},
	"service known by name": {[]string{"@ingress.yaml ws_url: ws://a"}, "{ingress: {rtmp_port: 1935}, ports: {}}"},
}

func TestTranslate(t *testing.T) {
	for name, c := range translations {
		want, err := config.Parse("want", []byte(c.want))
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if !strings.Contains(c.want, "ports: {") {
			want.Ports.MediaUDP = defaultRangeStart
		}
		got, err := Translate(input(c.in...))
		if diff := cmp.Diff(string(want.Text()), string(got.Config.Text())); err != nil || diff != "" {
			t.Errorf("%s: %v\n%s", name, err, diff)
		}
	}
}

func TestErrors(t *testing.T) {
	for in, want := range map[string]string{
		"rtc: {force_tcp: true}":                                                              "livekit.yaml:1: rtc.force_tcp is a restriction",
		"prometheus: {port: 1, password: hunter2}":                                            "prometheus.password is a restriction",
		"enable_data_tracks: false":                                                           "canPublishData",
		"agents: {enable_user_data_redaction: true}":                                          "is a restriction",
		"room: {enabled_codecs: []}":                                                          "is a restriction",
		"room: {enabled_codecs: [{mime: a/b, fmtp_line: c}]}":                                 "remove the fmtp_line",
		"turn: {enabled: true, bind_addresses: [10.0.0.5]}":                                   "--bind 10.0.0.5",
		"rtc: {interfaces: {includes: [en0]}}":                                                "allows none of this machine's addresses",
		"rtc: {ips: {excludes: [nothing]}}":                                                   "not a CIDR prefix",
		"rtc: {use_external_ip: true, external_ip_only: true, ips: {includes: [10.0.0.0/8]}}": "rtc.external_ip_only is a restriction",
		"port: 1\nroom:\n  autocreate: false":                                                 `livekit.yaml:3: "room.autocreate" is not a setting`,
		"room.auto_create: false":                                                             "wrong form",
		"room: {auto_create: never}":                                                          "must be true or false",
		"room: {max_participants: few}":                                                       "must be a number",
		"rtc:\n\ttcp_port: 1":                                                                 "instead of tabs",
		"port:\u00a01\nrtc: {}":                                                               "no-break spaces",
		"port: 1\nport: 2":                                                                    "each key only once",
		"port: 1\n---\nroom: {auto_create: false}":                                            "second YAML document",
		"keys: {a: *hunter2}":                                                                 "invalid YAML",
		"bind_addresses: [example.org]":                                                       "not an IP address",
		"key_file: /root/keys":                                                                "user 7880",
		"key_file: empty":                                                                     "must contain API keys",
		"$LIVEKIT_KEYS=a:hunter2":                                                             "LIVEKIT_KEYS: keys must be API keys",
		"--udp-port=9-1":                                                                      "--udp-port: rtc.udp_port must be a port",
		"limit: {max_api_request_body_size: 31}":                                              "the built-in limit of 10485760 bytes applies",
		"rtc: {turn_servers: [{host: a, credentials_file: turn}]}":                            "must contain a username",
		"rtc: {turn_servers: [{host: a, password: hunter2}]}":                                 `"rtc.turn_servers[].password" is not a setting`,
		"@a.yaml url_pull_proxy: http://a":                                                    "is a restriction",
		"@a.yaml ws_url: ws://a":                                                              "cannot tell",
		"@a.yaml disallow_local_storage: true":                                                "is a restriction",
		"@a.yaml session_limits: {file_output_max_size: 1}":                                   "is a restriction",
		"@a.yaml sip_trunk_ids: [a]":                                                          "is a restriction",
		"@a.yaml listen_ip: 10.0.0.5":                                                         "is a restriction",
		"@a.yaml codecs: {PCMU: false}":                                                       "is a restriction",
		"@a.yaml tls: {min_version: tls1.3}":                                                  "is a restriction",
		"@a.yaml whip_port: -1":                                                               "is a restriction",
	} {
		_, err := Translate(input(in))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: got %v, want %q and no secret", in, err, want)
		}
	}
}

// No key that forbids internal destinations is weakened, not even by the exceptions of another program.
func TestInternalDestinationsAreDenied(t *testing.T) {
	const exception = "webhook: {blocked_cidrs: [8.8.0.0/16], allowed_cidrs: [10.4.0.0/16]}"
	for _, in := range [][]string{
		{"webhook: {block_private_addresses: true}"},
		{"@egress.yaml block_private_storage_addresses: true", exception},
		{"@egress.yaml block_private_stream_addresses: true"},
		{"@ingress.yaml block_internal_srt_pull: true"},
		{"@sip.yaml allow_private_destinations: false", exception},
	} {
		r, err := Translate(input(in...))
		if err != nil {
			t.Fatalf("%s: %v", in, err)
		}
		policy := destination.Policy{Allow: r.Config.Destinations.Allow, Deny: r.Config.Destinations.Deny}
		for addr, want := range map[string]bool{"10.4.0.1": false, "127.0.0.1": false, "::1": false, "fd00::1": false, "8.8.8.8": len(in) == 1, "9.9.9.9": true} {
			if allowed := policy.Check(netip.MustParseAddr(addr)) == nil; allowed != want {
				t.Errorf("%s: %s allowed: %t", in, addr, allowed)
			}
		}
	}
}

// Whatever its value, a key is named in the report or in an error, and the report never contains the value.
func TestEveryKeyIsReported(t *testing.T) {
	for _, table := range tables {
		for _, key := range slices.Sorted(maps.Keys(table.shapes)) {
			for _, value := range []string{"0", "1", "true", "hunter2", "[10.0.0.5]"} {
				text := "{" + strings.ReplaceAll(key, ".", ": {") + ": " + value + strings.Repeat("}", strings.Count(key, ".")+1)
				r, err := Translate(input("@" + table.program + " " + text))
				named := err != nil && strings.Contains(err.Error(), key)
				for _, n := range r.Notes {
					named = named || strings.Contains(n.String(), key)
					if strings.Contains(n.String(), "hunter2") {
						t.Errorf("%s: %s", text, n)
					}
				}
				if !named {
					t.Errorf("%s is not reported: %v, %v", text, r.Notes, err)
				}
			}
		}
	}
}

func TestDetect(t *testing.T) {
	for text, want := range map[string]Format{
		"": Either,
		"{keys: {a: b}, room: {auto_create: no}}": Either,
		"port: 7880":                          LiveKit,
		"rtc:":                                LiveKit,
		"{turn: {enabled: true}, future: 1}":  LiveKit,
		"{name: a, port: 7880}":               Native,
		"{name: a, room: {empty_timeout: 5}}": Native,
		"{port: {signal: 80}}":                Native,
		"{redis: {db: 1}, sip: {port: 5060}}": Native,
		"{keys: {a: b}, nmae: a}":             Native,
		"port: [":                             Native,
		string(config.Sample()):               Native,
	} {
		if got, _ := Detect([]byte(text)); got != want {
			t.Errorf("%.60q: got %d, want %d", text, got, want)
		}
	}
}

// The imported file means the same as the original.
func FuzzImport(f *testing.F) {
	for _, c := range translations {
		f.Add(c.in[0])
	}
	f.Fuzz(func(t *testing.T, text string) {
		Detect([]byte(text))
		r, err := Translate(input(text))
		if err != nil {
			return
		}
		imported := r.Config.Text()
		again, err := config.Parse("imported", imported)
		if err != nil || !cmp.Equal(again.Text(), imported) {
			t.Errorf("%v\n%s", err, imported)
		}
		if format, _ := Detect(imported); format == LiveKit {
			t.Errorf("taken for LiveKit's:\n%s", imported)
		}
	})
}
