package sip

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"maille/node/sip/registry"
	"maille/proto/livekit"
)

// caller identifies the parties of a call, as given in the INVITE. For outbound calls too, calling is the phone's
// number and called is the trunk's number. All text is valid UTF-8 without control characters.
type caller struct {
	calling, called string            // phone numbers
	host            string            // host part of the caller's URI
	trunk           string            // trunk ID
	address         netip.Addr        // address of the trunk
	callID, tag     string            // SIP Call-ID and tag
	ticket          string            // set if another node transferred the call
	id              string            // our ID for this call
	headers         map[string]string // attributes derived from SIP headers
}

// matches reports whether a rule applies to this call, ignoring its PIN.
func (c caller) matches(r *livekit.SIPDispatchRuleInfo) bool {
	return registry.Among(r.TrunkIds, c.trunk) && registry.Among(r.InboundNumbers, c.calling) && registry.Among(r.Numbers, c.called)
}

// choose returns the best of the rules that have the caller's PIN, or nil. As on LiveKit's server, rules for a specific
// trunk or calling number take precedence over catch-all rules, and direct rules over other kinds.
func (c caller) choose(rules []*livekit.SIPDispatchRuleInfo) (best *livekit.SIPDispatchRuleInfo) {
	order := func(r *livekit.SIPDispatchRuleInfo) (n int) {
		if len(r.TrunkIds) == 0 {
			n += 4
		}
		if len(r.InboundNumbers) == 0 {
			n += 2
		}
		if r.Rule.GetDispatchRuleDirect() == nil {
			n++
		}
		return n
	}
	for _, r := range rules {
		if c.matches(r) && (best == nil || order(r) < order(best)) {
			best = r
		}
	}
	return best
}

// room returns the name of the caller's room; random makes it unique.
func (c caller) room(r *livekit.SIPDispatchRuleInfo, random string) string {
	join := func(parts ...string) string {
		return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), "_")
	}
	if d := r.GetRule().GetDispatchRuleIndividual(); d != nil {
		if d.NoRandomness {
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
	if r.HidePhoneNumber && len(c.calling) > visibleDigits {
		return c.calling[len(c.calling)-visibleDigits:]
	}
	return c.calling
}

// participant returns the LiveKit participant info for the caller.
func (c caller) participant(r *livekit.SIPDispatchRuleInfo) *livekit.ParticipantInfo {
	attributes := make(map[string]string)
	maps.Copy(attributes, r.Attributes)
	maps.Copy(attributes, c.headers)
	maps.Copy(attributes, map[string]string{
		"sip.callID": c.id, "sip.callIDFull": c.callID, "sip.callTag": c.tag, "sip.trunkID": c.trunk, "sip.ruleID": r.SipDispatchRuleId,
		"sip.callStatus": "active",
	})
	identity := c.calling
	if r.HidePhoneNumber {
		sum := sha256.Sum256([]byte(c.calling + "\x00" + c.id)) // salted with the call ID so that the number cannot be brute-forced
		identity = hex.EncodeToString(sum[:8])
	} else {
		attributes["sip.phoneNumber"], attributes["sip.trunkPhoneNumber"], attributes["sip.hostname"] = c.calling, c.called, c.host
	}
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
