package sip

import (
	"context"
	"crypto/rand"
	"fmt"
	mathrand "math/rand/v2"
	"net"
	"time"

	"maille/node/sip/siptext"
	"maille/node/store"
	"maille/proto/livekit"
)

const (
	// ticketParameter is the SIP URI parameter that identifies a transferred caller to the new node.
	ticketParameter = "ticket"
	// ticketTTL is how long a transfer ticket stays valid.
	ticketTTL = 30 * time.Second
	// transferLeadTime is how long before the drain deadline the remaining calls are transferred.
	transferLeadTime = 5 * time.Second
	// maxTickets and maxTicketsSize are large enough for ten fully loaded nodes to drain at the same time.
	maxTickets     = 10 * maxCalls
	maxTicketsSize = 16 << 20
)

// ticketKind is the store kind for transfer tickets. Each ticket holds the dispatch rule with which a transferred
// caller rejoins their room on the new node.
var ticketKind = store.Kind{Name: "SIP call transfers", Prefix: "sip/transfer/", MaxEntries: maxTickets, MaxBytes: maxTicketsSize, Life: ticketTTL}

// Drain stops accepting calls and waits for active calls to end. Shortly before limit expires, it transfers the
// remaining calls to other nodes if their trunks support transfers. It returns when no calls are left, limit expires or
// ctx is done.
func (s *Service) Drain(ctx context.Context, limit time.Duration) {
	s.mu.Lock()
	s.draining = true
	s.mu.Unlock()
	if s.waitIdle(ctx, max(limit-transferLeadTime, 0)) {
		return
	}
	s.mu.Lock()
	for _, c := range s.calls {
		if rule := c.rejoinRule.Load(); rule != nil {
			c.start(func() { c.transferTo(rule) })
		}
	}
	s.mu.Unlock()
	s.waitIdle(ctx, transferLeadTime)
}

// Undrain resumes accepting calls.
func (s *Service) Undrain() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.draining = false
}

// waitIdle waits until there are no active calls. It returns false if calls remain after the timeout.
func (s *Service) waitIdle(ctx context.Context, timeout time.Duration) bool {
	timer := time.NewTimer(timeout)
	defer timer.Stop()
	for {
		s.mu.Lock()
		n, ended := len(s.calls), s.ended
		s.mu.Unlock()
		if n == 0 {
			return true
		}
		select {
		case <-ended:
		case <-timer.C:
			return false
		case <-ctx.Done():
			return false
		}
	}
}

// transferTo asks the trunk to call another node, which admits the caller to the room of a direct rule without a PIN. It
// returns when the transfer or the call has ended. The target URI carries a single-use ticket, because the calling number
// cannot identify the caller: many callers share a number or withhold it.
func (c *call) transferTo(where *livekit.SIPDispatchRuleInfo) {
	s := c.service
	others := s.otherHosts(where)
	if len(others) == 0 || c.out != nil { // a trunk does not transfer an outbound call back to a node
		return
	}
	next := caller{trunk: c.caller.trunk, ticket: rand.Text()}
	to := c.ua.ContactHDR.Address.Clone() // keeps this call's port and transport
	to.User, to.Host = siptext.EscapeUser(c.caller.rawCalled), others[mathrand.IntN(len(others))]
	to.UriParams.Add(ticketParameter, next.ticket)
	var t *transfer
	err := s.tickets.Put(next.ticketID(c.muted.Load()), where)
	if err == nil {
		t, err = c.startTransfer(&transfer{target: "<" + to.String() + ">", timeout: ticketTTL})
	}
	if err == nil {
		err = t.awaitAcceptance()
	}
	if err != nil {
		c.log.Warn("call not transferred to another node", "to", to.Host, "err", err)
		return
	}
	c.log.Info("call transferred", "to", to.Host)
	<-t.done
}

// otherHosts returns the hosts of the other nodes that can take over a call in the room of a direct rule.
func (s *Service) otherHosts(rule *livekit.SIPDispatchRuleInfo) (hosts []string) {
	for _, m := range s.otherNodes(rule.Rule.GetDispatchRuleDirect().GetRoomName(), rule) {
		if host, _, err := net.SplitHostPort(m.Link); err == nil {
			hosts = append(hosts, host)
		}
	}
	return hosts
}

func (c caller) ticketID(muted bool) string {
	return fmt.Sprintf("%s/%s/muted=%t", c.trunk, c.ticket, muted)
}

// hasTicket reports whether another node has transferred a caller to this one.
func (s *Service) hasTicket(who caller) bool {
	_, unmuted := s.tickets.Get(who.ticketID(false))
	_, muted := s.tickets.Get(who.ticketID(true))
	return unmuted || muted
}

// redeem admits a caller who was transferred from another node, and restores their mute state. It returns false if the
// caller has no valid ticket.
func (c *call) redeem() bool {
	if c.caller.ticket == "" {
		return false
	}
	for _, muted := range []bool{false, true} {
		if rule, ok := c.service.tickets.Get(c.caller.ticketID(muted)); ok {
			c.service.tickets.Delete(c.caller.ticketID(muted))
			c.muted.Store(muted)
			c.redeemed.Store(true)
			c.enter(rule)
			return true
		}
	}
	return false
}
