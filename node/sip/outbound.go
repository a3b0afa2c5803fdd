package sip

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"net/netip"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/cluster"
	"maille/node/config"
	"maille/node/room/sid"
	"maille/node/sip/dsp"
	"maille/node/sip/registry"
	"maille/node/sip/siptext"
	"maille/proto/livekit"
	"maille/relay"
	"maille/relay/fault"
)

// outgoing holds the state that is specific to an outbound call.
type outgoing struct {
	request    *livekit.CreateSIPParticipantRequest
	trunk      *livekit.SIPOutboundTrunkInfo
	from       string // calling number
	to         route
	callID     string        // SIP Call-ID
	tag        string        // local tag
	progressed atomic.Bool   // the trunk has sent a provisional response
	inviteDone chan struct{} // closed when the INVITE is answered or canceled
}

func checkCall(q *livekit.CreateSIPParticipantRequest) error {
	invalid := func(text string, args ...any) error { return status.Errorf(codes.InvalidArgument, text, args...) }
	switch {
	case q.SipTrunkId == "" && q.Trunk == nil:
		return invalid("sip_trunk_id is missing: create a trunk with CreateSIPOutboundTrunk and pass its ID, or set trunk")
	case q.SipTrunkId == "" && q.SipNumber == "":
		return invalid("sip_number is missing: with an inline trunk, set it to the caller ID")
	case q.SipCallTo == "":
		return invalid("sip_call_to is missing: set it to the phone number")
	case q.RoomName == "":
		return invalid("room_name is missing")
	case len(q.ParticipantIdentity)+len(q.ParticipantName) > 2*maxNumber:
		return invalid("participant_identity and participant_name together exceed %d bytes", 2*maxNumber)
	case len(q.Dtmf) > maxQueuedDigits:
		return invalid("dtmf has more than %d digits", maxQueuedDigits)
	}
	for field, user := range map[string]string{"sip_call_to": q.SipCallTo, "sip_number": q.SipNumber, "to_user_override": q.ToUserOverride} {
		if len(user) > maxNumber || strings.ContainsAny(user, "@:;<>\"\\?/ ") || siptext.HasControl(user) {
			return invalid("%s is %.64q: set it to a phone number without spaces, or a SIP user name without the host", field, user)
		}
	}
	if name := q.GetDisplayName(); len(name) > maxNumber || strings.ContainsAny(name, "\"\\") || siptext.HasControl(name) {
		return invalid("display_name contains quotes or line breaks, or is longer than %d bytes", maxNumber)
	}
	if err := siptext.CheckHeaders(q.Headers); err != nil {
		return invalid("headers: %v", err)
	}
	return cmp.Or(
		registry.CheckParticipant(q.ParticipantMetadata, q.ParticipantAttributes),
		registry.CheckEnum("media_encryption", q.MediaEncryption), //nolint:staticcheck // deprecated, but backends still send it
	)
}

// placeCall handles callMethod. The phone joins the room as a participant immediately, and the callee hears the room
// after answering. placeCall returns once dialing has started or, if the request sets WaitUntilAnswered, once the call
// is answered.
func (s *Service) placeCall(ctx context.Context, _ cluster.Scope, q *livekit.CreateSIPParticipantRequest) (*livekit.SIPParticipantInfo, error) {
	if !s.hasPorts() {
		return nil, cluster.ErrAbsent
	}
	if err := cmp.Or(checkCall(q), s.registry.CheckMedia(q.Media)); err != nil {
		return nil, err
	}
	if !s.mayServe(q.RoomName, nil) {
		return nil, cluster.ErrAbsent
	}
	a := arrival{caller: caller{trunk: q.SipTrunkId}}
	if err := s.admit(a); err != nil {
		s.failures.countRefusal(err)
		return nil, refusedError(err)
	}
	t, err := s.outboundTrunk(ctx, nil, q) // forwardCall has checked the key's scope
	if err != nil {
		return nil, err
	}
	defer s.holdPorts()()
	c, err := s.newOutgoing(ctx, q, t, s.deps.Destinations.Check)
	if err != nil {
		return nil, err
	}
	if err := s.add(c, a); err != nil {
		s.failures.countRefusal(err)
		c.discard()
		return nil, refusedError(err)
	}
	v := &membership{room: q.RoomName, call: c, rule: &livekit.SIPDispatchRuleInfo{
		HidePhoneNumber: q.HidePhoneNumber, Metadata: q.ParticipantMetadata, Attributes: q.ParticipantAttributes,
	}}
	if c.unit.Do(func() { err = v.join() }) != nil {
		err = errPanicked
	}
	if err != nil {
		c.countJoinError(err)
		c.close()
		s.remove(c)
		return nil, err
	}
	c.membership = v
	info := &livekit.SIPParticipantInfo{
		ParticipantId: v.participant.Sid, ParticipantIdentity: v.identity, RoomName: q.RoomName, SipCallId: c.caller.id,
	}
	answered := make(chan error, 1)
	c.unit.Go(nil, func() { c.runOutbound(answered) }) // s.add has incremented s.done for this goroutine
	if !q.WaitUntilAnswered {
		return info, nil
	}
	select {
	case why, ok := <-answered:
		if err = why; !ok {
			err = errPanicked
		}
	case <-ctx.Done():
		err = status.FromContextError(ctx.Err()).Err()
		c.cancel(err)
	}
	if err != nil {
		return nil, err
	}
	return info, nil
}

// outboundTrunk returns the trunk of a call, if scope can use it. As on LiveKit's server, a stored trunk takes precedence
// over an inline one.
func (s *Service) outboundTrunk(ctx context.Context, scope *config.Scope, q *livekit.CreateSIPParticipantRequest) (*livekit.SIPOutboundTrunkInfo, error) {
	if q.SipTrunkId == "" && q.Trunk != nil {
		return s.registry.InlineTrunk(scope, q.Trunk)
	}
	return s.registry.OutboundTrunk(ctx, scope, q.SipTrunkId)
}

// holdPorts makes reload open the SIP ports even if no trunk is stored, until release is called.
func (s *Service) holdPorts() (release func()) {
	add := func(n int) {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.placing += n
	}
	add(1)
	return func() { add(-1) }
}

// refusedError converts a refusal by admission control to an error after which forwardCall tries the next node.
func refusedError(err error) error {
	if errors.Is(err, errNotAccepting) {
		return cluster.ErrAbsent
	}
	return status.Error(codes.Unavailable, status.Convert(err).Message())
}

// newOutgoing prepares a call. check approves the trunk's SIP and audio addresses.
func (s *Service) newOutgoing(
	ctx context.Context, q *livekit.CreateSIPParticipantRequest, t *livekit.SIPOutboundTrunkInfo, check func(netip.Addr) error,
) (*call, error) {
	if err := registry.CheckDialing(t); err != nil {
		return nil, status.Errorf(codes.FailedPrecondition, "update the trunk: %s", status.Convert(err).Message())
	}
	if err := s.reload(); err != nil { // the listeners may not be open yet if the trunk is new
		return nil, status.Error(codes.Unavailable, err.Error())
	}
	to, err := s.route(ctx, t, check)
	if err != nil {
		s.failures.add(trunkFailed)
		return nil, err
	}
	s.mu.Lock()
	server := s.server
	s.mu.Unlock()
	if s.ctx.Err() != nil {
		return nil, cluster.ErrAbsent
	}
	if server == nil || server.dialogs[to.transport] == nil {
		return nil, status.Errorf(codes.FailedPrecondition, "the trunk requires %s: in the configuration, set sip.port for UDP and TCP, or sip.tls_port for TLS", to.transport)
	}
	o := &outgoing{request: q, trunk: t, to: to, callID: rand.Text(), tag: rand.Text(), inviteDone: make(chan struct{})}
	if o.from = q.SipNumber; o.from == "" && len(t.Numbers) > 0 {
		o.from = t.Numbers[mathrand.IntN(len(t.Numbers))]
	}
	who := caller{
		calling: q.SipCallTo, called: siptext.Decode(o.from), host: t.Address, trunk: t.SipTrunkId, address: to.hops[0].addr.Addr(),
		callID: o.callID, tag: o.tag, id: sid.New("SCL_"),
	}
	c, err := s.newCall(who, &trunk{SIPInboundTrunkInfo: &livekit.SIPInboundTrunkInfo{
		SipTrunkId: t.SipTrunkId, Name: t.Name, MaxCallDuration: q.MaxCallDuration, AttributesToHeaders: t.AttributesToHeaders,
	}}, server.dialogs[to.transport], o.ringing())
	if err != nil {
		s.failures.add(noCapacity)
		return nil, status.Error(codes.Unavailable, err.Error())
	}
	c.out, c.media.check = o, check
	encryption := max(q.Media.GetEncryption(), t.Media.GetEncryption(), q.MediaEncryption, t.MediaEncryption) //nolint:staticcheck // deprecated, but backends still send them
	c.media.policy = mediaPolicy{codecs: registry.ListedCodecs(q.Media, t.Media), offerSRTP: encryption == livekit.SIPMediaEncryption_SIP_MEDIA_ENCRYPT_ALLOW}
	if encryption == livekit.SIPMediaEncryption_SIP_MEDIA_ENCRYPT_REQUIRE {
		c.media.requireSRTP()
	}
	return c, nil
}

// describe adapts a caller's participant info for an outbound call.
func (o *outgoing) describe(info *livekit.ParticipantInfo) {
	info.Identity = cmp.Or(o.request.ParticipantIdentity, info.Identity)
	info.Name = cmp.Or(o.request.ParticipantName, info.Name)
	info.Attributes["sip.callStatus"] = "dialing"
}

// runOutbound dials and runs an outbound call. From here on, the call is owned by this goroutine.
func (c *call) runOutbound(answered chan<- error) {
	s := c.service
	defer close(answered)
	defer s.remove(c)
	defer c.close()
	c.start(c.media.read)
	_ = c.unit.Do(func() { c.dial(answered) }) // recovers before close runs, so that close hangs up
}

// dial sends the result of the INVITE to answered, and returns when the call has ended.
func (c *call) dial(answered chan<- error) {
	s, err := c.service, errPanicked
	_ = c.unit.Do(func() { err = c.ring() })
	answered <- err
	if err != nil {
		s.counts.add(unanswered)
		c.log.Info("call not answered", "err", err)
		c.membership.setStatus("hangup")
		c.membership.leaveReason = unansweredReason(err)
		c.membership.leave()
		c.awaitWithdrawal()
		return
	}
	s.counts.add(outboundAnswered)
	c.log.Info("outbound call answered")
	c.startedAt = time.Now()
	c.active.Store(c.membership)
	c.dtmf.add(c.out.request.Dtmf)
	c.serve()
}

// awaitWithdrawal waits until a failed INVITE is complete.
func (c *call) awaitWithdrawal() {
	select {
	case <-c.out.inviteDone:
		c.hangUp() // the phone may have answered at the last moment
	case <-time.After(requestTimeout): // the trunk is not responding
	}
}

// ring dials the phone and returns once the call has been answered or has failed.
func (c *call) ring() error {
	q := c.out.request
	timeout := ringingTimeoutOf(q)
	ctx, cancel := context.WithTimeoutCause(c.ctx, timeout, status.Errorf(codes.Canceled, "the call was not answered within %v", timeout))
	defer cancel()
	invited := c.invite(ctx)
	tick := time.NewTicker(dsp.FrameTime)
	defer tick.Stop()
	tone := q.PlayDialtone || q.PlayRingtone || q.Dialtone != livekit.SIPDialtone_SIP_DIALTONE_DISABLED //nolint:staticcheck // deprecated, but backends still send them
	for frames := 0; ; frames++ {
		select {
		case <-invited.rings:
			c.membership.setStatus("ringing")
		case a := <-invited.answer:
			if a.err != nil {
				return a.err
			}
			c.membership.participant.SetAttributes(a.attributes)
			return nil
		case v := <-c.joinResult: // the participant was moved to another room
			c.finishJoin(v)
		case <-ctx.Done():
			return abortedError(context.Cause(ctx))
		case <-tick.C:
			var f dsp.Frame
			now := relay.Now()
			heard := c.media.play(now, &f)
			if tone && c.media.lastPacketAt.Load() == 0 { // until the trunk sends its own tone or announcement
				heard = ringback(frames, &f)
			}
			c.membership.speak(&f, heard, time.Now(), now)
			if frames%housekeepingFrames == 0 {
				c.handleRoomEvents()
			}
		}
	}
}

// abortedError returns the status error for a call that this side ended before it was answered.
func abortedError(why error) error {
	if errors.Is(why, fault.ErrPanic) {
		return errPanicked
	}
	if _, ok := status.FromError(why); ok {
		return why
	}
	return status.Error(codes.Canceled, fmt.Sprintf("the call ended before it was answered: %v", why))
}

// ringing returns a placeholder dialog for use until the call is answered.
func (o *outgoing) ringing() *dialog { return &dialog{id: o.callID} }
