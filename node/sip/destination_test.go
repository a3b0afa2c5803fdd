package sip

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"testing"
	"testing/synctest"

	"maille/node/feature"
	"maille/node/limits/destination"
	"maille/proto/livekit"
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
	s := &Service{resolver: zone{trunkName: {"2001:db8::1", "::ffff:127.0.0.1", phoneIP}}, deps: feature.Deps{
		Addresses:    []netip.Addr{netip.MustParseAddr("10.0.0.1")},
		Destinations: destination.Policy{Deny: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}},
	}}
	r, err := s.route(t.Context(), &livekit.SIPOutboundTrunkInfo{Address: trunkName}, s.deps.Destinations.Check)
	if err != nil || len(r.hops) != 2 || r.hops[0].addr.String() != phoneIP+":5061" {
		t.Errorf("chose %v: %v", r.hops, err)
	}

	l, err := net.Listen("tcp", "127.0.0.1:0")
	check(t, err)
	defer l.Close()
	dialer := streamTransport().DialerCreate(nil)
	if _, err := dialer.DialContext(t.Context(), "tcp", l.Addr().String()); !errors.Is(err, errNoConnection) {
		t.Errorf("sipgo connects to an unchecked address: %v", err)
	}
}
