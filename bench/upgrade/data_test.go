package upgrade

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"

	"maille/bench/load/client"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
)

// data is what every node must know.
type data struct {
	trunk    string
	rules    map[string]string // PINs by rule ID
	admitted map[string]string // tokens that must be accepted, by description
	rejected map[string]string // tokens that must be rejected, by description

	lastKey, lastRule string // the next change revokes and deletes these
	changes           int
}

func (s *scenario) createRule(via *node, caller, pin string) string {
	s.t.Helper()
	rule := new(livekit.SIPDispatchRuleInfo)
	must(s.t, via.call("SIP/CreateSIPDispatchRule", &livekit.CreateSIPDispatchRuleRequest{DispatchRule: &livekit.SIPDispatchRuleInfo{
		InboundNumbers: []string{caller},
		Rule: &livekit.SIPDispatchRule{Rule: &livekit.SIPDispatchRule_DispatchRuleDirect{
			DispatchRuleDirect: &livekit.SIPDispatchRuleDirect{RoomName: roomName, Pin: pin},
		}},
	}}, rule))
	s.rules[rule.SipDispatchRuleId] = pin
	return rule.SipDispatchRuleId
}

func (s *scenario) addKey(via *node) string {
	s.t.Helper()
	key := new(adminpb.ChangeKeyResponse)
	must(s.t, via.admin(key, "keys", "add"))
	s.admitted["key "+key.Id] = mint(key.Id, key.Secret, joinClaims("guest"))
	return key.Id
}

// change adds an API key and a dispatch rule, takes back those of the previous change, and removes a participant.
func (s *scenario) change(via *node) {
	s.t.Helper()
	s.changes++
	if s.lastKey != "" {
		must(s.t, via.admin(new(adminpb.ChangeKeyResponse), "keys", "withdraw", s.lastKey))
		s.rejected["key "+s.lastKey] = s.admitted["key "+s.lastKey]
		delete(s.admitted, "key "+s.lastKey)
		must(s.t, via.call("SIP/DeleteSIPDispatchRule", &livekit.DeleteSIPDispatchRuleRequest{SipDispatchRuleId: s.lastRule}, new(livekit.SIPDispatchRuleInfo)))
		delete(s.rules, s.lastRule)
	}
	s.lastKey, s.lastRule = s.addKey(via), s.createRule(via, "+33699", fmt.Sprint(1000+s.changes))

	ctx, cancel := context.WithTimeout(s.t.Context(), stepTimeout)
	defer cancel()
	identity := fmt.Sprint("visitor-", s.changes)
	token := mint(apiKey, apiSecret, joinClaims(identity))
	visitor, err := client.Connect(ctx, client.Options{URL: "ws://" + via.signalAddr(), Token: token})
	must(s.t, err)
	defer visitor.Close()
	must(s.t, visitor.Wait(ctx, "the speaker's audio", func() bool { return len(visitor.Participants()[speakerName].GetTracks()) > 0 }))
	must(s.t, visitor.WaitPackets(ctx, visitor.Participants()[speakerName].Tracks[0].Sid, 10))
	must(s.t, via.call("RoomService/RemoveParticipant", &livekit.RoomParticipantIdentity{Room: roomName, Identity: identity}, new(livekit.RemoveParticipantResponse)))
	s.rejected[identity] = token
	s.webhooks.expect(identity, "participant_joined", "participant_left")
}

// check returns an error if a node has lost any of the data, or has brought back what was deleted.
func (d *data) check(n *node) error {
	trunks, rules := new(livekit.ListSIPInboundTrunkResponse), new(livekit.ListSIPDispatchRuleResponse)
	errs := []error{
		n.call("SIP/ListSIPInboundTrunk", new(livekit.ListSIPInboundTrunkRequest), trunks),
		n.call("SIP/ListSIPDispatchRule", new(livekit.ListSIPDispatchRuleRequest), rules),
	}
	if all := trunks.Items; len(all) != 1 || all[0].SipTrunkId != d.trunk || !slices.Equal(all[0].Numbers, []string{calledNumber}) {
		errs = append(errs, fmt.Errorf("%v has the trunks %v, want %s", n, all, d.trunk))
	}
	pins := make(map[string]string)
	for _, rule := range rules.Items {
		pins[rule.SipDispatchRuleId] = rule.GetRule().GetDispatchRuleDirect().GetPin()
	}
	if !maps.Equal(pins, d.rules) {
		errs = append(errs, fmt.Errorf("%v has the rules %v, want %v", n, pins, d.rules))
	}
	for want, tokens := range map[int]map[string]string{http.StatusOK: d.admitted, http.StatusUnauthorized: d.rejected} {
		for what, token := range tokens {
			if status, body, err := n.request(http.MethodGet, signalPort, "/rtc/validate", token, nil); status != want {
				errs = append(errs, fmt.Errorf("%v answers the token of %s with %d %q (%v), want %d", n, what, status, body, err, want))
			}
		}
	}
	return errors.Join(errs...)
}
