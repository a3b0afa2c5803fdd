package registry

import (
	"testing"
	"testing/synctest"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
)

func wantCode(t *testing.T, what any, err error, want codes.Code) {
	t.Helper()
	if status.Code(err) != want {
		t.Errorf("%v: %v, want %v", what, err, want)
	}
}

func TestUnusableTrunksAndRulesAreRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, ctx := newNode(t), t.Context()
		in := &livekit.SIPInboundTrunkInfo{AllowedAddresses: []string{"192.0.2.1", "0.0.0.0/0", "::/0"}, Numbers: []string{"+33 1 99 00 00 00", "desk", "tel"}}
		out := &livekit.SIPOutboundTrunkInfo{Address: "sip.example.org", Numbers: []string{"+331"}}
		inID, outID := must(n.inbound.create(ctx, proto.CloneOf(in))).SipTrunkId, must(n.outbound.create(ctx, proto.CloneOf(out))).SipTrunkId
		add := func(s string) *livekit.ListUpdate { return &livekit.ListUpdate{Add: []string{s}} }
		inbound := func(u *livekit.SIPInboundTrunkUpdate) {
			wantCode(t, u, errOf(n.inbound.create(ctx, must(updatedInbound(proto.CloneOf(in), u)))), codes.InvalidArgument)
			wantCode(t, u, errOf(n.inbound.update(ctx, inID, nil, u)), codes.InvalidArgument)
		}
		outbound := func(u *livekit.SIPOutboundTrunkUpdate, want codes.Code) {
			wantCode(t, u, errOf(n.outbound.create(ctx, must(updatedOutbound(proto.CloneOf(out), u)))), want)
			wantCode(t, u, errOf(n.outbound.update(ctx, outID, nil, u)), want)
		}
		for _, address := range []string{"sip.example.org", "fe80::1%eth0", "::ffff:192.0.2.1", "::ffff:192.0.2.0/120", "0.0.0.0", "224.0.1.75"} {
			inbound(&livekit.SIPInboundTrunkUpdate{AllowedAddresses: add(address)})
		}
		for _, number := range []string{"sip:+331", "TEL:+331", "+331@example.org", "<PHONE_NUMBER>"} {
			inbound(&livekit.SIPInboundTrunkUpdate{Numbers: add(number)})
			inbound(&livekit.SIPInboundTrunkUpdate{AllowedNumbers: add(number)})
			rule := direct("1")
			rule.InboundNumbers = []string{number}
			wantCode(t, rule, errOf(n.createRule(ctx, &livekit.CreateSIPDispatchRuleRequest{DispatchRule: rule})), codes.InvalidArgument)
		}
		outbound(&livekit.SIPOutboundTrunkUpdate{Numbers: &livekit.ListUpdate{Remove: []string{"+331"}}}, codes.InvalidArgument)
		outbound(&livekit.SIPOutboundTrunkUpdate{Numbers: add("desk@example.org")}, codes.OK)
		for _, address := range []string{"example.org:sip", "example.org:0", "example.org:65536", "example.org:", ":5060", "example.org:5060:udp"} {
			outbound(&livekit.SIPOutboundTrunkUpdate{Address: &address}, codes.InvalidArgument)
		}
		for _, address := range []string{"example.org:5070", "2001:db8::1", "[2001:db8::1]", "[2001:db8::1]:5070"} {
			outbound(&livekit.SIPOutboundTrunkUpdate{Address: &address}, codes.OK)
		}
	})
}

// v1.4.0 accepts these entries.
func TestStoredTrunkWithUnusableEntriesStaysEditable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		wantCode(t, "store", n.inbound.Put("ST_1", &livekit.SIPInboundTrunkInfo{
			SipTrunkId: "ST_1", AllowedAddresses: []string{"::ffff:192.0.2.1", "192.0.2.1"}, Numbers: []string{"sip:+331@example.org", "+331"},
		}), codes.OK)
		got, err := n.inbound.update(t.Context(), "ST_1", nil, &livekit.SIPInboundTrunkUpdate{Numbers: &livekit.ListUpdate{Add: []string{"+332"}}})
		if err != nil || len(got.Numbers) != 3 || len(n.InboundTrunks()) != 1 {
			t.Errorf("%v, %v", got, err)
		}
	})
}
