package registry

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
)

// Responses never contain a trunk's password, and a client that sends back a trunk it received does not erase the
// password.
func TestTrunksKeepTheirPasswords(t *testing.T) { synctest.Test(t, testTrunksKeepTheirPasswords) }

func testTrunksKeepTheirPasswords(t *testing.T) {
	s, ctx := newNode(t), t.Context()
	var answers []proto.Message
	got := func(m proto.Message, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		answers = append(answers, proto.Clone(m))
	}

	in, err := s.createInbound(ctx, &livekit.CreateSIPInboundTrunkRequest{Trunk: &livekit.SIPInboundTrunkInfo{AuthUsername: "u", AuthPassword: "hidden"}})
	got(in, err)
	out, err := s.createOutbound(ctx, &livekit.CreateSIPOutboundTrunkRequest{Trunk: &livekit.SIPOutboundTrunkInfo{
		Address: "sip.example.com:5061", Numbers: []string{"+331"}, AuthUsername: "u", AuthPassword: "hidden",
	}})
	got(out, err)
	name := "new"
	got(s.updateInbound(ctx, &livekit.UpdateSIPInboundTrunkRequest{SipTrunkId: in.SipTrunkId, Action: &livekit.UpdateSIPInboundTrunkRequest_Replace{Replace: in}}))
	got(s.updateInbound(ctx, &livekit.UpdateSIPInboundTrunkRequest{
		SipTrunkId: in.SipTrunkId, Action: &livekit.UpdateSIPInboundTrunkRequest_Update{Update: &livekit.SIPInboundTrunkUpdate{Name: &name}},
	}))
	got(s.updateOutbound(ctx, &livekit.UpdateSIPOutboundTrunkRequest{SipTrunkId: out.SipTrunkId, Action: &livekit.UpdateSIPOutboundTrunkRequest_Replace{Replace: out}}))
	got(s.updateOutbound(ctx, &livekit.UpdateSIPOutboundTrunkRequest{
		SipTrunkId: out.SipTrunkId, Action: &livekit.UpdateSIPOutboundTrunkRequest_Update{Update: &livekit.SIPOutboundTrunkUpdate{Name: &name}},
	}))
	got(s.getInbound(ctx, &livekit.GetSIPInboundTrunkRequest{SipTrunkId: in.SipTrunkId}))
	got(s.getOutbound(ctx, &livekit.GetSIPOutboundTrunkRequest{SipTrunkId: out.SipTrunkId}))
	got(s.listInbound(ctx, &livekit.ListSIPInboundTrunkRequest{Numbers: []string{"+339"}}))
	got(s.listOutbound(ctx, &livekit.ListSIPOutboundTrunkRequest{Numbers: []string{"+331"}}))
	both, err := s.listAllTrunks(ctx, new(livekit.ListSIPTrunkRequest))
	got(both, err)

	if kept, err := s.OutboundTrunk(ctx, nil, out.SipTrunkId); err != nil || kept.AuthPassword != "hidden" || kept.Name != name {
		t.Errorf("the outbound trunk is %v, %v", kept, err)
	}
	if all := s.InboundTrunks(); len(all) != 1 || all[0].AuthPassword != "hidden" || all[0].Name != name {
		t.Errorf("the inbound trunks are %v", all)
	}
	if len(both.Items) != 2 {
		t.Errorf("both kinds: %v", both)
	}
	for _, id := range []string{in.SipTrunkId, out.SipTrunkId} {
		got(s.deleteTrunk(ctx, &livekit.DeleteSIPTrunkRequest{SipTrunkId: id}))
		if _, err := s.deleteTrunk(ctx, &livekit.DeleteSIPTrunkRequest{SipTrunkId: id}); err == nil {
			t.Errorf("trunk %s is deleted twice", id)
		}
	}
	for _, a := range answers {
		if text := prototext.Format(a); strings.Contains(text, "hidden") || len(text) < 20 {
			t.Errorf("an answer is %s", text)
		}
	}
}

func TestOutboundTrunkValidation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newNode(t)
		for _, trunk := range []*livekit.SIPOutboundTrunkInfo{
			nil, {}, {Address: "example.com"}, {Numbers: []string{"+1"}}, {Address: "sip:example.com", Numbers: []string{"+1"}},
		} {
			if got, err := s.createOutbound(context.Background(), &livekit.CreateSIPOutboundTrunkRequest{Trunk: trunk}); err == nil {
				t.Errorf("%v is accepted as %v", trunk, got)
			}
		}
	})
}
