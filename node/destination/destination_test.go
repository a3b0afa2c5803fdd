package destination

import (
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
