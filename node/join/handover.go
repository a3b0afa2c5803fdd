package join

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/room/quirks"
	"maille/node/signal"
	"maille/proto/livekit"
	"maille/relay/fault"
)

// livekit-client ignores a closed socket for the first 2 s of a resume (from 2.26.3: until ICE has restarted, up to
// 3 s), and for 15 s more if its DTLS handshake is unfinished (RTCEngine.waitForPCReconnected). If the media node fails
// during that time, the entry node therefore keeps the socket open, and repeats the resume on another node on the
// client's behalf.

const (
	// handoverTimeout is how long after the start of a resume a handover may complete. The client must know the new
	// node before its 2 s are over, because it then resends its reliable messages.
	handoverTimeout = 1700 * time.Millisecond
	// replayLimit is the maximum number of requests kept for a handover. A resume takes a few, plus one for each
	// visible video. The socket's rate limit caps their size.
	replayLimit = 256
	// offerOnRequestProtocol is a protocol version from which livekit-client responds to a MediaSectionsRequirement.
	offerOnRequestProtocol = 17
)

// acceptsHandover reports whether a client is known to accept another node's ICE credentials and certificate in the
// answer to an ordinary offer. Only livekit-client in Chromium is tested.
func acceptsHandover(j *signal.Join) bool {
	return quirks.AcceptsEagerHandshake(j.Client) && (j.SinglePC || j.Client.GetProtocol() >= offerOnRequestProtocol)
}

// resumeLog holds what a second media node needs to continue a resume.
type resumeLog struct {
	response *livekit.ReconnectResponse
	// state is the client's sync_state, with the subscriber's descriptions and the mutes kept up to date.
	state    *livekit.SyncState
	requests []*livekit.SignalRequest // the subscriber's later choices

	serverOffer *livekit.SessionDescription
	clientOffer *livekit.SignalRequest // nil once it is answered
	offered     bool                   // the client has sent an offer
}

// request records a request. It returns false if the request rules out a handover, because it is not safe to repeat.
func (l *resumeLog) request(req *livekit.SignalRequest) bool {
	switch m := req.Message.(type) {
	case *livekit.SignalRequest_SyncState:
		l.state = proto.CloneOf(m.SyncState)
	case *livekit.SignalRequest_Offer:
		l.clientOffer, l.offered = req, true
	case *livekit.SignalRequest_Answer:
		if l.state != nil && l.serverOffer != nil {
			l.state.Offer, l.state.Answer = l.serverOffer, m.Answer
		}
	case *livekit.SignalRequest_Mute:
		return l.mute(m.Mute)
	case *livekit.SignalRequest_Trickle: // an ICE-lite agent does not need the client's candidates
	case *livekit.SignalRequest_Subscription, *livekit.SignalRequest_TrackSetting, *livekit.SignalRequest_SubscriptionPermission,
		*livekit.SignalRequest_UpdateDataSubscription:
		l.requests = append(l.requests, req)
		return len(l.requests) <= replayLimit
	default:
		return false
	}
	return true
}

// mute applies a mute or an unmute to the sync_state, and returns false if that lacks the track. A host's mute
// overrides the sync_state, whereas repeating an unmute could lift it.
func (l *resumeLog) mute(req *livekit.MuteTrackRequest) bool {
	for _, published := range l.state.GetPublishTracks() {
		if track := published.Track; track != nil && track.Sid == req.GetSid() {
			track.Muted = req.GetMuted()
			return true
		}
	}
	return false
}

// respond records a response. It returns false if the response rules out a handover.
func (l *resumeLog) respond(res *livekit.SignalResponse) bool {
	switch m := res.Message.(type) {
	case *livekit.SignalResponse_Reconnect:
		l.response = m.Reconnect
	case *livekit.SignalResponse_Offer:
		l.serverOffer = m.Offer
	case *livekit.SignalResponse_Answer:
		if m.Answer.GetId() >= l.clientOffer.GetOffer().GetId() {
			l.clientOffer = nil
		}
	case *livekit.SignalResponse_Leave:
		return false
	}
	return true
}

// replay returns the requests for the second media node, and whether the client must be asked for another offer.
func (l *resumeLog) replay() (requests []*livekit.SignalRequest, needsOffer bool) {
	if l.state != nil {
		requests = append(requests, &livekit.SignalRequest{Message: &livekit.SignalRequest_SyncState{SyncState: l.state}})
	}
	requests = append(requests, l.requests...)
	if l.clientOffer != nil {
		requests = append(requests, l.clientOffer)
	}
	return requests, l.offered && l.clientOffer == nil
}

// handover is a proxied resume that survives the loss of its media node.
type handover struct {
	first  signal.Session
	reopen func(context.Context) (signal.Session, error) // resumes the session on another node
	unit   *fault.Unit
}

// withHandover adds a handover to a resumed session, if it is proxied and the client allows one.
func (s *Service) withHandover(j *signal.Join, session signal.Session) signal.Session {
	p, ok := session.(*proxied)
	if !ok || !acceptsHandover(j) {
		return session
	}
	return &handover{first: p, unit: p.unit, reopen: func(ctx context.Context) (signal.Session, error) {
		s.log.Info("media node lost during a resume; handing the session over", "room", j.Room, "identity", j.Identity, "media_node", p.node)
		if err := s.checkToken(ctx, j); err != nil {
			return nil, err
		}
		return s.resume(ctx, s.resolveSettings(j))
	}}
}

// Run implements signal.Session.
func (h *handover) Run(ctx context.Context, c signal.Conn) error {
	var wg sync.WaitGroup
	done := make(chan struct{})
	client := &sharedConn{Conn: c, requests: make(chan *livekit.SignalRequest), err: signal.ErrClosed}
	h.unit.Go(&wg, func() { client.receive(ctx, done) })
	code, reason := signal.CloseInterrupted, unreachableReason
	defer func() {
		c.Close(code, reason) // ends the read in the other goroutine
		close(done)
		wg.Wait()
	}()

	deadline := time.Now().Add(handoverTimeout)
	first := &firstLeg{sharedConn: client, deadline: deadline, lost: make(chan struct{}), log: new(resumeLog)}
	err := h.first.Run(ctx, first)
	log := first.log // the session's goroutines have ended
	if log == nil || log.response == nil || ctx.Err() != nil || !time.Now().Before(deadline) {
		return err
	}
	opening, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	session, err := h.reopen(opening)
	if err != nil {
		return err
	}
	second := &secondLeg{sharedConn: client, deadline: deadline, lastMessageSeq: log.response.LastMessageSeq}
	second.replay, second.needsOffer = log.replay()
	if err = session.Run(ctx, second); err == nil {
		code, reason = signal.CloseSessionEnded, "session ended"
	}
	return err
}

// sharedConn lets two sessions read from a client in turn.
type sharedConn struct {
	signal.Conn
	requests chan *livekit.SignalRequest
	err      error // why requests was closed
}

func (c *sharedConn) receive(ctx context.Context, done <-chan struct{}) {
	defer close(c.requests)
	for {
		req, err := c.Conn.Read(ctx)
		if err != nil {
			c.err = err
			return
		}
		select {
		case c.requests <- req:
		case <-done:
			return
		}
	}
}

// next returns the next request, or context.Canceled once stop is closed.
func (c *sharedConn) next(stop <-chan struct{}) (*livekit.SignalRequest, error) {
	select {
	case req, ok := <-c.requests:
		if !ok {
			return nil, c.err
		}
		return req, nil
	case <-stop:
		return nil, context.Canceled
	}
}

// firstLeg is the client's connection as the first media node's session sees it.
type firstLeg struct {
	*sharedConn
	deadline time.Time
	lost     chan struct{} // closed when the media node is lost

	mu  sync.Mutex // guards log
	log *resumeLog // nil once a handover is ruled out
}

func (c *firstLeg) record(add func(*resumeLog) bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.log != nil && (time.Now().After(c.deadline) || !add(c.log)) {
		c.log = nil
	}
}

func (c *firstLeg) Read(context.Context) (*livekit.SignalRequest, error) {
	req, err := c.next(c.lost)
	if !errors.Is(err, context.Canceled) {
		c.record(func(l *resumeLog) bool { return err == nil && l.request(req) })
	}
	return req, err
}

func (c *firstLeg) Write(res *livekit.SignalResponse) error {
	c.record(func(l *resumeLog) bool { return l.respond(res) })
	return c.Conn.Write(res)
}

func (c *firstLeg) Close(code int, reason string) {
	if reason == unreachableReason {
		close(c.lost)
		return
	}
	c.record(func(*resumeLog) bool { return false })
	c.Conn.Close(code, reason)
}

// secondLeg is the client's connection as the second media node's session sees it.
type secondLeg struct {
	*sharedConn
	deadline       time.Time
	lastMessageSeq uint32 // from the ReconnectResponse that the client has received
	needsOffer     bool
	replay         []*livekit.SignalRequest
}

func (c *secondLeg) Read(ctx context.Context) (*livekit.SignalRequest, error) {
	if len(c.replay) == 0 {
		return c.next(ctx.Done())
	}
	req := c.replay[0]
	c.replay = slices.Delete(c.replay, 0, 1)
	return req, nil
}

func (c *secondLeg) Write(res *livekit.SignalResponse) error {
	switch r := res.GetReconnect(); {
	case r == nil:
		return c.Conn.Write(res)
	case r.LastMessageSeq < c.lastMessageSeq || time.Now().After(c.deadline):
		// The client would not resend the messages that this node lacks, so it has to resume by itself.
		c.Close(signal.CloseInterrupted, unreachableReason)
		return signal.ErrClosed
	case c.needsOffer:
		return c.Conn.Write(&livekit.SignalResponse{Message: &livekit.SignalResponse_MediaSectionsRequirement{
			MediaSectionsRequirement: new(livekit.MediaSectionsRequirement),
		}})
	}
	return nil
}
