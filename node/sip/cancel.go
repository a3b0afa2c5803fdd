package sip

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/emiago/sipgo/sip"
)

// maxForks limits the further answers to one INVITE that are acknowledged and hung up on. Only phones that answer before
// a forking proxy has canceled them send one.
const maxForks = 4

// withdraw ends an INVITE transaction that is no longer wanted (RFC 3261 section 9.1). A CANCEL may be sent only after a
// provisional response, and the phone can answer before it arrives.
func (c *call) withdraw(a attempt) {
	c.service.dialed.add(a.hop.addr.Addr())
	defer c.service.dialed.remove(a.hop.addr.Addr())
	var canceled <-chan *sip.Response // nil until the CANCEL has been sent
	timeout := time.NewTimer(sip.Timer_B)
	defer timeout.Stop()
	for {
		if a.res != nil && canceled == nil {
			if tx, err := c.sendCancel(a); err == nil {
				defer tx.Terminate()
				canceled = tx.Responses()
				timeout.Reset(sip.Timer_B)
			}
		}
		select {
		case a.res = <-a.tx.Responses():
			if a.res.IsSuccess() {
				c.dismissForks(a)
				c.dismiss(a)
			}
			if !a.res.IsProvisional() {
				return
			}
		case <-canceled: // only the INVITE's response tells whether the CANCEL was in time
		case <-a.tx.Done():
			return
		case <-timeout.C:
			a.tx.Terminate()
			return
		}
	}
}

func (c *call) sendCancel(a attempt) (sip.ClientTransaction, error) {
	req := sip.NewRequest(sip.CANCEL, a.req.Recipient)
	for _, name := range []string{"Via", "Route", "From", "To", "Call-ID"} {
		sip.CopyHeaders(name, a.req, req)
	}
	req.AppendHeader(&sip.CSeqHeader{SeqNo: a.req.CSeq().SeqNo, MethodName: sip.CANCEL})
	ctx, cancel := context.WithTimeout(context.Background(), failoverTimeout)
	defer cancel()
	return c.ua.server.startTransaction(ctx, a.hop, req)
}

// dismiss acknowledges an unwanted answer and hangs up on it (RFC 3261 section 13.2.2.4).
func (c *call) dismiss(a attempt) {
	d := outboundDialog(a)
	if c.acknowledge(d, a) == nil {
		_, _ = c.requestIn(context.Background(), d, sip.BYE, nil) // nothing more can be done
	}
}

// dismissForks hangs up on the other phones that answer an INVITE which has already been answered.
func (c *call) dismissForks(a attempt) {
	var mu sync.Mutex // guards tags
	tags := []string{toTag(a.res)}
	isNew := func(tag string) bool {
		mu.Lock()
		defer mu.Unlock()
		if len(tags) > maxForks || slices.Contains(tags, tag) {
			return false
		}
		tags = append(tags, tag)
		return true
	}
	a.tx.OnRetransmission(func(res *sip.Response) {
		if isNew(toTag(res)) {
			_ = c.unit.Do(func() { c.dismiss(attempt{hop: a.hop, req: a.req, tx: a.tx, res: res}) })
		}
	})
}
