package sip

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"strconv"
	"strings"
	"sync"

	"github.com/emiago/sipgo"
	"github.com/emiago/sipgo/sip"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/destination"
	"maille/node/redact"
	"maille/node/sip/siptext"
	"maille/proto/livekit"
)

// route describes how to reach a trunk. All requests of a call are sent along this route, regardless of the addresses
// in the responses.
type route struct {
	transport string // "UDP", "TCP" or "TLS"
	host      string // as configured in the trunk
	port      int    // 0 if the trunk does not specify a port
	addr      netip.AddrPort
	local     sip.Addr // local socket address for UDP; zero for other transports
}

// defaultPorts are the ports used when the trunk's address has none, by transport.
var defaultPorts = map[string]uint16{"UDP": 5060, "TCP": 5060, "TLS": 5061}

func (s *Service) route(ctx context.Context, t *livekit.SIPOutboundTrunkInfo) (route, error) {
	r := route{host: strings.Trim(t.Address, "[]"), transport: strings.TrimPrefix(t.Transport.String(), "SIP_TRANSPORT_")}
	if t.Transport == livekit.SIPTransport_SIP_TRANSPORT_AUTO {
		if r.transport = "UDP"; s.cfg.Port == 0 {
			r.transport = "TLS"
		}
	}
	if host, port, err := net.SplitHostPort(t.Address); err == nil {
		r.host = host
		if r.port, err = strconv.Atoi(port); err != nil || r.port < 1 || r.port > 65535 {
			return r, status.Errorf(codes.FailedPrecondition, "the trunk's address is %q: set it to host:port", t.Address)
		}
	}
	port, host := cmp.Or(uint16(r.port), defaultPorts[r.transport]), r.host
	if a, err := netip.ParseAddr(host); err == nil {
		a, err = s.chooseAddr([]netip.Addr{a})
		r.addr = netip.AddrPortFrom(a, port)
		return r, err
	}
	if r.port == 0 { // RFC 3263 section 4.2
		service, proto := "sip", strings.ToLower(r.transport)
		if r.transport == "TLS" {
			service, proto = "sips", "tcp"
		}
		if _, found, err := net.DefaultResolver.LookupSRV(ctx, service, proto, host); err == nil && len(found) > 0 {
			host, port = strings.TrimSuffix(found[0].Target, "."), found[0].Port
		}
	}
	all, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil || len(all) == 0 {
		return r, status.Errorf(codes.FailedPrecondition, "cannot resolve the trunk's address %q: %v", t.Address, redact.ConnectionError(err))
	}
	a, err := s.chooseAddr(all)
	r.addr = netip.AddrPortFrom(a, port)
	return r, err
}

// apply sets the transport and destination of req to those of the route.
func (r route) apply(req *sip.Request) *sip.Request {
	to := r.addr.String()
	if r.transport == "TLS" { // the certificate is verified against the host name
		to = net.JoinHostPort(r.host, strconv.Itoa(int(r.addr.Port())))
	}
	req.SetTransport(r.transport)
	req.SetDestination(to)
	req.Laddr = r.local
	return req
}

// dialed tracks the addresses of outbound calls, so that responses from them are accepted.
type dialed struct {
	work  sync.WaitGroup // INVITE goroutines
	mu    sync.Mutex     // guards calls
	calls map[netip.Addr]int
}

func (d *dialed) add(a netip.Addr) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.calls == nil {
		d.calls = make(map[netip.Addr]int)
	}
	d.calls[a]++
}

func (d *dialed) remove(a netip.Addr) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.calls[a]--; d.calls[a] == 0 {
		delete(d.calls, a)
	}
}

func (d *dialed) has(a netip.Addr) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.calls[a] > 0
}

// invitation is an outbound INVITE in progress.
type invitation struct {
	rings  chan struct{}     // capacity 1
	answer chan inviteResult // capacity 1
}

// inviteResult is the final result of an outbound INVITE.
type inviteResult struct {
	err        error
	attributes map[string]string
}

// invite sends the INVITE in the background. Canceling ctx cancels the INVITE.
func (c *call) invite(ctx context.Context) invitation {
	i := invitation{make(chan struct{}, 1), make(chan inviteResult, 1)}
	d, at := &c.service.dialed, c.out.to.addr.Addr()
	d.add(at)
	c.unit.Go(&d.work, func() {
		defer d.remove(at)
		defer close(c.out.inviteDone)
		a := inviteResult{err: errPanicked}
		defer func() { i.answer <- a }()
		a.attributes, a.err = c.handshake(ctx, func() {
			select {
			case i.rings <- struct{}{}:
			default:
			}
		})
	})
	return i
}

// handshake sends the INVITE, authenticates with the trunk's password if challenged, and acknowledges the answer.
func (c *call) handshake(ctx context.Context, rings func()) (map[string]string, error) {
	o := c.out
	session, err := c.ua.WriteInvite(ctx, c.inviteRequest())
	if err != nil {
		return nil, status.Errorf(codes.FailedPrecondition, "the trunk at %s is unreachable: %v", o.trunk.Address, redact.ConnectionError(err))
	}
	err = session.WaitAnswer(ctx, sipgo.AnswerOptions{
		Username: o.trunk.AuthUsername, Password: o.trunk.AuthPassword,
		OnResponse: func(res *sip.Response) error {
			if res.IsProvisional() {
				res.RemoveHeader("Record-Route") // a CANCEL must take the same route as the INVITE
				if res.StatusCode >= sip.StatusRinging {
					rings()
				}
				c.media.acceptEarlyAnswer(sdpOf(res))
			}
			return nil
		},
	})
	res := session.InviteResponse
	if refusal, ok := errors.AsType[*sipgo.ErrDialogResponse](err); ok {
		return nil, responseError(refusal.Res)
	}
	if res == nil || !res.IsSuccess() {
		return nil, status.Errorf(codes.Canceled, "the trunk at %s did not respond", o.trunk.Address)
	}
	remote, theirTag := session.InviteRequest.Recipient, ""
	if contact := res.Contact(); contact != nil {
		remote = contact.Address
	}
	if to := res.To(); to != nil {
		theirTag, _ = to.Params.Get("tag")
	}
	c.service.established(c, &dialog{
		id: sip.DialogIDMake(o.callID, o.tag, theirTag), remote: remote,
		do: func(ctx context.Context, req *sip.Request) (*sip.Response, error) {
			return session.Do(ctx, o.to.apply(req))
		},
	})
	failed := session.WriteAck(ctx, o.to.apply(sip.NewRequest(sip.ACK, remote)))
	wrong := c.media.acceptAnswer(sdpOf(res))
	if err = errors.Join(err, failed, wrong); err != nil { // the answer came too late or is unusable
		c.log.Info("the answered call could not be set up", "err", siptext.Excerpt(err.Error(), siptext.MaxHeader))
		c.hangUp()
		return nil, setupError(err)
	}
	attributes := toAttributes(res.Headers(), o.trunk.HeadersToAttributes, max(o.request.IncludeHeaders, o.trunk.IncludeHeaders))
	attributes["sip.callTag"], attributes["sip.callStatus"] = siptext.Excerpt(theirTag, maxNumber), "active"
	return attributes, nil
}

// setupError returns the API error for an answer that could not be used. It omits the text of err, because the errors of
// sipgo and of the SDP parser quote the response.
func setupError(err error) error {
	const failed = "the phone answered, but the call could not be set up: %v"
	if denied, ok := errors.AsType[*destination.DeniedError](err); ok {
		return status.Errorf(codes.PermissionDenied, failed, denied)
	}
	for _, known := range []error{errNoCodec, errKeys, errUnencryptedAnswer, errNoAnswer} {
		if errors.Is(err, known) {
			return status.Errorf(codes.FailedPrecondition, failed, known)
		}
	}
	return status.Errorf(codes.FailedPrecondition, failed, "the answer is invalid or came too late; see the server log")
}

func (c *call) inviteRequest() *sip.Request {
	o := c.out
	user := func(name, host string) sip.Uri {
		return sip.Uri{Scheme: "sip", User: siptext.EscapeUser(name), Host: host}
	}
	to := user(o.request.SipCallTo, o.to.host)
	to.Port = o.to.port
	req := sip.NewRequest(sip.INVITE, to)
	from := &sip.FromHeader{DisplayName: siptext.EscapeQuoted(o.from), Address: user(o.from, cmp.Or(o.trunk.FromHost, c.media.local.Addr().String()))}
	if o.request.DisplayName != nil {
		from.DisplayName = siptext.EscapeQuoted(*o.request.DisplayName)
	}
	from.Params.Add("tag", o.tag)
	callID := sip.CallIDHeader(o.callID)
	req.AppendHeader(from)
	req.AppendHeader(&sip.ToHeader{Address: user(cmp.Or(o.request.ToUserOverride, o.request.SipCallTo), o.to.host)})
	req.AppendHeader(&callID)
	req.AppendHeader(sip.HeaderClone(&c.ua.ContactHDR))
	req.AppendHeader(sip.NewHeader("Content-Type", "application/sdp"))
	for _, h := range append(headers(o.trunk.Headers), headers(o.request.Headers)...) {
		req.AppendHeader(h)
	}
	req.SetBody(c.media.offer())
	return o.to.apply(req)
}

// established registers the dialog of an answered call, so that in-dialog requests from the phone are routed to the
// call.
func (s *Service) established(c *call, d *dialog) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.calls[c.dialog.id] == c {
		delete(s.calls, c.dialog.id)
		s.calls[d.id] = c
	}
	c.dialog = d
	c.needsBYE.Store(true)
}
