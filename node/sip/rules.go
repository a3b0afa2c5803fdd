package sip

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"
	"strings"

	"maille/node/sip/registry"
	"maille/proto/livekit"
)

// matches reports whether a rule applies to this call, ignoring its PIN.
func (c caller) matches(r *livekit.SIPDispatchRuleInfo) bool {
	return registry.MatchesTrunkID(r, c.trunk) && c.matchesNumbers(r)
}

func (c caller) matchesNumbers(r *livekit.SIPDispatchRuleInfo) bool {
	return c.callingFit(r.InboundNumbers) != excluded && c.calledFit(r.Numbers) != excluded
}

// choose returns the best of the rules that have the caller's PIN, or nil.
func (c caller) choose(rules []*livekit.SIPDispatchRuleInfo) (best *livekit.SIPDispatchRuleInfo) {
	for _, r := range rules {
		if c.matches(r) && (best == nil || cmp.Or(slices.Compare(c.rank(r), c.rank(best)), cmp.Compare(registry.RoomOf(r), registry.RoomOf(best))) < 0) {
			best = r
		}
	}
	return best
}

// rank orders the rules that match a call; the lowest wins. As on LiveKit's server, a rule for specific trunks comes
// first, then one that lists more of the two numbers, then a direct, an individual and a callee rule. In addition, a
// number in the form that the trunk sent precedes its other forms.
func (c caller) rank(r *livekit.SIPDispatchRuleInfo) []int {
	count := func(conditions ...bool) int {
		return len(slices.DeleteFunc(conditions, func(holds bool) bool { return !holds }))
	}
	calling, called := c.callingFit(r.InboundNumbers), c.calledFit(r.Numbers)
	return []int{
		count(len(r.TrunkIds) == 0),
		count(calling == unlimited, called == unlimited),
		count(calling == equivalent, called == equivalent),
		count(r.Rule.GetDispatchRuleDirect() == nil, r.Rule.GetDispatchRuleCallee() != nil),
	}
}

// room returns the name of the caller's room; random makes it unique.
func (c caller) room(r *livekit.SIPDispatchRuleInfo, random string) string {
	join := func(parts ...string) string {
		return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), "_")
	}
	if d := r.GetRule().GetDispatchRuleIndividual(); d != nil {
		if d.NoRandomness && !c.withheld { // anonymous callers must not meet each other
			random = ""
		}
		return join(d.RoomPrefix, c.number(r), random)
	}
	if d := r.GetRule().GetDispatchRuleCallee(); d != nil {
		if !d.Randomize {
			random = ""
		}
		return join(d.RoomPrefix, c.called, random)
	}
	return r.GetRule().GetDispatchRuleDirect().GetRoomName()
}

// visibleDigits is the number of trailing digits of a hidden number that other participants see.
const visibleDigits = 4

// number returns the calling number as shown to other participants.
func (c caller) number(r *livekit.SIPDispatchRuleInfo) string {
	if c.withheld {
		return anonymous
	}
	if r.HidePhoneNumber && len(c.calling) > visibleDigits {
		return c.calling[len(c.calling)-visibleDigits:]
	}
	return c.calling
}

// opaqueID stands in for a hidden number in the caller's identity. It is derived from the call ID alone, because that
// is a public attribute, and a hash that included the number could be reversed by trying all numbers.
func (c caller) opaqueID() string {
	sum := sha256.Sum256([]byte(c.id))
	return hex.EncodeToString(sum[:8])
}

// participant returns the LiveKit participant info for the caller.
func (c caller) participant(r *livekit.SIPDispatchRuleInfo) *livekit.ParticipantInfo {
	received := map[string]string{"sip.callIDFull": c.callID, "sip.callTag": c.tag}
	identity := c.calling
	if r.HidePhoneNumber || c.withheld {
		identity = c.opaqueID()
	} else {
		received["sip.phoneNumber"], received["sip.hostname"] = c.calling, c.host
	}
	if !r.HidePhoneNumber {
		received["sip.trunkPhoneNumber"] = c.called
	}
	attributes := make(map[string]string)
	maps.Copy(attributes, r.Attributes)
	maps.Copy(attributes, c.disclosed(c.headers))
	maps.Copy(attributes, c.disclosed(received))
	maps.Copy(attributes, map[string]string{"sip.callID": c.id, "sip.trunkID": c.trunk, "sip.ruleID": r.SipDispatchRuleId, "sip.callStatus": "active"})
	maps.DeleteFunc(attributes, func(_, value string) bool { return value == "" })
	return &livekit.ParticipantInfo{
		Identity: "sip_" + cmp.Or(identity, c.id), Name: strings.TrimSpace("Phone " + c.number(r)), Metadata: r.Metadata, Attributes: attributes,
		Kind:       livekit.ParticipantInfo_SIP,
		Permission: &livekit.ParticipantPermission{CanSubscribe: true, CanPublish: true, CanPublishData: true},
	}
}

// uniqueIdentity returns the identity for a caller whose number is already in use by another participant in the room.
func (c caller) uniqueIdentity(r *livekit.SIPDispatchRuleInfo) string {
	return c.participant(r).Identity + "_" + c.id
}
