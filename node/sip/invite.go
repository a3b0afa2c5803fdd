package sip

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/emiago/sipgo/sip"

	"maille/node/room/sid"
	"maille/node/sip/registry"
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
	all, who := s.candidateTrunks(req, callerOf(req, address))
	if who.tooLong() {
		respond(req, tx, sip.StatusBadRequest, "Bad Request")
		s.counts.add(malformed)
		return
	}
	t := trunkOf(all, who)
	if other := who.callingTo(userOf(to.Address)); t == nil && !other.tooLong() { // some trunks put an account name in the Request-URI
		if t = trunkOf(all, other); t != nil {
			who = other
		}
	}
	if t == nil {
		v.refuseUnknown(who, req, tx)
		return
	}
	who = who.through(t)
	who.headers = toAttributes(who.shownHeaders(req), t.HeadersToAttributes, t.IncludeHeaders)
	if t.authenticates() && !v.authenticated(t, req, tx, who, now) {
		return
	}
	if refuseExtensions(req, tx) {
		return
	}
	if req.GetHeader(forwardedHeader) != nil {
		respond(req, tx, sip.StatusLoopDetected, "Loop Detected")
		return
	}
	a := arrival{caller: who, transferred: s.hasTicket(who)}
	encrypted, policy := needsSRTP(t), mediaPolicy{codecs: registry.ListedCodecs(t.Media)}
	if !a.transferred {
		menu := s.newMenu(who, t, s.deps.Log)
		rule := menu.start(now).rule
		a.waits = rule == nil
		encrypted = encrypted || needsSRTP(rule)
		policy.codecs = registry.ListedCodecs(rule.GetMedia(), t.Media)
		if room := who.room(rule, sid.New("")); rule != nil && !s.mayServe(room, rule) {
			s.deps.Log.Info("call refused: this node is outside the room's regions", "trunk", t.SipTrunkId, "room", room)
			s.counts.add(busy)
			s.auditRefusal(who, room, refusedRegion)
			// With Retry-After, the trunk would also stop sending calls for other rooms (RFC 3261 section 21.5.4).
			respond(req, tx, sip.StatusServiceUnavailable, "Service Unavailable")
			return
		}
	}
	if err := v.answer(a, t, policy, encrypted, req, tx); err != nil {
		s.deps.Log.Info("call refused", "trunk", t.SipTrunkId, "err", err)
		if errors.Is(err, errUnavailable) {
			s.failures.countRefusal(err)
			v.refuseBusy(req, tx)
			return
		}
		respond(req, tx, sip.StatusNotAcceptableHere, "Not Acceptable Here")
		s.counts.add(malformed)
	}
}

// refuseUnknown handles an INVITE that matches no trunk. A sender that cannot be a trunk gets no response.
func (v *server) refuseUnknown(who caller, req *sip.Request, tx sip.ServerTransaction) {
	s := v.service
	s.counts.add(unknownTrunk)
	s.auditRefusal(who, "", refusedTrunk)
	s.deps.Log.Info("call refused: no trunk matches this address and number", "address", who.address, "called", who.called)
	switch {
	case !v.fromTrunk(req):
	case slices.ContainsFunc(*s.trunks.Load(), func(t *trunk) bool { return t.allows(who.address) && who.calledFit(t.Numbers) != excluded }):
		respond(req, tx, sip.StatusForbidden, "Forbidden") // the calling number is not in allowed_numbers
	default:
		respond(req, tx, sip.StatusNotFound, "Not Found")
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
func (v *server) answer(a arrival, t *trunk, policy mediaPolicy, encrypted bool, req *sip.Request, tx sip.ServerTransaction) error {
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
	c.media.policy = policy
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
