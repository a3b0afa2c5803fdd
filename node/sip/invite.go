package sip

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/emiago/sipgo/sip"

	"maille/node/room/sid"
	"maille/node/sip/siptext"
)

// maxNumber limits the length of numbers and names in an INVITE, in bytes.
const maxNumber = 128

// invite handles an inbound call and returns when the call has ended.
func (v *server) invite(req *sip.Request, tx sip.ServerTransaction) {
	s, now := v.service, time.Now()
	to := req.To()
	if to == nil || req.From() == nil || req.CallID() == nil || req.CSeq() == nil || req.Contact() == nil {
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
	who := callerOf(req, address)
	if max(len(who.calling), len(who.called), len(who.host), len(who.callID), len(who.tag)) > maxNumber {
		respond(req, tx, sip.StatusBadRequest, "Bad Request")
		s.counts.add(malformed)
		return
	}
	t := trunkOf(*s.trunks.Load(), address, who.calling, who.called)
	if t == nil {
		s.counts.add(unknownTrunk)
		s.auditRefusal(who, "", refusedTrunk)
		s.deps.Log.Info("call refused: no trunk matches this address and number", "address", address, "called", who.called)
		return // deliberately send no response
	}
	who.trunk = t.SipTrunkId
	who.headers = toAttributes(req.Headers(), t.HeadersToAttributes, t.IncludeHeaders)
	if t.authenticates() && !v.authenticated(t, req, tx, who, now) {
		return
	}
	a := arrival{caller: who, transferred: s.hasTicket(who)}
	encrypted := needsSRTP(t)
	if !a.transferred {
		menu := s.newMenu(who, t, s.deps.Log)
		rule := menu.start(now).rule
		a.waits = rule == nil
		encrypted = encrypted || needsSRTP(rule)
		if room := who.room(rule, sid.New("")); rule != nil && !s.mayServe(room, rule) {
			s.deps.Log.Info("call refused: this node is outside the room's regions", "trunk", t.SipTrunkId, "room", room)
			s.counts.add(busy)
			s.auditRefusal(who, room, refusedRegion)
			// With Retry-After, the trunk would also stop sending calls for other rooms (RFC 3261 section 21.5.4).
			respond(req, tx, sip.StatusServiceUnavailable, "Service Unavailable")
			return
		}
	}
	if err := v.answer(a, t, encrypted, req, tx); err != nil {
		s.deps.Log.Info("call refused", "trunk", t.SipTrunkId, "err", err)
		if errors.Is(err, errUnavailable) {
			v.refuseBusy(req, tx)
			return
		}
		respond(req, tx, sip.StatusNotAcceptableHere, "Not Acceptable Here")
		s.counts.add(malformed)
	}
}

// callerOf reads the parties of an INVITE. Together with toAttributes, it is the only way for an INVITE's text to reach
// the rest of the node.
func callerOf(req *sip.Request, address netip.Addr) caller {
	from := req.From()
	tag, _ := from.Params.Get("tag")
	ticket, _ := req.Recipient.UriParams.Get(ticketParameter)
	who := caller{
		calling: from.Address.User, called: cmp.Or(req.Recipient.User, req.To().Address.User), host: from.Address.Host,
		callID: req.CallID().Value(), tag: tag, ticket: ticket, address: address, id: sid.New("SCL_"),
	}
	for _, text := range []*string{&who.calling, &who.called, &who.host, &who.callID, &who.tag, &who.ticket} {
		*text = siptext.Decode(*text)
	}
	return who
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
func (v *server) authenticated(t *trunk, req *sip.Request, tx sip.ServerTransaction, who caller, now time.Time) bool {
	s, callID, from := v.service, req.CallID().Value(), who.address
	if h := req.GetHeader("Authorization"); h != nil {
		switch err := s.authenticator.verify(t, h.Value(), callID, from, now); {
		case err == nil:
			return true
		case !errors.Is(err, errNonce):
			s.counts.add(wrongPassword)
			s.auditRefusal(who, "", refusedPassword)
			s.deps.Log.Warn("call refused", "err", err, "trunk", t.SipTrunkId, "address", from)
			respond(req, tx, sip.StatusForbidden, "Forbidden")
			return false
		}
	}
	respond(req, tx, sip.StatusUnauthorized, "Unauthorized", sip.NewHeader("WWW-Authenticate", s.authenticator.challenge(t, callID, now).String()))
	return false
}

// answer runs a call from a known trunk. encrypted is true if the call must use SRTP. It returns an error only if
// no response has been sent yet.
func (v *server) answer(a arrival, t *trunk, encrypted bool, req *sip.Request, tx sip.ServerTransaction) error {
	s := v.service
	if err := s.admit(a); err != nil {
		return fmt.Errorf("%w: %w", errUnavailable, err)
	}
	ua := v.dialogs[req.Transport()]
	session, err := ua.ReadInvite(req, tx)
	if err != nil {
		return err
	}
	c, err := s.newCall(a.caller, t, ua, inboundDialog(session))
	if err != nil {
		return fmt.Errorf("%w: no free port in sip.media_ports: %w", errUnavailable, err)
	}
	defer c.discard()
	if encrypted {
		c.media.requireSRTP()
	}
	if err := c.applyOffer(req); err != nil {
		return err
	}
	if err := s.add(c, a); err != nil {
		return fmt.Errorf("%w: %w", errUnavailable, err)
	}
	defer s.remove(c)
	c.run(tx)
	return nil
}
