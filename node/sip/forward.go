package sip

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/sip/dsp"
	"maille/node/sip/prompts"
	"maille/node/sip/registry"
	"maille/proto/livekit"
)

// A caller whose PIN belongs to another SIP server is forwarded: the node calls that server with the caller's numbers,
// enters the PIN, and then bridges the two calls as a back-to-back user agent. Unlike a transfer, this needs nothing from
// the trunk, and the caller enters the PIN only once.

// Upstream is a SIP server with dispatch rules of its own, such as LiveKit's during a cutover.
type Upstream interface {
	// SIPAddress returns its host, with an optional port.
	SIPAddress() string
	// RulesByPIN returns its dispatch rules that have a PIN, and does not block. The result must not be changed.
	RulesByPIN() map[string][]*livekit.SIPDispatchRuleInfo
	// AdmitCall returns an error unless a call may open the room of one of these rules there.
	AdmitCall(ctx context.Context, rule *livekit.SIPDispatchRuleInfo) error
}

// UseUpstream forwards the callers who enter one of u's PINs. Call it before Start.
func (s *Service) UseUpstream(u Upstream) { s.upstream.Store(&u) }

const (
	// upstreamPrefix starts the ID of the upstream's rules, also in a transfer ticket. No ID of the registry has it.
	upstreamPrefix = "upstream/"
	// forwardedHeader marks a forwarded call, so that an upstream address that leads back to the nodes fails immediately.
	forwardedHeader = "Maille-Forwarded"
	// forwardTimeout limits how long the upstream may take to answer. It answers before it asks for a PIN.
	forwardTimeout = 15 * time.Second
)

// withUpstream extends a menu with the upstream's PINs. The node's own rules come first.
func (s *Service) withUpstream(who caller, t *trunk, m menu) menu {
	upstream := s.upstream.Load()
	if upstream == nil {
		return m
	}
	// A rule's trunk IDs name the upstream's trunks, so only the upstream can check them.
	applies := func(r *livekit.SIPDispatchRuleInfo) bool {
		return who.matchesNumbers(r) && s.registry.Permits(r, t.SipTrunkId, t.Name)
	}
	find, longest := m.find, m.longest
	m.find = func(pin string) *livekit.SIPDispatchRuleInfo {
		if own := find(pin); own != nil {
			return own
		}
		rules := (*upstream).RulesByPIN()[pin]
		i := slices.IndexFunc(rules, applies)
		if i < 0 {
			return nil
		}
		rule := proto.CloneOf(rules[i])
		rule.SipDispatchRuleId = upstreamPrefix + rule.SipDispatchRuleId
		return rule
	}
	m.longest = func() int {
		n := longest()
		for pin, rules := range (*upstream).RulesByPIN() {
			if len(pin) > n && slices.ContainsFunc(rules, applies) {
				n = len(pin)
			}
		}
		return n
	}
	return m
}

func isUpstreamRule(r *livekit.SIPDispatchRuleInfo) bool {
	return strings.HasPrefix(r.SipDispatchRuleId, upstreamPrefix)
}

// bridge is the state that the two legs of a forwarded call share. Each leg runs its own media loop, which plays the
// other leg's audio.
type bridge struct {
	caller *call
	onward atomic.Pointer[call] // the call to the upstream; nil until the PIN has been entered
	failed atomic.Bool          // the onward call has ended before that
	pin    pinSender            // owned by the onward call's media loop
}

// other returns the leg that c is connected to, or nil.
func (b *bridge) other(c *call) *call {
	onward := b.onward.Load()
	if onward == c {
		return b.caller
	}
	return onward
}

// forward starts the onward call in the background. The caller is on hold until it is connected.
func (c *call) forward(rule *livekit.SIPDispatchRuleInfo) {
	b := &bridge{caller: c, pin: pinSender{digits: registry.PINOf(rule) + "#"}}
	c.bridge = b
	c.waiting.Store(false)
	if rule.Rule.GetDispatchRuleDirect() != nil { // any other rule would open a new room after a transfer
		c.rejoinRule.Store(rule)
	}
	c.start(func() {
		err := c.callUpstream(rule)
		switch {
		case b.onward.Load() != nil:
			c.cancel(errHungUp)
		case c.ctx.Err() == nil:
			c.log.Warn("caller not forwarded; check cutover.sip and LiveKit's inbound trunk", "err", excerpt(err))
			b.failed.Store(true)
		}
	})
}

// callUpstream runs the onward call, and returns why it has ended.
func (c *call) callUpstream(rule *livekit.SIPDispatchRuleInfo) error {
	s, upstream := c.service, c.service.upstream.Load()
	if upstream == nil {
		return errors.New("the caller was transferred from another node, but this node has no cutover.sip")
	}
	if err := (*upstream).AdmitCall(c.ctx, rule); err != nil {
		return err
	}
	// The address comes from the configuration, so the destination policy does not apply.
	trunk := &livekit.SIPOutboundTrunkInfo{Address: (*upstream).SIPAddress()}
	onward, err := s.newOutgoing(c.ctx, c.onwardRequest(), trunk, func(netip.Addr) error { return nil })
	if err != nil {
		return err
	}
	onward.bridge, onward.log = c.bridge, c.log.With("leg", "onward")
	if err := s.add(onward, arrival{}); err != nil {
		s.failures.countRefusal(err)
		onward.discard()
		return err
	}
	defer s.remove(onward)
	defer onward.close()
	defer context.AfterFunc(c.ctx, func() { onward.cancel(errHungUp) })()
	onward.start(onward.media.read)
	err = errPanicked
	_ = onward.unit.Do(func() { err = onward.runOnward() })
	return err
}

// onwardRequest describes the call as the trunk has delivered it, and keeps a withheld number from the upstream.
func (c *call) onwardRequest() *livekit.CreateSIPParticipantRequest {
	q := &livekit.CreateSIPParticipantRequest{
		SipCallTo: c.caller.called, SipNumber: c.caller.calling, Headers: map[string]string{forwardedHeader: "1"},
		Media: &livekit.SIPMediaConfig{Encryption: new(c.media.encryption())},
	}
	if c.caller.withheld || q.SipNumber == "" { // LiveKit derives the identity from it, so it must be unique
		q.SipNumber = anonymous + "-" + c.caller.opaqueID()
	}
	return q
}

// encryption returns the setting with which another call is as well protected as this one.
func (l *rtpSession) encryption() livekit.SIPMediaEncryption {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.srtpOnly:
		return livekit.SIPMediaEncryption_SIP_MEDIA_ENCRYPT_REQUIRE
	case l.params.encrypted():
		return livekit.SIPMediaEncryption_SIP_MEDIA_ENCRYPT_ALLOW
	}
	return livekit.SIPMediaEncryption_SIP_MEDIA_ENCRYPT_DISABLE
}

func (c *call) runOnward() error {
	ctx, cancel := context.WithTimeout(c.ctx, forwardTimeout)
	defer cancel()
	if err := (<-c.invite(ctx).answer).err; err != nil {
		c.awaitWithdrawal()
		return err
	}
	c.serve()
	return context.Cause(c.ctx)
}

// renderBridged fills out with the next 20 ms for this leg.
func (c *call) renderBridged(now int64, out *dsp.Frame) {
	b := c.bridge
	if other := b.other(c); other != nil {
		if c.prompter.idle() {
			c.prompter.say("") // ends the music
		}
		other.media.play(now, out)
		return
	}
	var in dsp.Frame
	c.media.play(now, &in)
	if c == b.caller {
		return
	}
	c.dtmf.add(b.pin.next(&in))
	if b.pin.digits == "" && c.dtmf.idle() {
		b.onward.Store(c)
		c.service.counts.add(forwarded)
		c.log.Info("caller forwarded")
	}
}

// tendBridge releases a caller whose onward call has failed.
func (c *call) tendBridge() {
	if c.bridge.failed.Load() {
		c.perform(action{say: prompts.Bye, end: true})
	}
}
