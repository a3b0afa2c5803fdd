package sip

import (
	"fmt"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"

	"maille/node/destination"
	"maille/node/feature"
)

// The node that places the call checks the address, whatever the policy was when the trunk was created.
func TestCallToDeniedTrunkIsRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		brest := f.start("brest", withoutPorts)
		paris := f.start("paris", withPorts, func(d *feature.Deps) { d.Destinations.Deny = []netip.Prefix{netip.MustParsePrefix(phoneIP + "/32")} })
		trunk := brest.mustCall("CreateSIPOutboundTrunk", `{"trunk":{"address":"`+phoneIP+`","numbers":["+331"]}}`)
		_, e := paris.call("CreateSIPParticipant", fmt.Sprintf(`{"sip_trunk_id":%q,"sip_call_to":"+336","room_name":"standup"}`, trunk["sip_trunk_id"]))
		if e["code"] != "permission_denied" || paris.joined() != "" {
			t.Errorf("%v, joined %q", e, paris.joined())
		}
	})
}

func TestResolvedAddressesAreChecked(t *testing.T) {
	s := &Service{deps: feature.Deps{
		Addresses:    []netip.Addr{netip.MustParseAddr("10.0.0.1")},
		Destinations: destination.Policy{Deny: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}},
	}}
	allowed := netip.MustParseAddr(phoneIP)
	if got, err := s.chooseAddr([]netip.Addr{netip.MustParseAddr("::ffff:127.0.0.1"), allowed}); got != allowed {
		t.Errorf("chose %v: %v", got, err)
	}

	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	defer l.Close()
	dialer := s.tlsTransport().DialerCreate(nil)
	if _, err := dialer.DialContext(t.Context(), "tcp", l.Addr().String()); !destination.IsDenied(err) {
		t.Errorf("a TLS connection to a denied address: %v", err)
	}
}
