package sip

import (
	"time"

	"github.com/emiago/sipgo/sip"
)

// Each request handler in this file runs in its own goroutine.

// dispatch passes an in-dialog request to its handler, unless it is out of order or needs an unknown extension.
func (c *call) dispatch(handle func(*call, *sip.Request, sip.ServerTransaction), req *sip.Request, tx sip.ServerTransaction) {
	switch {
	case req.IsAck():
		handle(c, req, tx)
	// A NOTIFY belongs to a subscription and a BYE to the call, and their handlers run concurrently. Neither may displace
	// the other.
	case req.Method != sip.NOTIFY && !c.dialog.receive(req):
		respond(req, tx, sip.StatusInternalServerError, "Request Out of Order")
	case !refuseExtensions(req, tx):
		handle(c, req, tx)
	}
}

// respondEarly answers a request from a phone that is still ringing. A 481 would end the call.
func respondEarly(req *sip.Request, tx sip.ServerTransaction) {
	if req.IsInvite() || req.Method == sip.UPDATE && sdpOf(req) != nil { // this node's offer has no final answer yet
		respond(req, tx, sip.StatusRequestPending, "Request Pending")
		return
	}
	respond(req, tx, sip.StatusOK, "OK")
}

// applyOffer applies the SDP offer in req, if there is one.
func (c *call) applyOffer(req *sip.Request) error {
	if sdp := sdpOf(req); sdp != nil {
		return c.media.acceptOffer(sdp)
	}
	return nil
}

// accept builds the 200 OK for an INVITE or UPDATE, and restarts the session timer. sdp may be nil.
func (c *call) accept(req *sip.Request, sdp []byte) *sip.Response {
	res := sip.NewResponseFromRequest(req, sip.StatusOK, "OK", sdp)
	all := append(capabilities(), sip.HeaderClone(&c.ua.ContactHDR))
	if sdp != nil {
		all = append(all, sip.NewHeader("Content-Type", "application/sdp"))
	}
	c.dialog.update(func(d *dialog) { all = append(all, d.timer.accept(req, time.Now())...) })
	for _, h := range append(all, headers(c.trunk.Headers)...) {
		res.AppendHeader(h)
	}
	return res
}

// confirm accepts an INVITE. Some phone systems send an INVITE without SDP, in which case the response carries the
// offer and the ACK carries the answer (RFC 3261 section 13.2.1).
func (c *call) confirm(tx sip.ServerTransaction, req *sip.Request) error {
	if sdpOf(req) != nil {
		_, err := c.respondUntilACK(tx, req, c.accept(req, c.media.answer()))
		return err
	}
	ack, err := c.respondUntilACK(tx, req, c.accept(req, c.media.offer()))
	if err != nil {
		return err
	}
	return c.media.acceptAnswer(sdpOf(ack))
}

func (c *call) onBye(req *sip.Request, tx sip.ServerTransaction) {
	c.needsBYE.Store(false)
	respond(req, tx, sip.StatusOK, "OK")
	c.cancel(errHungUp)
}

// onInfo receives DTMF digits from systems that send them in SIP INFO instead of RTP.
func (c *call) onInfo(req *sip.Request, tx sip.ServerTransaction) {
	defer respond(req, tx, sip.StatusOK, "OK") // respond last to keep digits in order: the next INFO runs in another goroutine
	if kind := req.ContentType(); kind != nil && len(req.Body()) <= maxNumber {
		c.media.receiveInfo(kind.Value(), string(req.Body()))
	}
}

func (c *call) onOptions(req *sip.Request, tx sip.ServerTransaction) {
	respond(req, tx, sip.StatusOK, "OK", capabilities()...)
}

// onUpdate handles an UPDATE or a re-INVITE. These put the call on hold, redirect its media or its signalling, or only
// refresh the session.
func (c *call) onUpdate(req *sip.Request, tx sip.ServerTransaction) {
	glare, offers := false, sdpOf(req) != nil
	c.dialog.update(func(d *dialog) { glare = d.inviting })
	if glare && (req.IsInvite() || offers) { // RFC 3261 section 14.2
		respond(req, tx, sip.StatusRequestPending, "Request Pending")
		return
	}
	if err := c.applyOffer(req); err != nil {
		c.log.Info("re-INVITE or UPDATE rejected", "err", err)
		respond(req, tx, sip.StatusNotAcceptableHere, "Not Acceptable Here")
		return
	}
	c.refreshTarget(req.Contact())
	switch { // on failure, the remote party retries or ends the call
	case req.IsInvite():
		_ = c.confirm(tx, req)
	case offers:
		_ = tx.Respond(c.accept(req, c.media.answer()))
	default:
		_ = tx.Respond(c.accept(req, nil))
	}
}
