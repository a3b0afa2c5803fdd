package config

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func addrs(s string) (out []netip.Addr) {
	for f := range strings.FieldsSeq(s) {
		out = append(out, netip.MustParseAddr(f))
	}
	return out
}

func TestAdvertised(t *testing.T) {
	const own = "127.0.0.1 10.0.0.5 fe80::1 2001:db8::5"
	for _, c := range []struct{ name, bind, resolved, want string }{
		{"all, in order, once", "", "2001:db8::5 192.0.2.10 ::ffff:192.0.2.10", "2001:db8::5, 192.0.2.10"},
		{"skips loopback and link-local", "", "127.0.1.1 fe80::1 192.0.2.10", "192.0.2.10"},
		{"IPv4 bind", "0.0.0.0", "2001:db8::5 192.0.2.10", "192.0.2.10"},
		{"IPv6 bind", "2001:db8::5", "2001:db8::5 192.0.2.10", "2001:db8::5"},
		{"dual-stack bind", "::", "2001:db8::5 192.0.2.10", "2001:db8::5, 192.0.2.10"},
		{"on loopback", "127.0.0.1", "127.0.1.1", "127.0.1.1"},
		{"bounded", "", "10.0.0.1 10.0.0.2 10.0.0.3 10.0.0.4 10.0.0.5 10.0.0.6 10.0.0.7 10.0.0.8 10.0.0.9", "10.0.0.1, 10.0.0.2, 10.0.0.3, 10.0.0.4, 10.0.0.5, 10.0.0.6, 10.0.0.7, 10.0.0.8"},
		{
			"Debian host name in /etc/hosts", "", "127.0.1.1",
			`node.yaml:3: advertise "paris" resolves to 127.0.1.1 on this machine, a loopback address that no other machine can reach (see /etc/hosts); set it to an IP address that clients and other nodes can reach, for example one of this machine's: 10.0.0.5, 2001:db8::5`,
		},
		{
			"other address family", "10.0.0.5", "2001:db8::5",
			`node.yaml:3: advertise "paris" resolves to 2001:db8::5 on this machine, which bind 10.0.0.5 does not listen on; set it to an IP address that clients and other nodes can reach, for example one of this machine's: 10.0.0.5`,
		},
	} {
		cfg := valid()
		cfg.Advertise, cfg.Bind, cfg.origin = "paris", c.bind, map[string]string{"advertise": "node.yaml:3"}
		out, err := cfg.Advertised(addrs(c.resolved), addrs(own))
		got := join(out)
		if err != nil {
			got = err.Error()
		}
		if diff := cmp.Diff(c.want, got); diff != "" {
			t.Errorf("%s:\n%s", c.name, diff)
		}
	}
}

func TestCandidates(t *testing.T) {
	for _, c := range []struct{ bind, extra, want string }{
		{"", "", "192.0.2.10"},
		{"::", "2001:db8::5 10.0.0.5 192.0.2.10", "192.0.2.10, 2001:db8::5, 10.0.0.5"},
		{"10.0.0.5", "2001:db8::5 198.51.100.7", "192.0.2.10, 198.51.100.7, 10.0.0.5"},
	} {
		cfg := Config{Bind: c.bind, AdvertiseExtra: strings.Fields(c.extra)}
		if got := join(cfg.Candidates(addrs("192.0.2.10"))); got != c.want {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestInvalidExtraAddresses(t *testing.T) {
	for _, extra := range []string{"node.example.org", "::", "fe80::1", "10.0.0.5:7882", strings.Repeat("10.0.0.5 ", maxAdvertised+1)} {
		cfg := valid()
		cfg.AdvertiseExtra = strings.Fields(extra)
		if err := cfg.Validate(); err == nil || !strings.Contains(err.Error(), "advertise_extra") {
			t.Errorf("%s: %v", extra, err)
		}
	}
}
