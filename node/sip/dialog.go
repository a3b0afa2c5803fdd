package sip

import (
	"context"
	"fmt"
	"time"

	"github.com/emiago/sipgo"
	"github.com/emiago/sipgo/sip"
)

const (
	// ackTimeout is how long the remote party has to acknowledge the answer. No audio is sent until then, because an
	// attacker who spoofs a trunk's address could otherwise direct the audio to any destination.
	ackTimeout = 10 * time.Second
	// requestTimeout is how long the remote party has to respond to a request.
	requestTimeout = 5 * time.Second
)

// dialog is the SIP dialog of a call.
type dialog struct {
	id       string
	remote   sip.Uri // Request-URI for in-dialog requests
	do       func(context.Context, *sip.Request) (*sip.Response, error)
	invite   *sip.Request // the phone's INVITE; nil for outbound calls
	answered func(*sip.Response)
}

func inboundDialog(s *sipgo.DialogServerSession) *dialog {
	return &dialog{
		id: s.ID, remote: s.InviteRequest.Contact().Address, do: s.Do, invite: s.InviteRequest,
		answered: func(res *sip.Response) { s.InviteResponse = res },
	}
}

// Each request handler in this file runs in its own goroutine.

// applyOffer applies the SDP offer in req, if there is one.
func (c *call) applyOffer(req *sip.Request) error {
	if sdp := sdpOf(req); sdp != nil {
		return c.media.acceptOffer(sdp)
	}
	return nil
}

// okResponse builds the 200 OK for a request that sets up or modifies the call.
func (c *call) okResponse(req *sip.Request, sdp []byte) *sip.Response {
	res := sip.NewSDPResponseFromRequest(req, sdp)
	contact := c.ua.ContactHDR
	res.AppendHeader(&contact)
	for _, h := range headers(c.trunk.Headers) {
		res.AppendHeader(h)
	}
	return res
}

// confirm accepts an INVITE. Some phone systems send an INVITE without SDP, in which case the response carries the
// offer and the ACK carries the answer (RFC 3261 section 13.2.1).
func (c *call) confirm(tx sip.ServerTransaction, req *sip.Request) error {
	if sdpOf(req) != nil {
		_, err := c.respondUntilACK(tx, req, c.okResponse(req, c.media.answer()))
		return err
	}
	ack, err := c.respondUntilACK(tx, req, c.okResponse(req, c.media.offer()))
	if err != nil {
		return err
	}
	return c.media.acceptAnswer(sdpOf(ack))
}

// respondUntilACK retransmits the response to an INVITE until it is acknowledged (RFC 3261 section 13.3.1.4), and
// returns the ACK.
func (c *call) respondUntilACK(tx sip.ServerTransaction, req *sip.Request, res *sip.Response) (*sip.Request, error) {
	first := req == c.dialog.invite
	if first {
		c.dialog.answered(res)
	}
	timeout := time.NewTimer(ackTimeout)
	defer timeout.Stop()
	for wait := sip.T1; ; wait = min(2*wait, sip.T2) {
		if err := tx.Respond(res); err != nil {
			return nil, err
		}
		if first {
			c.needsBYE.Store(true)
			first = false
		}
		retransmit := time.NewTimer(wait)
		select {
		case ack := <-c.acks:
			retransmit.Stop()
			if ack.CSeq().SeqNo == req.CSeq().SeqNo {
				return ack, nil
			}
		case <-retransmit.C:
		case <-timeout.C:
			return nil, errNoACK
		case <-c.ctx.Done():
			return nil, context.Cause(c.ctx)
		}
	}
}

func (c *call) onAck(req *sip.Request, _ sip.ServerTransaction) {
	select {
	case c.acks <- req:
	default: // nothing is waiting for an ACK any more
	}
}

func (c *call) onBye(req *sip.Request, tx sip.ServerTransaction) {
	c.needsBYE.Store(false)
	respond(req, tx, sip.StatusOK, "OK")
	c.cancel(errHungUp)
}

// onInfo receives DTMF digits from systems that send them in SIP INFO instead of RTP.
func (c *call) onInfo(req *sip.Request, tx sip.ServerTransaction) {
	defer respond(req, tx, sip.StatusOK, "OK") // respond last to keep digits in order: the next INFO runs in another goroutine
	kind := req.ContentType()
	if kind == nil || len(req.Body()) > maxNumber {
		return
	}
	c.media.receiveInfo(kind.Value(), string(req.Body()))
}

func (c *call) respondOK(req *sip.Request, tx sip.ServerTransaction) {
	respond(req, tx, sip.StatusOK, "OK")
}

// onNotify handles a progress report for a call transfer (RFC 3515). The body is the status line of the new call.
func (c *call) onNotify(req *sip.Request, tx sip.ServerTransaction) {
	respond(req, tx, sip.StatusOK, "OK")
	code := 0
	if _, err := fmt.Sscanf(string(req.Body()), "SIP/2.0 %d", &code); err != nil || code < 200 {
		return
	}
	select {
	case c.transferStatus <- code:
	default: // nothing is waiting for the transfer result any more
	}
	if code < 300 {
		c.cancel(errTransferred)
	}
}

// onUpdate handles an UPDATE or a re-INVITE. These put the call on hold, redirect its media, or change nothing and only
// check that this side is still alive.
func (c *call) onUpdate(req *sip.Request, tx sip.ServerTransaction) {
	switch err := c.applyOffer(req); {
	case err != nil:
		c.log.Info("re-INVITE or UPDATE rejected", "err", err)
		respond(req, tx, sip.StatusNotAcceptableHere, "Not Acceptable Here")
	case req.IsInvite():
		_ = c.confirm(tx, req) // on failure, the remote party retries or ends the call
	case sdpOf(req) != nil:
		_ = tx.Respond(c.okResponse(req, c.media.answer())) // the remote party handles a failure here too
	default:
		c.respondOK(req, tx)
	}
}

func (c *call) request(method sip.RequestMethod, headers ...sip.Header) (*sip.Response, error) {
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout)
	defer cancel()
	req := sip.NewRequest(method, c.dialog.remote)
	for _, h := range headers {
		req.AppendHeader(h)
	}
	return c.dialog.do(ctx, req)
}

// hangUp sends BYE, unless the call was never answered or is already over.
func (c *call) hangUp() {
	if !c.needsBYE.Swap(false) {
		return
	}
	if _, err := c.request(sip.BYE, c.fromAttributes()...); err != nil {
		c.log.Info("the remote party did not respond to BYE", "err", err)
	}
}

// probe sends OPTIONS and ends the call if the remote party does not recognize the call or does not respond.
func (c *call) probe() {
	res, err := c.request(sip.OPTIONS)
	if err != nil || res.StatusCode == sip.StatusCallTransactionDoesNotExists || res.StatusCode == sip.StatusRequestTimeout {
		c.cancel(errGone)
	}
}
