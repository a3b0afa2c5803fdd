package phone

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	mathrand "math/rand/v2"
	"strings"
	"time"

	"github.com/emiago/sipgo/sip"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/api"
	"maille/node/room/sid"
	"maille/node/sound"
	"maille/proto/livekit"
	"maille/relay"
)

// ErrNoCalls is returned if this node calls nobody now, because it drains or has too many calls.
var ErrNoCalls = errors.New("this node makes no phone calls now")

// maxRinging is how long a phone rings at most, and if the request does not say it, as on LiveKit's server.
const maxRinging = 3 * time.Minute

// outgoing is what there is to a call that this node makes.
type outgoing struct {
	request *livekit.CreateSIPParticipantRequest
	trunk   *livekit.SIPOutboundTrunkInfo
	from    string // number
	to      route
	callID  string        // of SIP
	tag     string        // of this side
	key     []byte        // for SRTP; nil without
	over    chan struct{} // closed when the INVITE is answered, or cancelled
}

func checkCall(q *livekit.CreateSIPParticipantRequest) error {
	invalid := func(text string, args ...any) error { return status.Errorf(codes.InvalidArgument, text, args...) }
	switch {
	case q.SipTrunkId == "":
		return invalid("sip_trunk_id is missing: make a trunk with CreateSIPOutboundTrunk, and name it")
	case q.SipCallTo == "":
		return invalid("sip_call_to is missing: set it to the phone number")
	case q.RoomName == "":
		return invalid("room_name is missing")
	case len(q.ParticipantIdentity)+len(q.ParticipantName) > 2*maxNumber:
		return invalid("participant_identity and participant_name have more than %d bytes", 2*maxNumber)
	}
	for field, user := range map[string]string{"sip_call_to": q.SipCallTo, "sip_number": q.SipNumber, "to_user_override": q.ToUserOverride} {
		if len(user) > maxNumber || strings.ContainsAny(user, "@:;<>\"\\?/ ") || strings.ContainsFunc(user, control) {
			return invalid("%s is %q: set it to a phone number, without spaces, or the name of a user, without the address", field, user)
		}
	}
	if name := q.GetDisplayName(); len(name) > maxNumber || strings.ContainsAny(name, "\"\\") || strings.ContainsFunc(name, control) {
		return invalid("display_name has quotes, line breaks or more than %d bytes", maxNumber)
	}
	if len(q.Headers) > maxHeaders {
		return invalid("headers has more than %d", maxHeaders)
	}
	for name, value := range q.Headers {
		if err := checkHeader(name, value); err != nil {
			return invalid("%v", err)
		}
	}
	return nil
}

// Call calls a number. The phone is a participant from the beginning, and whoever answers hears the room. Call returns
// when this is under way or, if the request says so, when somebody has answered. Errors are gRPC status errors, or ErrNoCalls.
func (s *Service) Call(ctx context.Context, q *livekit.CreateSIPParticipantRequest) (*livekit.SIPParticipantInfo, error) {
	if err := checkCall(q); err != nil {
		return nil, err
	}
	if s.full() {
		return nil, ErrNoCalls
	}
	t, err := api.OutboundTrunk(ctx, s.cfg.Shared, q.SipTrunkId)
	if err != nil {
		return nil, err
	}
	c, err := s.newOutgoing(ctx, q, t)
	if err != nil {
		return nil, err
	}
	if !s.add(c) {
		_ = c.line.conn.Close()
		return nil, ErrNoCalls
	}
	v := &visit{room: q.RoomName, call: c, rule: &livekit.SIPDispatchRuleInfo{
		HidePhoneNumber: q.HidePhoneNumber, Metadata: q.ParticipantMetadata, Attributes: q.ParticipantAttributes,
	}}
	if err := v.begin(); err != nil {
		c.close()
		s.remove(c)
		return nil, err
	}
	c.visit = v
	info := &livekit.SIPParticipantInfo{
		ParticipantId: v.seat.Sid, ParticipantIdentity: v.identity, RoomName: q.RoomName, SipCallId: c.who.id,
	}
	answered := make(chan error, 1)
	go c.runOut(answered) // s.done counts it
	if !q.WaitUntilAnswered {
		return info, nil
	}
	select {
	case why, ok := <-answered:
		if err = why; !ok {
			err = errBroken
		}
	case <-ctx.Done():
		err = status.FromContextError(ctx.Err()).Err()
		c.end(err)
	}
	if err != nil {
		return nil, err
	}
	return info, nil
}

func (s *Service) newOutgoing(ctx context.Context, q *livekit.CreateSIPParticipantRequest, t *livekit.SIPOutboundTrunkInfo) (*call, error) {
	if err := s.follow(); err != nil { // the trunk can be newer than what is open
		return nil, status.Error(codes.Unavailable, err.Error())
	}
	to, err := s.route(ctx, t)
	if err != nil {
		return nil, err
	}
	s.mu.Lock()
	server := s.server
	s.mu.Unlock()
	if server == nil || server.dialogs[to.transport] == nil {
		return nil, status.Errorf(codes.FailedPrecondition, "the trunk needs %s: set sip.port for UDP and TCP, or sip.tls_port for TLS, in the configuration", to.transport)
	}
	o := &outgoing{request: q, trunk: t, to: to, callID: rand.Text(), tag: rand.Text(), over: make(chan struct{})}
	if o.from = q.SipNumber; o.from == "" && len(t.Numbers) > 0 {
		o.from = t.Numbers[mathrand.IntN(len(t.Numbers))]
	}
	if max(q.Media.GetEncryption(), t.Media.GetEncryption(), q.MediaEncryption, t.MediaEncryption) == //nolint:staticcheck // deprecated, but back ends send them
		livekit.SIPMediaEncryption_SIP_MEDIA_ENCRYPT_REQUIRE {
		o.key = newKey()
	}
	if to.transport == "UDP" {
		o.to.local = server.udp
	}
	who := caller{
		calling: q.SipCallTo, called: o.from, host: t.Address, trunk: t.SipTrunkId, callID: o.callID, tag: o.tag, id: sid.New("SCL_"),
	}
	c, err := s.newCall(who, &trunk{SIPInboundTrunkInfo: &livekit.SIPInboundTrunkInfo{
		SipTrunkId: t.SipTrunkId, MaxCallDuration: q.MaxCallDuration, AttributesToHeaders: t.AttributesToHeaders,
	}}, server.dialogs[to.transport], o.ringing(), to.addr.Addr())
	if err != nil {
		return nil, status.Error(codes.Unavailable, err.Error())
	}
	c.out = o
	return c, nil
}

// describe completes the description of the participant, which is that of a caller.
func (o *outgoing) describe(info *livekit.ParticipantInfo) {
	info.Identity = cmp.Or(o.request.ParticipantIdentity, info.Identity)
	info.Name = cmp.Or(o.request.ParticipantName, info.Name)
	info.Attributes["sip.callStatus"] = "dialing"
}

// runOut runs a call from its beginning. It belongs to this goroutine from here on.
func (c *call) runOut(answered chan<- error) {
	s := c.service
	defer s.recovered()
	defer close(answered)
	s.dialed.add(c.out.to.addr.Addr())
	defer s.dialed.remove(c.out.to.addr.Addr())
	defer s.remove(c)
	defer c.close()
	c.start(c.line.read)
	err := c.ring()
	answered <- err
	if err != nil {
		s.counts.add(unanswered)
		c.log.Info("call not answered", "err", err)
		c.visit.status("hangup")
		c.visit.why = whyUnanswered(err)
		c.visit.leave()
		select {
		case <-c.out.over:
		case <-time.After(requestWithin): // the trunk does not answer
		}
		return
	}
	s.counts.add(calledOut)
	c.log.Info("call answered by the phone")
	c.began = s.cfg.Now()
	c.present.Store(c.visit)
	c.keys.add(c.out.request.Dtmf)
	c.talk()
}

// ring calls the phone, and returns when it has answered, or will not.
func (c *call) ring() error {
	q := c.out.request
	within := maxRinging
	if d := q.RingingTimeout.AsDuration(); d > 0 {
		within = min(d, maxRinging)
	}
	ctx, cancel := context.WithTimeoutCause(c.life, within, status.Errorf(codes.Canceled, "nobody answered within %v", within))
	defer cancel()
	invited := c.invite(ctx)
	tick := time.NewTicker(sound.FrameTime)
	defer tick.Stop()
	tone := q.PlayDialtone || q.PlayRingtone || q.Dialtone != livekit.SIPDialtone_SIP_DIALTONE_DISABLED //nolint:staticcheck // deprecated, but back ends send them
	for frames := 0; ; frames++ {
		select {
		case <-invited.rings:
			c.visit.status("ringing")
		case a := <-invited.answer:
			if a.err != nil {
				return a.err
			}
			c.visit.seat.SetAttributes(a.attributes)
			return nil
		case v := <-c.entered: // of another room
			c.arrive(v)
		case <-ctx.Done():
			return unanswerable(context.Cause(ctx))
		case <-tick.C:
			var f sound.Frame
			now := relay.Now()
			heard := c.line.play(now, &f)
			if tone && c.line.heard.Load() == 0 { // until the trunk sends a tone or an announcement of its own
				heard = ringback(frames, &f)
			}
			c.visit.speak(&f, heard, c.service.cfg.Now(), now)
			if frames%thinkEvery == 0 {
				c.follow()
			}
		}
	}
}

// unanswerable returns the status error for a call that this side ended.
func unanswerable(why error) error {
	if _, ok := status.FromError(why); ok {
		return why
	}
	return status.Error(codes.Canceled, fmt.Sprintf("the call ended before an answer: %v", why))
}

var errRinging = errors.New("nobody has answered")

// ringing is the dialog until an answer.
func (o *outgoing) ringing() *dialog {
	return &dialog{id: o.callID, do: func(context.Context, *sip.Request) (*sip.Response, error) { return nil, errRinging }}
}
