package phone

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/emiago/sipgo"
	"github.com/emiago/sipgo/sip"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/proto/livekit"
)

// route is how a trunk is reached. All requests of a call go there, whatever the answers say.
type route struct {
	transport string // "UDP", "TCP" or "TLS"
	host      string // as the trunk names it
	port      int    // 0 if the trunk names none
	addr      netip.AddrPort
	local     sip.Addr // the socket for UDP; zero for others
}

// ports are those without an address of their own, by transport.
var ports = map[string]uint16{"UDP": 5060, "TCP": 5060, "TLS": 5061}

func (s *Service) route(ctx context.Context, t *livekit.SIPOutboundTrunkInfo) (route, error) {
	r := route{host: strings.Trim(t.Address, "[]"), transport: strings.TrimPrefix(t.Transport.String(), "SIP_TRANSPORT_")}
	if t.Transport == livekit.SIPTransport_SIP_TRANSPORT_AUTO {
		if r.transport = "UDP"; s.cfg.SIP.Port == 0 {
			r.transport = "TLS"
		}
	}
	if host, port, err := net.SplitHostPort(t.Address); err == nil {
		r.host = host
		if r.port, err = strconv.Atoi(port); err != nil || r.port < 1 || r.port > 65535 {
			return r, status.Errorf(codes.FailedPrecondition, "the trunk's address is %q: set it to host:port", t.Address)
		}
	}
	port, host := cmp.Or(uint16(r.port), ports[r.transport]), r.host
	if a, err := netip.ParseAddr(host); err == nil {
		r.addr = netip.AddrPortFrom(a, port)
		return r, nil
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
		return r, status.Errorf(codes.FailedPrecondition, "the trunk's address %q has no IP address: %v", t.Address, err)
	}
	at := max(0, slices.IndexFunc(all, func(a netip.Addr) bool { return a.Unmap().Is4() == s.address(a.Unmap()).Is4() }))
	r.addr = netip.AddrPortFrom(all[at].Unmap(), port)
	return r, nil
}

// direct sends a request there.
func (r route) direct(req *sip.Request) *sip.Request {
	to := r.addr.String()
	if r.transport == "TLS" { // the certificate has the name
		to = net.JoinHostPort(r.host, strconv.Itoa(int(r.addr.Port())))
	}
	req.SetTransport(r.transport)
	req.SetDestination(to)
	req.Laddr = r.local
	return req
}

// dialed are the addresses that are being called, which may answer.
type dialed struct {
	work  sync.WaitGroup // INVITEs
	mu    sync.Mutex     // guards the next one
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

// invitation is an INVITE on its way.
type invitation struct {
	rings  chan struct{} // of capacity 1
	answer chan answered // of capacity 1
}

// answered is how an INVITE ended.
type answered struct {
	err        error
	attributes map[string]string
}

// errBroken is for calls in which this node panicked.
var errBroken = status.Error(codes.Internal, "the server has a fault; its log has the cause")

// invite calls the phone, until ctx ends.
func (c *call) invite(ctx context.Context) invitation {
	i := invitation{make(chan struct{}, 1), make(chan answered, 1)}
	d, at := &c.service.dialed, c.out.to.addr.Addr()
	d.add(at)
	d.work.Go(func() {
		defer d.remove(at)
		defer close(c.out.over)
		defer c.service.recovered()
		a := answered{err: errBroken}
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

// handshake sends the INVITE, with the trunk's password if it is asked for that, and acknowledges the answer.
func (c *call) handshake(ctx context.Context, rings func()) (map[string]string, error) {
	o := c.out
	session, err := c.ua.WriteInvite(ctx, c.inviteRequest())
	if err != nil {
		if failed, ok := errors.AsType[*net.OpError](err); ok { // else the text has the whole INVITE
			err = failed
		}
		return nil, status.Errorf(codes.FailedPrecondition, "the trunk at %s is not reached: %v", o.to.addr, err)
	}
	err = session.WaitAnswer(ctx, sipgo.AnswerOptions{
		Username: o.trunk.AuthUsername, Password: o.trunk.AuthPassword,
		OnResponse: func(res *sip.Response) error {
			if res.IsProvisional() {
				res.RemoveHeader("Record-Route") // a CANCEL goes the way of the INVITE
				if res.StatusCode >= sip.StatusRinging {
					rings()
				}
				if early, err := agreed(res.Body(), o.key); err == nil { // early media (RFC 3960)
					early.held = false // it often is for one direction, and nothing is sent before the answer
					return c.line.use(early)
				}
			}
			return nil
		},
	})
	res := session.InviteResponse
	if refusal, ok := errors.AsType[*sipgo.ErrDialogResponse](err); ok {
		return nil, refused(refusal.Res)
	}
	if res == nil || !res.IsSuccess() {
		return nil, status.Errorf(codes.Canceled, "the trunk at %s does not answer", o.to.addr)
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
			return session.Do(ctx, o.to.direct(req))
		},
	})
	failed := session.WriteAck(ctx, o.to.direct(sip.NewRequest(sip.ACK, remote)))
	terms, wrong := agreed(res.Body(), o.key)
	if wrong == nil {
		wrong = c.line.use(terms)
	}
	if err = errors.Join(err, failed, wrong); err != nil { // too late, or useless
		_, _ = c.request(sip.BYE) // the phone company ends it, too
		return nil, status.Errorf(codes.FailedPrecondition, "the phone answered, but there is no call: %v", err)
	}
	attributes := toAttributes(res.Headers(), o.trunk.HeadersToAttributes, max(o.request.IncludeHeaders, o.trunk.IncludeHeaders))
	attributes["sip.callTag"], attributes["sip.callStatus"] = theirTag, "active"
	return attributes, nil
}

func (c *call) inviteRequest() *sip.Request {
	o := c.out
	user := func(name, host string) sip.Uri { return sip.Uri{Scheme: "sip", User: name, Host: host} }
	to := user(o.request.SipCallTo, o.to.host)
	to.Port = o.to.port
	req := sip.NewRequest(sip.INVITE, to)
	from := &sip.FromHeader{DisplayName: o.from, Address: user(o.from, cmp.Or(o.trunk.FromHost, c.line.local.Addr().String()))}
	if o.request.DisplayName != nil {
		from.DisplayName = *o.request.DisplayName
	}
	from.Params.Add("tag", o.tag)
	callID := sip.CallIDHeader(o.callID)
	req.AppendHeader(from)
	req.AppendHeader(&sip.ToHeader{Address: user(cmp.Or(o.request.ToUserOverride, to.User), o.to.host)})
	req.AppendHeader(&callID)
	req.AppendHeader(sip.HeaderClone(&c.ua.ContactHDR))
	req.AppendHeader(sip.NewHeader("Content-Type", "application/sdp"))
	for _, h := range append(headers(o.trunk.Headers), headers(o.request.Headers)...) {
		req.AppendHeader(h)
	}
	req.SetBody(offer(c.line.local, o.key))
	return o.to.direct(req)
}

// established notes the dialog of a call that was answered, to which requests of the phone belong.
func (s *Service) established(c *call, d *dialog) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.calls[c.dialog.id] == c {
		delete(s.calls, c.dialog.id)
		s.calls[d.id] = c
	}
	c.dialog = d
}
