package sip

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/emiago/sipgo/sip"
)

// ackTimeout is how long the remote party has to acknowledge the answer. No audio is sent until then, because an attacker
// who spoofs a trunk's address could otherwise direct the audio to any destination.
const ackTimeout = 10 * time.Second

// respondUntilACK retransmits the response to an INVITE until it is acknowledged (RFC 3261 section 13.3.1.4), and
// returns the ACK.
func (c *call) respondUntilACK(tx sip.ServerTransaction, req *sip.Request, res *sip.Response) (*sip.Request, error) {
	first, cseq, acks := req == c.dialog.invite, req.CSeq().SeqNo, make(chan *sip.Request, 1)
	c.dialog.update(func(d *dialog) { d.acks[cseq] = acks })
	defer c.dialog.update(func(d *dialog) { delete(d.acks, cseq) })
	timeout := time.NewTimer(ackTimeout)
	defer timeout.Stop()
	for wait := sip.T1; ; wait = min(2*wait, sip.T2) {
		if err := tx.Respond(res); err != nil { // for example, because a CANCEL came first
			return nil, err
		}
		if first {
			c.needsBYE.Store(true)
			first = false
		}
		select {
		case ack := <-acks:
			return ack, nil
		case ack := <-tx.Acks(): // some phones reuse the INVITE's branch
			return ack, nil
		case <-time.After(wait):
		case <-timeout.C:
			return nil, errNoACK
		case <-c.ctx.Done():
			return nil, context.Cause(c.ctx)
		}
	}
}

func (c *call) onAck(req *sip.Request, _ sip.ServerTransaction) {
	c.dialog.update(func(d *dialog) {
		select {
		case d.acks[req.CSeq().SeqNo] <- req:
		default: // nothing is waiting for this ACK any more
		}
	})
}

// acknowledge sends the ACK for the 2xx response of an INVITE in dialog d (RFC 3261 section 13.2.2.4). A retransmitted
// response shows that the ACK did not arrive, so it is then sent to the next hop.
func (c *call) acknowledge(d *dialog, a attempt) error {
	p := d.currentPath()
	hops := c.hops(context.Background(), p)
	ack := d.newRequest(p, sip.ACK, a.req.CSeq().SeqNo)
	sip.CopyHeaders("Authorization", a.req, ack)
	sip.CopyHeaders("Proxy-Authorization", a.req, ack)
	var sent atomic.Uint32
	send := func() (err error) {
		for range hops {
			h := hops[int(sent.Add(1)-1)%len(hops)]
			if err = c.ua.server.write(h, ack.Clone()); err == nil {
				d.update(func(d *dialog) { d.path.proven = h })
				break
			}
		}
		return err
	}
	a.tx.OnRetransmission(func(res *sip.Response) {
		if toTag(res) == d.remoteTag() {
			_ = c.unit.Do(func() { _ = send() }) // the next retransmission causes another attempt
		}
	})
	return send()
}

func toTag(m sip.Message) string {
	if to := m.To(); to != nil {
		return to.Params.GetOr("tag", "")
	}
	return ""
}
