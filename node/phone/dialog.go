package phone

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/emiago/sipgo"
	"github.com/emiago/sipgo/sip"
)

const (
	// ackWithin is how long the other side may take to acknowledge the answer. Until then no sound is sent, because
	// whoever forged the address of a trunk would choose where to.
	ackWithin = 10 * time.Second
	// requestWithin is how long the other side may take to answer a request.
	requestWithin = 5 * time.Second
)

// dialog is the signalling of a call.
type dialog struct {
	id       string
	remote   sip.Uri // where requests are addressed to
	do       func(context.Context, *sip.Request) (*sip.Response, error)
	invite   *sip.Request // of the phone; nil if this node called
	answered func(*sip.Response)
}

func taken(s *sipgo.DialogServerSession) *dialog {
	return &dialog{
		id: s.ID, remote: s.InviteRequest.Contact().Address, do: s.Do, invite: s.InviteRequest,
		answered: func(res *sip.Response) { s.InviteResponse = res },
	}
}

// The functions that take requests run in goroutines of their own.

var errUnencrypted = errors.New("the trunk needs SRTP, and the offer has none")

// takeOffer uses the SDP offer of a request, if it has one.
func (c *call) takeOffer(req *sip.Request) error {
	if len(req.Body()) == 0 {
		return nil
	}
	t, err := read(req.Body(), codecs)
	if err != nil {
		return err
	}
	if t.suite == "" && (c.trunk.needsSRTP() || c.out != nil && c.out.key != nil) {
		return errUnencrypted
	}
	return c.line.use(t)
}

// accepted returns the response to a request that begins or changes the call.
func (c *call) accepted(req *sip.Request, sdp []byte) *sip.Response {
	res := sip.NewSDPResponseFromRequest(req, sdp)
	contact := c.ua.ContactHDR
	res.AppendHeader(&contact)
	for _, h := range headers(c.trunk.Headers) {
		res.AppendHeader(h)
	}
	return res
}

// confirm accepts an INVITE. If that has no SDP, as from some phone systems, the response has the offer and the ACK
// has the answer (RFC 3261 section 13.2.1).
func (c *call) confirm(tx sip.ServerTransaction, req *sip.Request) error {
	if len(req.Body()) > 0 {
		_, err := c.repeat(tx, req, c.accepted(req, c.line.answer()))
		return err
	}
	sdp, key := c.line.offer(c.trunk.needsSRTP())
	ack, err := c.repeat(tx, req, c.accepted(req, sdp))
	if err != nil {
		return err
	}
	t, err := agreed(ack.Body(), key)
	if err != nil {
		return err
	}
	return c.line.use(t)
}

// repeat sends the response to an INVITE until it is acknowledged (RFC 3261 section 13.3.1.4), and returns the ACK.
func (c *call) repeat(tx sip.ServerTransaction, req *sip.Request, res *sip.Response) (*sip.Request, error) {
	if req == c.dialog.invite {
		c.dialog.answered(res)
	}
	late := time.NewTimer(ackWithin)
	defer late.Stop()
	for wait := sip.T1; ; wait = min(2*wait, sip.T2) {
		if err := tx.Respond(res); err != nil {
			return nil, err
		}
		again := time.NewTimer(wait)
		select {
		case ack := <-c.acks:
			again.Stop()
			if ack.CSeq().SeqNo == req.CSeq().SeqNo {
				return ack, nil
			}
		case <-again.C:
		case <-late.C:
			return nil, errNoACK
		case <-c.life.Done():
			return nil, context.Cause(c.life)
		}
	}
}

func (c *call) acknowledged(req *sip.Request, _ sip.ServerTransaction) {
	select {
	case c.acks <- req:
	default: // nobody waits for it any more
	}
}

func (c *call) bye(req *sip.Request, tx sip.ServerTransaction) {
	respond(req, tx, sip.StatusOK, "OK")
	c.end(errHungUp)
}

// info takes keys from systems that do not send them in RTP.
func (c *call) info(req *sip.Request, tx sip.ServerTransaction) {
	defer respond(req, tx, sip.StatusOK, "OK") // only then the next key comes, in another goroutine
	kind := req.ContentType()
	if kind == nil || len(req.Body()) > maxNumber {
		return
	}
	if k, ok := infoKey(kind.Value(), string(req.Body())); ok && !c.line.hasEvents() {
		c.line.press(k)
	}
}

func (c *call) fine(req *sip.Request, tx sip.ServerTransaction) { respond(req, tx, sip.StatusOK, "OK") }

// notified hears how the transfer of the call goes (RFC 3515). The body is the status line of the new call.
func (c *call) notified(req *sip.Request, tx sip.ServerTransaction) {
	respond(req, tx, sip.StatusOK, "OK")
	code := 0
	if _, err := fmt.Sscanf(string(req.Body()), "SIP/2.0 %d", &code); err != nil || code < 200 {
		return
	}
	select {
	case c.moved <- code:
	default: // nobody waits for it any more
	}
	if code < 300 {
		c.end(errMoved)
	}
}

// change takes an UPDATE or another INVITE: the call is put on hold, its sound goes elsewhere, or nothing changes and the
// other side wants to know if this one is there.
func (c *call) change(req *sip.Request, tx sip.ServerTransaction) {
	switch err := c.takeOffer(req); {
	case err != nil:
		c.log.Info("change of the call refused", "err", err)
		respond(req, tx, sip.StatusNotAcceptableHere, "Not Acceptable Here")
	case req.IsInvite():
		_ = c.confirm(tx, req) // otherwise the other side asks again, or ends the call
	case len(req.Body()) > 0:
		_ = tx.Respond(c.accepted(req, c.line.answer())) // see above
	default:
		c.fine(req, tx)
	}
}

func (c *call) request(method sip.RequestMethod, headers ...sip.Header) (*sip.Response, error) {
	ctx, cancel := context.WithTimeout(context.Background(), requestWithin)
	defer cancel()
	req := sip.NewRequest(method, c.dialog.remote)
	for _, h := range headers {
		req.AppendHeader(h)
	}
	return c.dialog.do(ctx, req)
}

func (c *call) hangUp() {
	if _, err := c.request(sip.BYE, c.fromAttributes()...); err != nil {
		c.log.Info("the other side did not answer the end of the call", "err", err)
	}
}

// ask ends the call if the other side does not know it, or does not answer at all.
func (c *call) ask() {
	res, err := c.request(sip.OPTIONS)
	if err != nil || res.StatusCode == sip.StatusCallTransactionDoesNotExists || res.StatusCode == sip.StatusRequestTimeout {
		c.end(errGone)
	}
}
