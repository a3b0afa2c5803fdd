package sip

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/testing/protocmp"

	"maille/proto/livekit"
)

func direct(id, room, pin string, change ...func(*livekit.SIPDispatchRuleInfo)) *livekit.SIPDispatchRuleInfo {
	r := &livekit.SIPDispatchRuleInfo{SipDispatchRuleId: id, Rule: &livekit.SIPDispatchRule{Rule: &livekit.SIPDispatchRule_DispatchRuleDirect{
		DispatchRuleDirect: &livekit.SIPDispatchRuleDirect{RoomName: room, Pin: pin},
	}}}
	for _, f := range change {
		f(r)
	}
	return r
}

var ann = caller{calling: "+33612345678", called: "+33123", host: "192.0.2.1", trunk: "lab", id: "SCL_1", callID: "a@b", tag: "t"}

// withPIN and longestPIN stand in for the lookups of package registry.
func withPIN(rules []*livekit.SIPDispatchRuleInfo, pin string) []*livekit.SIPDispatchRuleInfo {
	return slices.DeleteFunc(slices.Clone(rules), func(r *livekit.SIPDispatchRuleInfo) bool { return r.Rule.GetDispatchRuleDirect().GetPin() != pin })
}

func longestPIN(rules []*livekit.SIPDispatchRuleInfo) (n int) {
	for _, r := range rules {
		if ann.matches(r) {
			n = max(n, len(r.Rule.GetDispatchRuleDirect().GetPin()))
		}
	}
	return n
}

func TestChoose(t *testing.T) {
	rules := []*livekit.SIPDispatchRuleInfo{
		direct("open", "lobby", ""),
		direct("all", "standup", "1234567890"),
		direct("trunk", "board", "1234567890", func(r *livekit.SIPDispatchRuleInfo) { r.TrunkIds = []string{"lab"} }),
		direct("other", "secret", "1111", func(r *livekit.SIPDispatchRuleInfo) { r.TrunkIds = []string{"away"} }),
		direct("number", "sales", "2222", func(r *livekit.SIPDispatchRuleInfo) { r.Numbers = []string{"33123"} }),
		direct("from", "vip", "3333", func(r *livekit.SIPDispatchRuleInfo) { r.InboundNumbers = []string{"+331"} }),
	}
	for code, want := range map[string]string{"": "open", "1234567890": "trunk", "1111": "", "2222": "number", "3333": "", "12345678": ""} {
		if got := ann.choose(withPIN(rules, code)).GetSipDispatchRuleId(); got != want {
			t.Errorf("code %q: rule %q, want %q", code, got, want)
		}
	}
}

func TestRoomOfCaller(t *testing.T) {
	individual := &livekit.SIPDispatchRuleInfo{Rule: &livekit.SIPDispatchRule{Rule: &livekit.SIPDispatchRule_DispatchRuleIndividual{
		DispatchRuleIndividual: &livekit.SIPDispatchRuleIndividual{RoomPrefix: "call"},
	}}}
	callee := &livekit.SIPDispatchRuleInfo{Rule: &livekit.SIPDispatchRule{Rule: &livekit.SIPDispatchRule_DispatchRuleCallee{
		DispatchRuleCallee: &livekit.SIPDispatchRuleCallee{RoomPrefix: "line"},
	}}}
	for want, r := range map[string]*livekit.SIPDispatchRuleInfo{
		"standup": direct("", "standup", "1"), "call_+33612345678_x": individual, "line_+33123": callee,
	} {
		if got := ann.room(r, "x"); got != want {
			t.Errorf("room %q, want %q", got, want)
		}
	}
}

func TestParticipant(t *testing.T) {
	r := direct("SDR_1", "standup", "1", func(r *livekit.SIPDispatchRuleInfo) { r.Metadata, r.Attributes = "m", map[string]string{"a": "b"} })
	want := &livekit.ParticipantInfo{
		Identity: "sip_+33612345678", Name: "Phone +33612345678", Metadata: "m", Kind: livekit.ParticipantInfo_SIP,
		Attributes: map[string]string{
			"a": "b", "sip.callID": "SCL_1", "sip.callIDFull": "a@b", "sip.callTag": "t", "sip.trunkID": "lab", "sip.ruleID": "SDR_1",
			"sip.callStatus": "active", "sip.phoneNumber": "+33612345678", "sip.trunkPhoneNumber": "+33123", "sip.hostname": "192.0.2.1",
		},
		Permission: &livekit.ParticipantPermission{CanSubscribe: true, CanPublish: true, CanPublishData: true},
	}
	if diff := cmp.Diff(want, ann.participant(r), protocmp.Transform()); diff != "" {
		t.Error(diff)
	}
	r.HidePhoneNumber = true
	hidden := ann.participant(r)
	if hidden.Name != "Phone 5678" || hidden.Identity == want.Identity || hidden.Attributes["sip.phoneNumber"] != "" || hidden.Attributes["sip.trunkPhoneNumber"] != "" {
		t.Errorf("hidden number: %v", hidden)
	}
	if short := (caller{calling: "20123456"}).participant(r); short.Name != "Phone 3456" {
		t.Errorf("hidden number of 8 digits: %v", short)
	}
}
