package config

import (
	"encoding/base64"
	"encoding/binary"
	"errors"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

var gossipKey = base64.StdEncoding.EncodeToString(make([]byte, gossipKeyLen))

var full = `name: paris-1
region: paris
advertise: 192.0.2.10
bind: "::"
public_url: wss://meet.example.org
ports:
  signal: 80 # behind the load balancer
  ice_tcp: 443
keys: {APIa: 0123456789abcdef0123456789abcdef}
seeds: [192.0.2.20:7946, "lyon-1:7946"]
gossip_keys: ["` + gossipKey + `"]
bootstrap_expect: 3
without_quorum: refuse
region_cidrs:
  paris: [10.1.2.3/16, "2001:db8:1::/48"]
  lyon: 10.1.7.0/24
room:
  max_participants: 150
data_dir:
`

func valid() Config {
	c := Default()
	c.Name, c.Region, c.Advertise, c.Bind = "paris-1", "paris", "192.0.2.10", "::"
	c.PublicURL = "wss://meet.example.org"
	c.Ports.Signal, c.Ports.MediaTCP = 80, 443
	c.Keys = map[string]string{"APIa": "0123456789abcdef0123456789abcdef"}
	c.Seeds = []string{"192.0.2.20:7946", "lyon-1:7946"}
	c.GossipKeys = Keyring{make([]byte, gossipKeyLen)}
	c.BootstrapExpect, c.WithoutQuorum = 3, Refuse
	c.RegionCIDRs = Networks{
		"paris": {netip.MustParsePrefix("10.1.0.0/16"), netip.MustParsePrefix("2001:db8:1::/48")},
		"lyon":  {netip.MustParsePrefix("10.1.7.0/24")},
	}
	c.Room.MaxParticipants = 150
	return c
}

func assertEqual(t *testing.T, want, got Config) {
	t.Helper()
	if diff := cmp.Diff(want, got, ignoreOrigin, cmpopts.EquateComparable(netip.Prefix{})); diff != "" {
		t.Error(diff)
	}
}

func TestParse(t *testing.T) {
	c, err := Parse("maille.yaml", []byte(full))
	if err != nil {
		t.Fatal(err)
	}
	assertEqual(t, valid(), c)
	if err := c.Validate(); err != nil {
		t.Error(err)
	}
}

// A secret may be written as a YAML block scalar, which ends with a newline.
func TestParseBlock(t *testing.T) {
	c, err := Parse("maille.yaml", []byte("keys:\n  API: |\n    secret\n"))
	if err != nil || c.Keys["API"] != "secret" {
		t.Errorf("%q, %v", c.Keys, err)
	}
}

// Windows editors may save files with a byte order mark, as UTF-16, or with CRLF line endings.
func TestParseWindowsEncodings(t *testing.T) {
	crlf := strings.ReplaceAll(full, "\n", "\r\n")
	for name, b := range map[string][]byte{
		"byte order mark": []byte("\ufeff" + full), "CRLF": []byte(crlf),
		"UTF-16LE": utf16File(binary.LittleEndian, "\ufeff"+crlf), "UTF-16BE": utf16File(binary.BigEndian, "\ufeff"+full),
	} {
		c, err := Parse("maille.yaml", b)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		assertEqual(t, valid(), c)
	}
	_, err := Parse("maille.yaml", utf16File(binary.LittleEndian, full))
	if want := "maille.yaml: is not UTF-8 text; save it as UTF-8"; err == nil || err.Error() != want {
		t.Errorf("UTF-16 without a mark: %v, want %s", err, want)
	}
	if _, err = Parse("maille.yaml", []byte("# a\r\n# b\r\nnmae: c\r\n")); err == nil || !strings.HasPrefix(err.Error(), "maille.yaml:3:") {
		t.Errorf("after comments with CRLF: %v, want an error in line 3", err)
	}
}

func utf16File(order binary.AppendByteOrder, s string) (out []byte) {
	for _, unit := range utf16.Encode([]rune(s)) {
		out = order.AppendUint16(out, unit)
	}
	return out
}

func TestEmptyFiles(t *testing.T) {
	for _, s := range []string{"", "\n", "# nothing\n", "---\n", "{}", "ports: {}\nkeys: {}\nseeds: []\n"} {
		c, err := Parse("maille.yaml", []byte(s))
		if err != nil {
			t.Errorf("%q: %v", s, err)
		}
		assertEqual(t, Default(), c)
	}
}

func TestParseErrors(t *testing.T) {
	for name, c := range map[string]struct{ in, want string }{
		"unknown key": {
			"name: a\nadvertize: 192.0.2.1\n",
			"maille.yaml:2: unknown key \"advertize\"; did you mean \"advertise\"?\n    advertize:",
		},
		"unknown key that may hold a secret": {
			"kyes: {a: hunter2}\n",
			"maille.yaml:1: unknown key \"kyes\"; did you mean \"keys\"?\n    kyes:",
		},
		"unknown key in a section": {
			"ports:\n  signal: 80\n  ice_udp: 7882\n",
			"maille.yaml:3: unknown key \"ports.ice_udp\"; did you mean \"ports.ice_tcp\"?\n    ice_udp:",
		},
		"no-break space": {
			"region\u00a0: paris\n",
			"maille.yaml:1: column 7 is a no-break space; retype that part of the line",
		},
		"unknown key like no other": {
			"room:\n  xxxxxxxxxxxxxxxx: 1\n",
			"maille.yaml:2: unknown key \"room.xxxxxxxxxxxxxxxx\"; expected one of room.auto_create, room.enabled_codecs, room.empty_timeout_s, room.departure_timeout_s, room.max_participants, room.loudest, room.min_playout_delay_ms, room.max_playout_delay_ms, room.remote_unmute, room.revocation_s, room.node_attribute, room.room_configurations\n    xxxxxxxxxxxxxxxx:",
		},
		"number": {
			"ports:\n  link: quic\n",
			"maille.yaml:2: ports.link: \"quic\" is not a number; for example: 7883\n    link: quic",
		},
		"unsigned": {
			"room:\n  empty_timeout_s: -1\n",
			"maille.yaml:2: room.empty_timeout_s: \"-1\" must be an integer between 0 and 4294967295; for example: 300\n    empty_timeout_s: -1",
		},
		"bool": {
			"dev: yes\n",
			"maille.yaml:1: dev: \"yes\" must be true or false; for example: true\n    dev: yes",
		},
		"map for a text": {
			"region: {a: b}\n",
			"maille.yaml:1: region must be a single value; for example: paris\n    region: {a: b}",
		},
		"text for a map": {
			"keys: APIa=hunter2\n",
			"maille.yaml:1: keys must be a map; for example:\n        keys:\n          APIq8mD2: a-secret-of-at-least-32-characters\n    keys:",
		},
		"text for a section": {
			"ports: 7880\n",
			"maille.yaml:1: expected settings in the form \"key: value\"\n    ports:",
		},
		"list of lists": {
			"seeds: [[a:1]]\n",
			"maille.yaml:1: seeds must be a list of single values; for example:\n        seeds:\n          - 192.0.2.20:7946\n          - lyon-1.example.org:7946\n    seeds: [[a:1]]",
		},
		"gossip key": {
			"gossip_keys: [hunter2]\n",
			"maille.yaml:1: gossip_keys entry 1 must be 32 bytes encoded in base64; for example:\n        gossip_keys:\n          - the output of: head -c 32 /dev/urandom | base64\n    gossip_keys:",
		},
		"network": {
			"region_cidrs:\n  paris: [10.0.0.300/8]\n",
			"maille.yaml:1: region_cidrs contains \"10.0.0.300/8\", which is not a CIDR prefix; for example:\n        region_cidrs:\n          paris: [10.1.0.0/16, 2001:db8:1::/48]\n          lyon: [10.2.0.0/16]\n    region_cidrs:",
		},
		"list at the top": {
			"- name\n",
			"maille.yaml:1: expected settings in the form \"key: value\"",
		},
		"two documents": {
			"name: a\n---\nname: b\n",
			"maille.yaml:3: found a second YAML document; put all settings in one document\n    name:",
		},
		"key twice": {
			"name: a\nname: b\n",
			"maille.yaml:2: name is already set in line 1; remove one of the two\n    name:",
		},
		"anchor": {
			"name: &a b\n",
			"maille.yaml:1: YAML anchors, aliases and merge keys (&, * and <<) are not supported; repeat the value instead\n    name:",
		},
		"two mistakes": {
			"nam: a\ndev: 1\n",
			"maille.yaml:1: unknown key \"nam\"; did you mean \"name\"?\n    nam:\n" +
				"maille.yaml:2: dev: \"1\" must be true or false; for example: true\n    dev: 1",
		},
	} {
		_, err := Parse("/etc/maille/maille.yaml", []byte(c.in))
		if err == nil {
			t.Errorf("%s: accepted", name)
			continue
		}
		if diff := cmp.Diff(c.want, err.Error()); diff != "" {
			t.Errorf("%s:\n%s", name, diff)
		}
		if strings.Contains(err.Error(), "hunter2") {
			t.Errorf("%s: a secret is shown", name)
		}
		if _, ok := errors.AsType[*Error](err); !ok {
			t.Errorf("%s: %T", name, err)
		}
	}
}

func TestEnv(t *testing.T) {
	c := Default()
	err := c.SetEnv([]string{
		"PATH=/bin", "MAILLE_CONFIG=/x", "MAILLE_NAME=paris-1", "MAILLE_REGION=paris", "MAILLE_ADVERTISE=192.0.2.10",
		"MAILLE_BIND=::", "MAILLE_PUBLIC_URL=wss://meet.example.org", "MAILLE_PORTS_SIGNAL=80", "MAILLE_PORTS_ICE_TCP=443",
		"MAILLE_KEYS={APIa: 0123456789abcdef0123456789abcdef}", "MAILLE_SEEDS=192.0.2.20:7946, lyon-1:7946",
		"MAILLE_GOSSIP_KEYS=" + gossipKey, "MAILLE_BOOTSTRAP_EXPECT=3", "MAILLE_WITHOUT_QUORUM=refuse",
		"MAILLE_REGION_CIDRS={paris: [10.1.0.0/16, '2001:db8:1::/48'], lyon: [10.1.7.0/24]}", "MAILLE_ROOM_MAX_PARTICIPANTS=150",
		"MAILLE_DATA_DIR=", "MAILLE_BENCH_SECRET=for-maille-bench", "MAILLE_ADMIN_TOKEN=for-commands",
		// Kubernetes adds these for services named maille and maille-headless.
		"MAILLE_SERVICE_HOST=10.0.0.1", "MAILLE_SERVICE_PORT_HTTP=7880", "MAILLE_PORT=tcp://10.0.0.1:7880",
		"MAILLE_PORT_7880_TCP_ADDR=10.0.0.1", "MAILLE_HEADLESS_PORT=tcp://10.0.0.1:1", "MAILLE_HEADLESS_PORT_7882_UDP=udp://10.0.0.1:1",
	})
	if err != nil {
		t.Fatal(err)
	}
	assertEqual(t, valid(), c)

	if err := c.SetEnv([]string{"MAILLE_SIP_PORT=5060"}); err != nil || c.SIP.Port != 5060 {
		t.Errorf("sip.port is %d, %v", c.SIP.Port, err)
	}
	if err := c.SetEnv([]string{"MAILLE_SIP_TRUNKS=[{name: pbx, addresses: [192.0.2.0/28, 192.0.2.99]}]"}); err != nil {
		t.Error(err)
	}
	if diff := cmp.Diff(SIPTrunks{{Name: "pbx", Addresses: []string{"192.0.2.0/28", "192.0.2.99"}}}, c.SIP.Trunks); diff != "" {
		t.Error(diff)
	}
	err = c.SetEnv([]string{"MAILLE_REGOIN=x", "MAILLE_PORTS_SIGNAL=a", "MAILLE_KEYS=hunter2"})
	const want = `MAILLE_KEYS: keys must be a map; for example:
        keys:
          APIq8mD2: a-secret-of-at-least-32-characters
MAILLE_PORTS_SIGNAL: ports.signal: "a" is not a number; for example: 7880
MAILLE_REGOIN: unknown variable; did you mean "MAILLE_REGION"?`
	if diff := cmp.Diff(want, err.Error()); diff != "" {
		t.Error(diff)
	}
}

func TestFlags(t *testing.T) {
	c := Default()
	if err := errors.Join(c.SetFlag("ports-ice-tcp", "443"), c.SetFlag("seeds", "a:1,b:2")); err != nil {
		t.Fatal(err)
	}
	if c.Ports.MediaTCP != 443 || len(c.Seeds) != 2 {
		t.Errorf("%+v", c)
	}
	for _, f := range Fields() {
		if f.Secret != (f.Flag() == "") {
			t.Errorf("%s: secrets have no flag, all others do", f.Key)
		}
	}
	for flag, want := range map[string]string{
		"":     "--: unknown flag",
		"keys": "--keys: unknown flag",
		"dev":  `--dev: dev: "no" must be true or false; for example: true`,
	} {
		if err := c.SetFlag(flag, "no"); err == nil || err.Error() != want {
			t.Errorf("%s: %v, want %s", flag, err, want)
		}
	}
}

// Flags override environment variables, which override the file, which overrides the defaults. Errors name the source
// of the invalid value.
func TestPrecedence(t *testing.T) {
	path := filepath.Join(t.TempDir(), "maille.yaml")
	if err := os.WriteFile(path, []byte("region: file\nname: a/b\nadvertise: file\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("MAILLE_REGION", "env")
	t.Setenv("MAILLE_ADVERTISE", "0.0.0.0")
	c, err := Load(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := c.SetFlag("region", "Flag"); err != nil {
		t.Fatal(err)
	}
	if c.Region != "Flag" || c.Advertise != "0.0.0.0" || c.Name != "a/b" || c.Cluster != "maille" {
		t.Errorf("%+v", c)
	}
	got := c.Validate().Error()
	for _, want := range []string{
		`maille.yaml:2: name "a/b" must be`, `--region: region "Flag" must be`, `MAILLE_ADVERTISE: advertise "0.0.0.0" is not`,
	} {
		if !strings.Contains(got, want) {
			t.Errorf("%s\nlacks %s", got, want)
		}
	}
}

func TestLoadWithoutFile(t *testing.T) {
	c, err := Load("")
	if err != nil {
		t.Fatal(err)
	}
	assertEqual(t, Default(), c)
	_, err = Load("/nowhere/maille.yaml")
	if err == nil || err.Error() != "/nowhere/maille.yaml: no such file; specify an existing file, or omit it to use only MAILLE_* environment variables" {
		t.Error(err)
	}
}

func TestAddresses(t *testing.T) {
	c := Default()
	c.Advertise = "2001:db8::1"
	for got, want := range map[string]string{
		c.BindAddr(7880):      ":7880",
		c.AdvertiseAddr(7883): "[2001:db8::1]:7883",
		c.SignalURL():         "ws://[2001:db8::1]:7880",
		valid().SignalURL():   "wss://meet.example.org",
	} {
		if got != want {
			t.Errorf("%s, want %s", got, want)
		}
	}
}

func TestRegionOf(t *testing.T) {
	c := valid()
	for addr, want := range map[string]string{
		"10.1.0.1": "paris", "10.1.7.1": "lyon", "::ffff:10.1.7.1": "lyon", "10.1.7.1:1234": "lyon",
		"2001:db8:1::5": "paris", "[2001:db8:1::5]:1": "paris", "192.0.2.1": "", "": "", "nobody": "",
	} {
		if got := c.RegionOf(addr); got != want {
			t.Errorf("%s: %q, want %q", addr, got, want)
		}
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(full))
	f.Add(Sample())
	f.Add([]byte("? a\n: b\n<<: *x\nkeys: !!str\nseeds: |\n  a\n"))
	f.Fuzz(func(t *testing.T, b []byte) {
		c, err := Parse("maille.yaml", b)
		if err == nil {
			_ = c.Validate()
			_ = c.RegionOf("10.1.2.3")
		} else if _, ok := errors.AsType[*Error](err); !ok {
			t.Fatalf("untyped error %v", err)
		}
	})
}
