package phone

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"maps"
	"slices"
	"strings"

	"maille/proto/livekit"
)

// caller is what an INVITE says of who calls whom. If this node calls, calling is the number of the phone all the same,
// and called that of the trunk.
type caller struct {
	calling, called string            // numbers
	host            string            // of the calling address
	trunk           string            // id
	callID, tag     string            // of SIP
	ticket          string            // from the node that transferred the call, if one did
	id              string            // of this call
	headers         map[string]string // attributes from those of SIP
}

// matches reports whether a rule is for this call, whatever its code.
func (c caller) matches(r *livekit.SIPDispatchRuleInfo) bool {
	return among(r.TrunkIds, c.trunk) && among(r.InboundNumbers, c.calling) && among(r.Numbers, c.called)
}

// among reports whether a list of numbers or trunks has s. An empty one has all.
func among(list []string, s string) bool {
	return len(list) == 0 || slices.ContainsFunc(list, func(l string) bool { return strings.TrimPrefix(l, "+") == strings.TrimPrefix(s, "+") })
}

// choose returns the rule of a code, "" for one without, or nil. Rules for a trunk or a calling number go before those
// for all, and a direct one before others, as on LiveKit's server.
func (c caller) choose(rules []*livekit.SIPDispatchRuleInfo, code string) (best *livekit.SIPDispatchRuleInfo) {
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
		if c.matches(r) && codeOf(r) == code && (best == nil || order(r) < order(best)) {
			best = r
		}
	}
	return best
}

func codeOf(r *livekit.SIPDispatchRuleInfo) string {
	return r.Rule.GetDispatchRuleDirect().GetPin() + r.Rule.GetDispatchRuleIndividual().GetPin() + r.Rule.GetDispatchRuleCallee().GetPin()
}

// longest returns how many digits the longest code has that this caller can type, 0 if there is none.
func (c caller) longest(rules []*livekit.SIPDispatchRuleInfo) (n int) {
	for _, r := range rules {
		if c.matches(r) {
			n = max(n, len(codeOf(r)))
		}
	}
	return n
}

// room returns the name of the caller's room; random makes it unique.
func (c caller) room(r *livekit.SIPDispatchRuleInfo, random string) string {
	join := func(parts ...string) string {
		return strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), "_")
	}
	if d := r.Rule.GetDispatchRuleIndividual(); d != nil {
		if d.NoRandomness {
			random = ""
		}
		return join(d.RoomPrefix, c.number(r), random)
	}
	if d := r.Rule.GetDispatchRuleCallee(); d != nil {
		if !d.Randomize {
			random = ""
		}
		return join(d.RoomPrefix, c.called, random)
	}
	return r.Rule.GetDispatchRuleDirect().GetRoomName()
}

// shown is how many digits of a hidden number the others see.
const shown = 4

// number returns the calling number as the others may see it.
func (c caller) number(r *livekit.SIPDispatchRuleInfo) string {
	if r.HidePhoneNumber && len(c.calling) > shown {
		return c.calling[len(c.calling)-shown:]
	}
	return c.calling
}

// participant describes the caller in a room, in LiveKit's terms.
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
		sum := sha256.Sum256([]byte(c.calling + "\x00" + c.id)) // with the call's id, or all numbers could be tried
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

// unique returns the identity of a caller whose number somebody else in the room has as well.
func (c caller) unique(r *livekit.SIPDispatchRuleInfo) string {
	return c.participant(r).Identity + "_" + c.id
}
