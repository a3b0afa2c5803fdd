package sip

import (
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/emiago/sipgo/sip"

	"maille/node/room/sid"
	"maille/node/sip/audio"
)

const (
	// maxCalls limits the calls per node, and with them its sockets and goroutines. A single core cannot mix this many
	// calls.
	maxCalls = 2000
	// maxNumber limits the length of numbers and names in an INVITE, in bytes.
	maxNumber = 128
)

// codecs lists the supported codecs in order of preference.
var codecs = []audio.Codec{audio.Opus, audio.G722, audio.PCMA, audio.PCMU}

// invite handles an inbound call and returns when the call has ended.
func (v *server) invite(req *sip.Request, tx sip.ServerTransaction) {
	s, now := v.service, time.Now()
	to, from, callID := req.To(), req.From(), req.CallID()
	if to == nil || from == nil || callID == nil || req.CSeq() == nil || req.Contact() == nil {
		respond(req, tx, sip.StatusBadRequest, "Bad Request")
		s.counts.add(malformed)
		return
	}
	if to.Params.Has("tag") {
		v.inDialog((*call).onUpdate)(req, tx)
		return
	}
	source, err := netip.ParseAddrPort(req.Source())
	if err != nil {
		return
	}
	address := source.Addr().Unmap()
	who := caller{
		calling: from.Address.User, called: req.Recipient.User, host: from.Address.Host, callID: callID.Value(), id: sid.New("SCL_"),
	}
	if who.called == "" {
		who.called = to.Address.User
	}
	who.tag, _ = from.Params.Get("tag")
	who.ticket, _ = req.Recipient.UriParams.Get(ticketParameter)
	if max(len(who.calling), len(who.called), len(who.host), len(who.callID), len(who.tag)) > maxNumber {
		respond(req, tx, sip.StatusBadRequest, "Bad Request")
		s.counts.add(malformed)
		return
	}
	t := trunkOf(*s.trunks.Load(), address, who.calling, who.called)
	if t == nil {
		s.counts.add(unknownTrunk)
		s.deps.Log.Info("call refused: no trunk matches this address and number", "address", address, "called", who.called)
		return // deliberately send no response
	}
	who.trunk = t.SipTrunkId
	who.headers = toAttributes(req.Headers(), t.HeadersToAttributes, t.IncludeHeaders)
	if t.authenticates() && !v.authenticated(t, req, tx, address, now) {
		return
	}
	if !s.accepting() {
		v.refuseBusy(req, tx)
		return
	}
	if err := v.answer(who, t, req, tx, address); err != nil {
		s.deps.Log.Info("call refused", "trunk", t.SipTrunkId, "err", err)
		if errors.Is(err, errUnavailable) {
			v.refuseBusy(req, tx)
			return
		}
		respond(req, tx, sip.StatusNotAcceptableHere, "Not Acceptable Here")
		s.counts.add(malformed)
	}
}

// errUnavailable marks a refusal that is caused by this node and not by the INVITE.
var errUnavailable = errors.New("this node cannot accept the call")

// refuseBusy answers 503, which makes the trunk try another node (RFC 3261 section 21.5.4).
func (v *server) refuseBusy(req *sip.Request, tx sip.ServerTransaction) {
	respond(req, tx, sip.StatusServiceUnavailable, "Service Unavailable", sip.NewHeader("Retry-After", "30"))
	v.service.counts.add(busy)
}

// authenticated reports whether the INVITE carries valid credentials for the trunk. If it does not, authenticated
// challenges or rejects it.
func (v *server) authenticated(t *trunk, req *sip.Request, tx sip.ServerTransaction, from netip.Addr, now time.Time) bool {
	s, callID := v.service, req.CallID().Value()
	if h := req.GetHeader("Authorization"); h != nil {
		switch err := s.authenticator.verify(t, h.Value(), callID, from, now); {
		case err == nil:
			return true
		case !errors.Is(err, errNonce):
			s.counts.add(wrongPassword)
			s.deps.Log.Warn("call refused", "err", err, "trunk", t.SipTrunkId, "address", from)
			respond(req, tx, sip.StatusForbidden, "Forbidden")
			return false
		}
	}
	respond(req, tx, sip.StatusUnauthorized, "Unauthorized", sip.NewHeader("WWW-Authenticate", s.authenticator.challenge(t, callID, now).String()))
	return false
}

// answer runs a call from a known trunk. It returns an error only if no response has been sent yet.
func (v *server) answer(who caller, t *trunk, req *sip.Request, tx sip.ServerTransaction, from netip.Addr) error {
	s := v.service
	ua := v.dialogs[req.Transport()]
	session, err := ua.ReadInvite(req, tx)
	if err != nil {
		return err
	}
	c, err := s.newCall(who, t, ua, inboundDialog(session), from)
	if err != nil {
		return fmt.Errorf("%w: no free port in sip.media_ports: %w", errUnavailable, err)
	}
	if err := c.applyOffer(req); err != nil {
		_ = c.media.conn.Close()
		return err
	}
	if !s.add(c) {
		_ = c.media.conn.Close()
		return errUnavailable
	}
	defer s.remove(c)
	c.run(tx)
	return nil
}
