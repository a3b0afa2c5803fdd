package cutover

import (
	"context"
	"fmt"
	"time"

	"maille/node/sip/registry"
	"maille/node/util/pause"
	"maille/proto/livekit"
)

// The methods of this file implement sip.Upstream.

// pinRefreshInterval limits how often a node lists LiveKit's dispatch rules, which it does only while a caller is at its
// PIN prompt. A caller needs longer than that to enter a PIN.
const pinRefreshInterval = time.Second

type rulesByPIN = map[string][]*livekit.SIPDispatchRuleInfo

// SIPAddress returns cutover.sip.
func (s *Service) SIPAddress() string { return s.deps.Config.Cutover.SIP }

// RulesByPIN returns LiveKit's dispatch rules as last listed, and has them listed again.
func (s *Service) RulesByPIN() rulesByPIN {
	select {
	case s.pinsWanted <- struct{}{}:
	default:
	}
	return *s.pins.Load()
}

// refreshPINs keeps the last list while LiveKit's API is down. The sweep reports that.
func (s *Service) refreshPINs() {
	for {
		select {
		case <-s.ctx.Done():
			return
		case <-s.pinsWanted:
		}
		if pins, err := s.livekit.rulesByPIN(s.ctx); err == nil {
			s.pins.Store(&pins)
		}
		pause.For(s.ctx, pinRefreshInterval)
	}
}

func (u *upstream) rulesByPIN(ctx context.Context) (rulesByPIN, error) {
	ctx, cancel := context.WithTimeout(ctx, connectTimeout)
	defer cancel()
	var list livekit.ListSIPDispatchRuleResponse
	if err := u.call(ctx, listRules, new(livekit.ListSIPDispatchRuleRequest), &list); err != nil {
		return nil, err
	}
	pins := make(rulesByPIN)
	for _, rule := range list.Items {
		if pin := registry.PINOf(rule); pin != "" {
			pins[pin] = append(pins[pin], rule)
		}
	}
	return pins, nil
}

// AdmitCall assigns the room of a direct rule to LiveKit, unless it is maille's. The rooms of other rules get their names
// from LiveKit.
func (s *Service) AdmitCall(ctx context.Context, rule *livekit.SIPDispatchRuleInfo) error {
	room := rule.GetRule().GetDispatchRuleDirect().GetRoomName()
	if room == "" {
		return nil
	}
	found, err := s.sideOf(ctx, room, opens, livekitSide)
	if err == nil && found != livekitSide {
		return fmt.Errorf("LiveKit has a dispatch rule for room %q, which maille serves", room)
	}
	return err
}
