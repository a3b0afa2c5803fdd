package sip

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/emiago/sipgo"
	"github.com/emiago/sipgo/sip"
	"google.golang.org/grpc/status"

	"maille/node/config"
	"maille/node/sip/register"
	"maille/node/store"
	adminpb "maille/proto/admin"
)

// registeredLine is a configured trunk that delivers calls only to a registered contact. It implements
// register.Transport.
type registeredLine struct {
	*register.Line
	service *Service
	trunk   config.SIPTrunk
	server  hop // the server that last responded to a REGISTER
	// sources are the registrar's addresses, from which the trunk accepts calls. Service.mu guards them.
	sources []string
}

// addLines creates a line for each trunk that needs REGISTER.
func (s *Service) addLines(leases *store.Leases) {
	for _, t := range s.cfg.Trunks {
		if t.Register == nil {
			continue
		}
		port := s.cfg.Port
		if t.Register.Transport == "tls" {
			port = s.cfg.TLS
		}
		l := &registeredLine{service: s, trunk: t}
		l.Line = register.New(register.Config{
			Account: *t.Register, Local: netip.AddrPortFrom(s.address(netip.Addr{}), uint16(port)), Transport: l,
			Leases: leases, Node: s.deps.Cluster.Self(), Serving: s.serving,
			Log: s.deps.Log.With("trunk", t.Name, "registrar", t.Register.Registrar),
		})
		s.lines = append(s.lines, l)
	}
	if len(s.lines) > 0 {
		s.deps.Problems(s.lineProblems)
	}
}

func (s *Service) serving() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.servingLocked()
}

// lineNamed returns the line of a trunk, or nil.
func (s *Service) lineNamed(trunk string) *registeredLine {
	if i := slices.IndexFunc(s.lines, func(l *registeredLine) bool { return l.trunk.Name == trunk }); i >= 0 {
		return s.lines[i]
	}
	return nil
}

// configuredTrunksLocked returns sip.trunks, with the registrars' addresses added to those of their lines.
func (s *Service) configuredTrunksLocked() config.SIPTrunks {
	all := slices.Clone(s.cfg.Trunks)
	for i, t := range all {
		if l := s.lineNamed(t.Name); l != nil {
			all[i].Addresses = slices.Concat(t.Addresses, l.sources)
		}
	}
	return all
}

// candidateTrunks returns the trunks to which an INVITE can belong. If a registrar has sent it to a line's Contact, that
// is only the line's trunk. The Request-URI then has the account instead of the called number, which is taken from To.
func (s *Service) candidateTrunks(req *sip.Request, who caller) ([]*trunk, caller) {
	all := *s.trunks.Load()
	for _, t := range all {
		l := s.lineNamed(t.SipTrunkId)
		if l == nil || !t.lists(who.address) || !l.IsContact(req.Recipient) {
			continue
		}
		if l.IsAccount(req.Recipient) {
			who = who.callingTo(userOf(req.To().Address))
			if l.IsAccount(req.To().Address) && who.calledFit(t.Numbers) == excluded { // the INVITE has no number at all
				who = who.callingTo(t.Numbers[0])
			}
		}
		return []*trunk{t}, who
	}
	return all, who
}

func (l *registeredLine) credentials() sipgo.DigestAuth {
	account := l.trunk.Register
	return sipgo.DigestAuth{Username: cmp.Or(account.AuthUsername, account.Username), Password: account.Password}
}

// Send implements register.Transport. It stays with the server that has the binding for as long as DNS lists it. The
// address comes from the configuration, so the destination policy does not apply.
func (l *registeredLine) Send(ctx context.Context, req *sip.Request) (*sip.Response, error) {
	account := l.trunk.Register
	to, err := l.service.routeTo(ctx, cmp.Or(account.Proxy, account.Registrar), strings.ToUpper(account.Transport), func(netip.Addr) error { return nil })
	if err != nil {
		return nil, errors.New(status.Convert(err).Message())
	}
	l.acceptCallsFrom(to.hops)
	if i := slices.Index(to.hops, l.server); i > 0 {
		to.hops = slices.Concat(to.hops[i:i+1], to.hops[:i], to.hops[i+1:])
	}
	a, err := l.exchange(ctx, exchange{req: req, hops: to.hops, auth: l.credentials()})
	if err == nil {
		l.server = a.hop
	}
	return a.res, err
}

// Probe implements register.Transport.
func (l *registeredLine) Probe(ctx context.Context, req *sip.Request) (*sip.Response, error) {
	a, err := l.exchange(ctx, exchange{req: req, hops: []hop{l.server}})
	return a.res, err
}

func (l *registeredLine) exchange(ctx context.Context, e exchange) (attempt, error) {
	l.service.mu.Lock()
	v := l.service.server // stays open until the lines have stopped
	l.service.mu.Unlock()
	return v.send(ctx, e)
}

// acceptCallsFrom replaces the registrar's addresses. A call in progress keeps its own peers.
func (l *registeredLine) acceptCallsFrom(servers []hop) {
	s := l.service
	s.mu.Lock()
	defer s.mu.Unlock()
	l.sources = nil
	for _, h := range servers {
		l.sources = append(l.sources, h.addr.Addr().String())
	}
	s.loadTrunksLocked()
}

// lineProblems reports the lines that this node has failed to register.
func (s *Service) lineProblems() (out []*adminpb.Problem) {
	for _, l := range s.lines {
		if state := l.Status(); state.Failure != nil {
			out = append(out, &adminpb.Problem{
				Urgent: !state.Registered, Node: s.deps.Cluster.Self(), Next: state.Failure.Advice(),
				Text: fmt.Sprintf("cannot register the SIP trunk %q at %s: %s", l.trunk.Name, l.trunk.Register.Registrar, state.Failure.Text),
			})
		}
	}
	return out
}
