package sip

import (
	"cmp"
	"context"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/emiago/sipgo"
	"github.com/emiago/sipgo/sip"

	"maille/node/sip/siptext"
)

// dialog is the state of a SIP dialog (RFC 3261 section 12).
type dialog struct {
	id     string
	invite *sip.Request // the phone's INVITE; nil for outbound calls
	callID sip.CallIDHeader
	local  sip.FromHeader
	remote sip.ToHeader
	cseq   atomic.Uint32 // of this node's latest request

	mu           sync.Mutex // guards the fields below
	path         path
	remoteCSeq   uint32
	timer        sessionTimer
	allowsUpdate bool                         // the remote party lists UPDATE in its Allow header
	inviting     bool                         // this node's re-INVITE is in progress
	acks         map[uint32]chan *sip.Request // by CSeq, for each answer that waits for its ACK; capacity 1
}

func inboundDialog(s *sipgo.DialogServerSession) *dialog {
	req := s.InviteRequest // its To header has this node's tag
	p := path{target: req.Contact().Address, routes: recordRoutes(req), flow: sourceOf(req)}
	p.origin, p.direct = p.flow, len(p.routes) == 0 && len(req.GetHeaders("Via")) == 1
	if via := req.Via(); p.flow.openOnly { // RFC 3261 section 18.2.2
		port := cmp.Or(via.Port, sip.DefaultPort(p.flow.transport))
		p.origin = newHop(p.flow.transport, netip.AddrPortFrom(p.flow.addr.Addr(), uint16(port)), strings.Trim(via.Host, "[]"))
	}
	return &dialog{
		id: s.ID, invite: req, callID: *req.CallID(), local: req.To().AsFrom(), remote: req.From().AsTo(),
		path: p, remoteCSeq: req.CSeq().SeqNo, allowsUpdate: allowsUpdate(req), acks: make(map[uint32]chan *sip.Request),
	}
}

// outboundDialog returns the dialog that the 2xx response to an INVITE creates.
func outboundDialog(a attempt) *dialog {
	p := path{target: a.req.Recipient, routes: recordRoutes(a.res), origin: a.hop, flow: a.hop.flow()}
	slices.Reverse(p.routes)
	if contact := a.res.Contact(); contact != nil {
		p.target = contact.Address
	} else {
		p.direct = len(p.routes) == 0
	}
	d := &dialog{
		callID: *a.req.CallID(), local: *a.req.From(), remote: *cmp.Or(a.res.To(), a.req.To()),
		path: p, allowsUpdate: allowsUpdate(a.res), acks: make(map[uint32]chan *sip.Request),
	}
	d.id = sip.DialogIDMake(string(d.callID), d.local.Params.GetOr("tag", ""), d.remoteTag())
	d.cseq.Store(a.req.CSeq().SeqNo)
	return d
}

func recordRoutes(m sip.Message) (routes []sip.Uri) {
	for _, h := range m.GetHeaders("Record-Route") {
		if r, ok := h.(*sip.RecordRouteHeader); ok {
			routes = append(routes, r.Address)
		}
	}
	return routes
}

func allowsUpdate(m sip.Message) bool { return slices.Contains(tokens(m, "Allow"), "update") }

func (d *dialog) remoteTag() string { return d.remote.Params.GetOr("tag", "") }

func (d *dialog) nextCSeq() uint32 { return d.cseq.Add(1) }

// update calls change with the dialog's mutex held.
func (d *dialog) update(change func(*dialog)) {
	d.mu.Lock()
	defer d.mu.Unlock()
	change(d)
}

func (d *dialog) currentPath() path {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.path
}

// receive records a request from the remote party. It returns false if the request is out of order (RFC 3261 section
// 12.2.2).
func (d *dialog) receive(req *sip.Request) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if req.CSeq().SeqNo < d.remoteCSeq {
		return false
	}
	d.remoteCSeq = req.CSeq().SeqNo
	if from := sourceOf(req); from.transport == d.path.flow.transport { // after a new connection or a new NAT binding
		d.path.flow = from
	}
	return true
}

// newRequest builds a request without a Via header (RFC 3261 section 12.2.1.1).
func (d *dialog) newRequest(p path, method sip.RequestMethod, cseq uint32) *sip.Request {
	uri, routes := p.target, p.routes
	isLoose := func(parameter sip.HeaderKV) bool { return strings.EqualFold(parameter.K, "lr") }
	if len(routes) > 0 && !slices.ContainsFunc(routes[0].UriParams, isLoose) { // a strict router
		uri, routes = routes[0], slices.Concat(routes[1:], []sip.Uri{p.target})
	}
	uri.Headers = nil // not allowed in a Request-URI
	req := sip.NewRequest(method, uri)
	for _, r := range routes {
		req.AppendHeader(&sip.RouteHeader{Address: r})
	}
	for _, h := range []sip.Header{&d.local, &d.remote, &d.callID} {
		req.AppendHeader(sip.HeaderClone(h))
	}
	req.AppendHeader(&sip.CSeqHeader{SeqNo: cseq, MethodName: method})
	return req
}

// requestIn sends a request in dialog d, and returns its final response. sdp may be nil. A deadline of ctx replaces
// requestTimeout.
func (c *call) requestIn(ctx context.Context, d *dialog, method sip.RequestMethod, sdp []byte, headers ...sip.Header) (attempt, error) {
	p := d.currentPath()
	hops, timeout := c.hops(ctx, p), requestTimeout
	if len(hops) > 1 {
		timeout += failoverTimeout
	}
	if _, limited := ctx.Deadline(); !limited {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	req := d.newRequest(p, method, d.nextCSeq())
	if method != sip.BYE { // RFC 3261 section 20, table 2
		req.AppendHeader(sip.HeaderClone(&c.ua.ContactHDR))
	}
	for _, h := range headers {
		req.AppendHeader(h)
	}
	if sdp != nil {
		req.AppendHeader(sip.NewHeader("Content-Type", "application/sdp"))
		req.SetBody(sdp)
	}
	a, err := c.ua.server.send(ctx, exchange{req: req, hops: hops, auth: c.credentials(), nextCSeq: d.nextCSeq})
	if err == nil {
		d.update(func(d *dialog) {
			if d.path.target.HostPort() == p.target.HostPort() {
				d.path.proven = a.hop
			}
		})
	}
	return a, err
}

// credentials returns the trunk's user name and password, with which the call answers challenges.
func (c *call) credentials() sipgo.DigestAuth {
	if c.out != nil {
		return sipgo.DigestAuth{Username: c.out.trunk.AuthUsername, Password: c.out.trunk.AuthPassword}
	}
	if l := c.service.lineNamed(c.trunk.SipTrunkId); l != nil {
		return l.credentials()
	}
	return sipgo.DigestAuth{Username: c.trunk.AuthUsername, Password: c.trunk.AuthPassword}
}

// hangUp sends BYE, unless the call was never answered or is already over.
func (c *call) hangUp() {
	if !c.needsBYE.Swap(false) {
		return
	}
	switch a, err := c.requestIn(context.Background(), c.dialog, sip.BYE, nil, c.fromAttributes()...); {
	case err != nil:
		c.log.Info("the remote party did not respond to BYE", "err", excerpt(err))
	case !a.res.IsSuccess():
		c.log.Info("the remote party rejected BYE", "status", a.res.StatusCode)
	}
}

// excerpt returns the text of an error for the log. The errors of sipgo and of the SDP parser quote the remote party.
func excerpt(err error) string { return siptext.Excerpt(err.Error(), siptext.MaxHeader) }
