package config

import (
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"

	"maille/proto/livekit"
)

// everySetting returns a configuration that has a value for every setting.
func everySetting(t *testing.T) Config {
	t.Helper()
	c := Default()
	for i, f := range fields {
		switch p := f.ptr(&c).(type) {
		case *string:
			*p = "true: #" + f.Key
		case *int:
			*p = 7000 + i
		case *uint32:
			*p = 100 + uint32(i)
		case *bool:
			*p = !*p
		case *[]string:
			*p = []string{"a, b", f.Key}
		case *Keyring:
			*p = Keyring{make([]byte, gossipKeyLen)}
		case *map[string]string:
			*p = map[string]string{"API: 1": "<&>\"'\\"}
		case *Networks:
			*p = Networks{"paris": {netip.MustParsePrefix("2001:db8::/32")}}
		case *RoomRegions:
			*p = RoomRegions{"a: *": {"paris", "lyon"}}
		case *ValuePatterns:
			*p = ValuePatterns{"a": {"*: b"}}
		case *RoomPresets:
			*p = RoomPresets{"a: b": {Metadata: "c", Agents: []*livekit.RoomAgentDispatch{{AgentName: "d"}}}}
		case *ICEServers:
			*p = ICEServers{{URLs: []string{"stun:a"}, Username: "u", Credential: "c: d"}}
		case *SIPTrunks:
			*p = SIPTrunks{{Name: "a", Addresses: []string{"192.0.2.0/24"}, Numbers: []string{"+33"}, Username: "u", Password: "c: d"}, {
				Name: "b", Addresses: []string{"192.0.2.1"}, Numbers: []string{"+34"},
				Register: &SIPRegistration{Registrar: "r:1", Username: "u", AuthUsername: "a", Password: "c: d", Proxy: "p", Transport: "tcp", ExpiresS: 60},
			}}
		case *OnByDefault:
			p.Off = true
		case *Prefixes:
			*p = Prefixes{netip.MustParsePrefix("2001:db8::/32"), netip.MustParsePrefix("192.0.2.1/32")}
		case *Scopes:
			*p = Scopes{{Name: "a", Keys: []string{"k*"}, Rooms: []string{"*: b"}, Webhook: Webhook{URLs: []string{"http://a"}}, MaxRooms: 3}}
		default:
			t.Fatalf("%s is a %T", f.Key, p)
		}
	}
	return c
}

func TestTextWithOmittedLists(t *testing.T) {
	c := Default()
	c.SIP.Trunks = SIPTrunks{
		{Name: "a", Addresses: []string{"192.0.2.1"}},
		{Name: "b", Numbers: []string{"+33"}, Register: &SIPRegistration{Registrar: "r", Username: "u"}},
	}
	c.Scopes = Scopes{{Name: "a", Keys: []string{"k"}, Rooms: []string{"r"}}}
	got, err := parseText("node.yaml", string(c.Text()))
	if err != nil || !reflect.DeepEqual(got.SIP.Trunks, c.SIP.Trunks) || string(got.Text()) != string(c.Text()) {
		t.Errorf("%v: wrote\n%s\nand read\n%s", err, c.Text(), got.Text())
	}
}

func TestTextRoundTrip(t *testing.T) {
	c := everySetting(t)
	got, err := Parse("node.yaml", c.Text())
	if err != nil {
		t.Fatalf("%v\n%s", err, c.Text())
	}
	for _, f := range fields {
		if inline(f.ptr(&c)) != inline(f.ptr(&got)) {
			t.Errorf("%s: wrote %v, read %v", f.Key, reflect.ValueOf(f.ptr(&c)).Elem(), reflect.ValueOf(f.ptr(&got)).Elem())
		}
	}
	if text := Default().Text(); len(text) > 0 {
		t.Errorf("the defaults are written: %s", text)
	}
}

func TestShare(t *testing.T) {
	c := everySetting(t)
	c.Advertise, c.Ports.Gossip, c.Seeds = "192.0.2.10", 7946, []string{"192.0.2.20:7946"}
	got, d := c.Share("lyon-2", "lyon", false), Default()
	if got.Name != "lyon-2" || got.Region != "lyon" || got.BootstrapExpect != 0 || !slices.Equal(got.Seeds, []string{"192.0.2.20:7946", "192.0.2.10:7946"}) {
		t.Errorf("shared %+v", got)
	}
	for _, f := range fields {
		switch want := &c; {
		case slices.Contains([]string{"name", "region", "seeds"}, f.Key):
		case containsKey(perNodeKeys, f.Key):
			want = &d
			fallthrough
		default:
			if !equalIn(f, &got, want) {
				t.Errorf("%s is %v", f.Key, reflect.ValueOf(f.ptr(&got)).Elem())
			}
		}
	}
	if got := c.Share("lyon-2", "lyon", true); got.BootstrapExpect != c.BootstrapExpect {
		t.Errorf("a first node expects %d", got.BootstrapExpect)
	}
	if left := strings.Join(c.Unshared(), " "); !strings.HasPrefix(left, "public_url https.domain https.cert https.key turn.udp_port") {
		t.Errorf("left out: %s", left)
	}
}

// A user who fills in the sample file by hand before joining keeps the node-specific settings.
func TestComplete(t *testing.T) {
	mesh := Default()
	mesh.Name, mesh.Region, mesh.Keys, mesh.Seeds = "lyon-2", "lyon", map[string]string{"API": "secret"}, []string{"192.0.2.10:7946"}
	written, err := Parse("node.yaml", []byte(`
name: lyon2
region: lyon
cluster: maille
keys: {mine: another}
public_url: wss://lyon.example.org
ports: {signal: 8080}
turn: {udp_port: 3478}
`))
	if err != nil {
		t.Fatal(err)
	}
	got, ignored := mesh.Complete(written)
	if got.Name != "lyon-2" || got.Keys["API"] != "secret" || len(got.Seeds) != 1 || got.PublicURL != "wss://lyon.example.org" || got.Ports.Signal != 8080 || got.TURN.UDP != 3478 {
		t.Errorf("completed to\n%s", got.Text())
	}
	if strings.Join(ignored, " ") != "name keys" {
		t.Errorf("ignored %v", ignored)
	}
	sample, err := Parse("node.yaml", Sample())
	if err != nil {
		t.Fatal(err)
	}
	if got, ignored := mesh.Complete(sample); string(got.Text()) != string(mesh.Text()) || len(ignored) > 0 {
		t.Errorf("the sample changes the mesh's settings, ignoring %v:\n%s", ignored, got.Text())
	}
}

func TestFingerprints(t *testing.T) {
	a, b := Default(), Default()
	a.Keys, b.Keys = map[string]string{"x": "1", "y": "2"}, map[string]string{"y": "2", "x": "1"}
	b.Webhook.URLs = []string{"https://example.org"}
	fa, fb := a.Fingerprints(), b.Fingerprints()
	if fa["keys"] != fb["keys"] || fa["keys"] == "" || fa["webhook.urls"] == fb["webhook.urls"] || fa["name"] != "" {
		t.Errorf("%v\n%v", fa, fb)
	}
}
