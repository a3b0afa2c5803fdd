package phone

import (
	"context"
	"crypto/rand"
	"fmt"
	mathrand "math/rand/v2"
	"time"

	"github.com/emiago/sipgo/sip"
	"google.golang.org/protobuf/proto"

	"maille/node/api"
	"maille/proto/livekit"
)

const (
	// transfers is where callers are in the shared entries who are on their way to another node.
	transfers = api.SIPEntries + "transfer/"
	// ticketParameter is the parameter of the SIP address by which the other node knows them.
	ticketParameter = "ticket"
	// transferWithin is how long that may take.
	transferWithin = 30 * time.Second
	// transferTime is how long before the end of a drain the calls are transferred.
	transferTime = 5 * time.Second
)

// Drain takes no more calls. It waits for those that there are, and shortly before the limit transfers the rest to other
// nodes, if their trunks can do that. It returns when no call is left, at the limit, or when ctx ends.
func (s *Service) Drain(ctx context.Context, limit time.Duration) {
	s.mu.Lock()
	s.drains = true
	s.mu.Unlock()
	if s.empty(ctx, max(limit-transferTime, 0)) {
		return
	}
	s.mu.Lock()
	for _, c := range s.calls {
		c.start(c.transfer)
	}
	s.mu.Unlock()
	s.empty(ctx, transferTime)
}

// Undrain takes calls again.
func (s *Service) Undrain() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.drains = false
}

// empty waits until there is no call; false if there still is one after some time.
func (s *Service) empty(ctx context.Context, within time.Duration) bool {
	late := time.NewTimer(within)
	defer late.Stop()
	for {
		s.mu.Lock()
		n, ended := len(s.calls), s.ended
		s.mu.Unlock()
		if n == 0 {
			return true
		}
		select {
		case <-ended:
		case <-late.C:
			return false
		case <-ctx.Done():
			return false
		}
	}
}

// transfer has the trunk call another node, which lets the caller into the same meeting without a code. The address has a
// ticket for that, valid once: numbers prove nothing, as many callers have the same, or none.
func (c *call) transfer() {
	s := c.service
	others, where := s.cfg.Others(), c.place.Load()
	if len(others) == 0 || where == nil || c.out != nil { // the trunk calls no node for a call that came from one
		return
	}
	next := caller{trunk: c.who.trunk, ticket: rand.Text()}
	to := c.ua.ContactHDR.Address.Clone() // with the port and the transport of this call
	to.User, to.Host = c.who.called, others[mathrand.IntN(len(others))]
	to.UriParams.Add(ticketParameter, next.ticket)
	b, err := proto.Marshal(where)
	if err == nil {
		err = s.cfg.Shared.Put(next.transferKey(c.muted.Load()), b, transferWithin)
	}
	if err == nil {
		var res *sip.Response
		if res, err = c.request(sip.REFER, sip.NewHeader("Refer-To", "<"+to.String()+">")); err == nil && !res.IsSuccess() {
			err = fmt.Errorf("the trunk refuses: %d %s", res.StatusCode, res.Reason)
		}
	}
	c.log.Info("call transferred", "to", to.Host, "err", err)
}

func (c caller) transferKey(muted bool) string {
	return fmt.Sprintf("%s%s/%s/muted=%t", transfers, c.trunk, c.ticket, muted)
}

// redeem lets a caller in whom another node has sent here, muted if they were there. It returns false for others.
func (c *call) redeem() bool {
	if c.who.ticket == "" {
		return false
	}
	for _, muted := range []bool{false, true} {
		rule := new(livekit.SIPDispatchRuleInfo)
		if b, ok := c.service.cfg.Shared.Get(c.who.transferKey(muted)); ok && proto.Unmarshal(b, rule) == nil {
			c.service.cfg.Shared.Delete(c.who.transferKey(muted))
			c.muted.Store(muted)
			c.enter(rule)
			return true
		}
	}
	return false
}
