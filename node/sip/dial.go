package sip

import (
	"cmp"
	"context"
	"errors"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/emiago/sipgo/sip"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/limits/destination"
	"maille/node/sip/siptext"
	"maille/node/util/redact"
)

// maxIntervalRetries limits how often an INVITE is repeated with a longer session interval. Each proxy on the path can
// demand one.
const maxIntervalRetries = 3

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
	work := &c.service.dialed.work
	var withdrawals sync.WaitGroup
	e := exchange{
		hops: c.out.to.hops, auth: c.credentials(),
		onProvisional: func(from hop, res *sip.Response) {
			c.out.progressed.Store(true)
			if res.StatusCode >= sip.StatusRinging {
				select {
				case i.rings <- struct{}{}:
				default:
				}
			}
			c.media.setSignalling(from.addr.Addr())
			c.media.acceptEarlyAnswer(sdpOf(res))
		},
		abandon: func(a attempt) { c.unit.Go(&withdrawals, func() { c.withdraw(a) }) },
	}
	c.unit.Go(work, func() {
		a := inviteResult{err: errPanicked}
		_ = c.unit.Do(func() { a.attributes, a.err = c.handshake(ctx, e) })
		if i.answer <- a; a.err != nil {
			withdrawals.Wait() // a node that shuts down still sends the CANCEL
		}
		close(c.out.inviteDone)
		withdrawals.Wait()
	})
	return i
}

// handshake sends the INVITE and acknowledges the answer.
func (c *call) handshake(ctx context.Context, e exchange) (map[string]string, error) {
	o := c.out
	a, timer, err := c.sendInvite(ctx, e)
	// A phone that rings for too long, and a call that this side cancels, also cause an error.
	if err == nil && blamesTrunk(a.res) || err != nil && !o.progressed.Load() && c.ctx.Err() == nil {
		c.service.failures.add(trunkFailed)
	}
	switch {
	case errors.Is(err, errNoResponse) || err != nil && ctx.Err() != nil:
		return nil, status.Errorf(codes.Canceled, "the trunk at %s did not respond", o.trunk.Address)
	case err != nil:
		return nil, status.Errorf(codes.FailedPrecondition, "the trunk at %s is unreachable: %v", o.trunk.Address, redact.ConnectionError(err))
	case !a.res.IsSuccess():
		return nil, responseError(a.res)
	}
	d := outboundDialog(a)
	d.timer = timer
	d.timer.accepted(a.res, time.Now())
	c.service.established(c, d)
	c.admitPeer(a.hop.addr.Addr())
	c.unit.Go(&c.service.dialed.work, func() { c.admitPeers(d) })
	c.media.setSignalling(a.hop.addr.Addr())
	c.dismissForks(a)
	if err := errors.Join(c.acknowledge(d, a), c.media.acceptAnswer(sdpOf(a.res)), ctx.Err()); err != nil { // unusable, or too late
		c.log.Info("the answered call could not be set up", "err", excerpt(err))
		c.hangUp()
		return nil, setupError(err)
	}
	attributes := toAttributes(a.res.Headers(), o.trunk.HeadersToAttributes, max(o.request.IncludeHeaders, o.trunk.IncludeHeaders))
	attributes["sip.callTag"], attributes["sip.callStatus"] = siptext.Excerpt(d.remoteTag(), maxNumber), "active"
	return attributes, nil
}

// sendInvite returns the final response to the INVITE. It repeats the INVITE with a longer session interval for as long
// as a server demands one (RFC 4028 section 7.3), and without the optional SRTP key if the trunk refuses that.
func (c *call) sendInvite(ctx context.Context, e exchange) (a attempt, timer sessionTimer, err error) {
	e.req = c.inviteRequest()
	for retries := 0; ; retries++ {
		if a, err = c.ua.server.send(ctx, e); err != nil || retries == maxIntervalRetries {
			return a, timer, err
		}
		switch {
		case a.res.StatusCode == sip.StatusNotAcceptableHere && c.media.withdrawKey():
			e.req.SetBody(c.media.offer())
		case timer.raise(a.res):
			for _, h := range timer.headers() {
				e.req.RemoveHeader(h.Name())
				e.req.AppendHeader(h)
			}
		default:
			return a, timer, nil
		}
		e.hops = e.hops[slices.Index(e.hops, a.hop):]
		e.req.CSeq().SeqNo++
	}
}

// setSignalling records which of the trunk's servers handles the call.
func (l *rtpSession) setSignalling(a netip.Addr) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.signalling = a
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
	req.AppendHeader(&sip.CSeqHeader{SeqNo: 1, MethodName: sip.INVITE})
	req.AppendHeader(sip.HeaderClone(&c.ua.ContactHDR))
	req.AppendHeader(sip.NewHeader("Content-Type", "application/sdp"))
	for _, h := range slices.Concat(capabilities(), headers(o.trunk.Headers), headers(o.request.Headers)) {
		req.AppendHeader(h)
	}
	req.SetBody(c.media.offer())
	return req
}

// established registers the dialog of an answered call, so that in-dialog requests from the phone are routed to the
// call.
func (s *Service) established(c *call, d *dialog) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.calls[c.dialog.id] == c {
		delete(s.calls, c.dialog.id)
		s.calls[d.id] = c
		s.deps.Events.SetCallAddress(c.caller.id, d.path.origin.addr.Addr())
	}
	c.dialog = d
	c.needsBYE.Store(true)
}
