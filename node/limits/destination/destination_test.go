package destination

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"testing"

	"maille/mesh"
)

func prefixes(list ...string) (out []netip.Prefix) {
	for _, s := range list {
		out = append(out, netip.MustParsePrefix(s))
	}
	return out
}

func TestCheck(t *testing.T) {
	public := Policy{Allow: prefixes("0.0.0.0/0", "10.4.0.9/32"), Deny: prefixes("10.0.0.0/8", "127.0.0.0/8")}
	for _, tc := range []struct {
		policy  Policy
		addr    string
		allowed bool
	}{
		{Policy{}, "127.0.0.1", true},
		{Policy{}, "10.0.0.1", true},
		{Policy{}, metadata[0].Addr().String(), false},
		{public, metadata[0].Addr().String(), false},
		{Policy{Allow: metadata[:1]}, metadata[0].Addr().String(), true},
		{public, "192.0.2.1", true},
		{public, "10.4.0.9", true},
		{public, "10.4.0.10", false},
		{public, "::ffff:10.4.0.10", false},
		{public, "0.0.0.0", false},
		{Policy{Deny: prefixes("10.0.0.0/8")}, "64:ff9b::10.0.0.1", false},
		{public, "2001:db8::1", false}, // not in Allow
		{Policy{Allow: prefixes("10.0.0.0/8"), Deny: prefixes("10.0.0.0/8")}, "10.0.0.1", false},
	} {
		if err := tc.policy.Check(netip.MustParseAddr(tc.addr)); (err == nil) != tc.allowed {
			t.Errorf("%v: Check(%s) = %v", tc.policy, tc.addr, err)
		}
	}
}

func TestDialerChecksTheResolvedAddress(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	_, err = Policy{Deny: prefixes("127.0.0.0/8", "::1/128")}.Dialer(mesh.OS)(t.Context(), "tcp", "localhost:"+port)
	if _, denied := errors.AsType[*DeniedError](err); !denied {
		t.Fatalf("got %v, want a DeniedError", err)
	}
	allowed, err := Policy{}.Dialer(mesh.OS)(t.Context(), "tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer allowed.Close()
	first, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer first.Close()
	if first.RemoteAddr().String() != allowed.LocalAddr().String() {
		t.Error("the denied dial reached the listener")
	}
}

// A name with one denied address is not denied just because its allowed address is down.
func TestOutageIsNotADenial(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	bothAddresses := func(ctx context.Context, network, _ string) (net.Conn, error) {
		_, first := mesh.OS.DialContext(ctx, network, "127.0.0.2:"+port)
		if conn, err := mesh.OS.DialContext(ctx, network, l.Addr().String()); err == nil {
			_ = conn.Close()
		}
		return nil, first // net.Dialer reports the first error
	}
	_, err = Policy{Deny: prefixes("127.0.0.2/32")}.Guard(bothAddresses)(t.Context(), "tcp", "store:"+port)
	if err == nil || IsDenied(err) {
		t.Errorf("got %v, want an error that is worth a retry", err)
	}
}

func TestHosts(t *testing.T) {
	resolve := func(_ context.Context, host string) ([]string, error) {
		if found := map[string][]string{"inner": {"10.0.0.1"}, "outer": {"192.0.2.1"}, "both": {"10.0.0.1", "2001:db8::1", "192.0.2.1"}}[host]; found != nil {
			return found, nil
		}
		return nil, &net.DNSError{IsNotFound: true}
	}
	policy := Policy{Deny: prefixes("10.0.0.0/8", "127.0.0.0/8")}
	for host, want := range map[string]struct{ direct, proxied bool }{
		"10.0.0.1": {}, "inner": {}, "": {}, "outer": {true, true}, "both": {true, false}, "unknown": {true, false},
	} {
		if err := policy.CheckHost(t.Context(), resolve, host); (err == nil) != want.direct {
			t.Errorf("CheckHost(%q) = %v", host, err)
		}
		if err := policy.CheckProxied(t.Context(), resolve, host); (err == nil) != want.proxied {
			t.Errorf("CheckProxied(%q) = %v", host, err)
		}
	}
	if addr, err := policy.Resolve(t.Context(), resolve, "both"); err != nil || addr.String() != "192.0.2.1" {
		t.Errorf("Resolve = %v, %v", addr, err)
	}
	if err := (Policy{}).CheckProxied(t.Context(), resolve, "unknown"); err != nil {
		t.Errorf("a name that only the proxy resolves: %v", err)
	}
}

func TestAdminPortIsDenied(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	dial := Policy{Allow: prefixes("127.0.0.1/32"), Admin: l.Addr().String()}.Dialer(mesh.OS)
	for _, addr := range []string{"127.0.0.1:" + port, "localhost:" + port, "0.0.0.0:0" + port} {
		if _, err := dial(t.Context(), "tcp", addr); !IsDenied(err) {
			t.Errorf("%s: %v", addr, err)
		}
	}
}
