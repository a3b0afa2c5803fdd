package load

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/bench/load/access"
	"maille/bench/load/client"
	"maille/bench/load/ledger"
	"maille/bench/load/mediaio"
	"maille/bench/load/result"
	"maille/proto/livekit"
)

const (
	// joinTimeout limits one join attempt.
	joinTimeout = 30 * time.Second
	// publishTimeout limits a publication during the meeting, as in livekit-client.
	publishTimeout = 10 * time.Second
	// stableSession is how long a session must last for the reconnect backoff to be reset.
	stableSession = 5 * time.Second
	// mediaTimeout is how long media must be absent before the node is assumed to have failed. A healthy node sends
	// packets at shorter intervals to every participant that receives audio or video.
	mediaTimeout = 200 * time.Millisecond
	// resumeTimeout limits one attempt to resume a session.
	resumeTimeout = 5 * time.Second
	// layoutDebounce is how long a participant waits for further changes in the room before it sends its track settings
	// to the server, as livekit-client does.
	layoutDebounce = 100 * time.Millisecond
)

// retryDelays are the delays between livekit-client's reconnection attempts (DefaultReconnectPolicy). The last one is
// repeated.
var retryDelays = [...]time.Duration{0, 300 * time.Millisecond, 1200 * time.Millisecond, 2700 * time.Millisecond, 4800 * time.Millisecond, 7 * time.Second}

// The steps of a join attempt, as the reason why a participant has not joined yet.
var (
	stageAsking     = "the meeting service has not answered"
	stageWaiting    = "in the waiting room; admit the guests, or use a link that needs no admission"
	stageConnecting = "signalling or media has not connected"
	stagePublishing = "the server has not accepted the tracks"
)

// participant is one simulated participant.
type participant struct {
	run      *run
	group    *Group
	room     *room
	member   int // index in the room's script
	identity string
	single   bool // joins with one peer connection for both directions
	rand     *rand.Rand
	sources  []*source
	receiver *receiver
	account  *ledger.Subscriber // guarded by collector.mu
	line     *result.Line       // guarded by collector.mu
	// connected is read by other goroutines.
	connected atomic.Bool
	heardAt   atomic.Int64 // Unix ns; any signalling message resets livekit-client's ping timeout
	// changed is signalled when the tracks or the tiles have changed since the last updateLayout.
	changed chan struct{}
	// moved is set when another node has taken over the session.
	moved atomic.Bool
	// resumed is signalled when the server accepts a resume.
	resumed chan struct{}
	// toggled is signalled when the script mutes or unmutes a source.
	toggled chan struct{}
	// outbox holds the IDs of the chat messages to send.
	outbox chan int
	// stage is the step of the join attempt that is in progress, or nil.
	stage    atomic.Pointer[string]
	cameras  atomic.Bool // a camera was on when the participant joined
	joined   bool        // guarded by run.mu
	servedBy []string    // the other regions that have served it; guarded by run.mu

	// Fingerprints of the server's certificates, as seen in its offers and in its answers. These fields are owned by
	// the goroutine that calls signal.
	offers, answers string

	mu            sync.Mutex // guards the fields below, which the signal method updates
	roster        roster
	videos        map[string][]remoteVideo      // by identity
	videosChanged bool                          // since the last updateLayout
	microphones   map[string]*livekit.TrackInfo // by identity
	unmuted       map[int]bool                  // the members whose microphone the server has announced as unmuted
	// updateLayout writes the next four.
	display display        // as of the last updateLayout
	visible []visibleVideo // the announced videos that display shows
	paged   bool           // an unmuted video is not visible
	shared  bool           // shared audio has been requested

	// The remaining fields are owned by the goroutine that calls simulate.
	requested  map[string]request // last sent to the server, by sid
	expected   map[uint32]bool    // the displayed videos, by the ID in their stamps
	token      string             // latest token of a dropped session; SDKs rejoin with it
	guest      guest
	publisher  *mediaio.Conn   // of the latest connection
	gateway    *access.Gateway // nil without a line
	reliable   *client.ReliableData
	heard      []string // subscribed microphones, the most recently open last
	dropReason string   // why attend has returned
}

// simulate keeps the participant in the meeting until ctx is done, except while the script has it absent.
func (p *participant) simulate(ctx context.Context) {
	defer p.closeLine()
	for p.awaitEntry(ctx) {
		departure, leaves := p.room.script.NextDeparture(p.member, time.Since(p.room.start))
		if !leaves {
			p.stay(ctx)
			return
		}
		visit, leave := context.WithDeadline(ctx, p.room.start.Add(departure))
		p.stay(visit)
		leave()
		if ctx.Err() == nil {
			p.receiver.leave()
			p.token = ""
		}
	}
}

// awaitEntry waits until the script has the participant present. It returns false if ctx is done first.
func (p *participant) awaitEntry(ctx context.Context) bool {
	for ctx.Err() == nil {
		since, present := p.room.script.Present(p.member, time.Since(p.room.start))
		if present {
			return true
		}
		wait(ctx, time.Until(p.room.start.Add(since)))
	}
	return false
}

// stay joins the meeting, and rejoins it whenever the session is lost, until ctx is done.
func (p *participant) stay(ctx context.Context) {
	dialled := time.Now() // the first attempt, because a user also waits through the failed ones
	for attempt := 0; wait(ctx, retryDelays[min(attempt, len(retryDelays)-1)]); attempt++ {
		c, err := p.join(ctx, attempt)
		if ctx.Err() == nil { // otherwise the result reports the stage
			p.stage.Store(nil)
		}
		if err != nil {
			if strings.Contains(err.Error(), "HTTP 401") {
				p.token = "" // a real application would fetch a new token
			}
			p.receiver.reset()
			if ctx.Err() == nil {
				p.run.failed(err)
			}
			continue
		}
		joinedAt := time.Now()
		p.run.joined(p, dialled, joinedAt, p.cameras.Load())
		for next := c; next != nil; next = p.reconnect(ctx, c) {
			c = next
			p.attend(ctx, c)
		}
		p.detach()
		if ctx.Err() != nil {
			_ = c.Close()
		} else {
			_ = c.Drop()
		}
		p.receiver.reset()
		p.token, dialled = c.Token(), time.Now()
		if time.Since(joinedAt) > stableSession {
			attempt = -1
		}
	}
}

func wait(ctx context.Context, d time.Duration) bool {
	if d <= 0 {
		return ctx.Err() == nil
	}
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-ctx.Done():
		return false
	}
}

func (p *participant) join(ctx context.Context, attempt int) (*client.Client, error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	token, err := p.newToken(ctx)
	if err != nil {
		return nil, err
	}
	p.stage.Store(&stageConnecting)
	c, err := p.connect(ctx, attempt, cmp.Or(p.token, token), nil)
	if err != nil {
		return nil, err
	}
	p.stage.Store(&stagePublishing)
	if err := p.publish(ctx, c); err != nil {
		p.detach()
		return nil, errors.Join(err, c.Drop())
	}
	return c, nil
}

// publish publishes the sources that need it.
func (p *participant) publish(ctx context.Context, c *client.Client) error {
	for _, s := range p.sources {
		if !s.needsPublishing() {
			continue
		}
		if err := s.publish(ctx, c, p.publisher, p.run.plan.Codec); err != nil {
			return fmt.Errorf("publish: %w", err)
		}
	}
	return nil
}

// detach stops all sources, so that the next session publishes them again.
func (p *participant) detach() {
	for _, s := range p.sources {
		s.detach()
	}
}

// toggle notifies the server of the sources that the script has switched on or off.
func (p *participant) toggle(ctx context.Context, c *client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, publishTimeout)
	defer cancel()
	err := p.publish(ctx, c)
	for _, s := range p.sources {
		s.reportMute(c)
	}
	return err
}

// connect joins the meeting. If after is not nil, it resumes that client's session instead.
func (p *participant) connect(ctx context.Context, attempt int, token string, after *client.Client) (*client.Client, error) {
	to, err := p.url(attempt)
	if err != nil {
		return nil, err
	}
	publisher := new(mediaio.Conn)
	subscriber := publisher
	if !p.single {
		subscriber = new(mediaio.Conn)
	}
	newPeerConnection := func(target livekit.SignalTarget) (*webrtc.PeerConnection, error) {
		if target == livekit.SignalTarget_SUBSCRIBER {
			return p.newPeerConnection(p.group.node(attempt), subscriber)
		}
		return p.newPeerConnection(p.group.node(attempt), publisher)
	}
	p.offers, p.answers = "", ""
	p.moved.Store(false)
	p.mu.Lock()
	p.requested, p.heard, p.shared = make(map[string]request), nil, false
	p.videosChanged = true
	if after == nil {
		p.videos, p.microphones = make(map[string][]remoteVideo), make(map[string]*livekit.TrackInfo)
		clear(p.roster)
		p.unmuted = make(map[int]bool)
		p.reliable = new(client.ReliableData)
	}
	p.mu.Unlock()
	c, err := client.Connect(ctx, client.Options{
		URL: to, Token: token, Single: p.single, Chromium: p.run.plan.Chromium, BuiltInPage: p.run.plan.BuiltInPage,
		SDK: livekit.ClientInfo_JS, Forget: true, OnSignal: p.signal, RawMedia: p.run.plan.capabilities(), Roster: &p.run.roster,
		NoAutoSubscribe: !p.subscribes() || p.run.plan.BuiltInPage, OnData: p.readChat,
		NewPeerConnection: newPeerConnection, After: after, Reliable: p.reliable, Eager: true,
		DTLSClient: true, AdaptiveStream: !p.run.plan.Steady,
	})
	if err != nil {
		return nil, err
	}
	p.publisher = publisher
	p.receiver.connected(publisher, subscriber)
	return c, nil
}

func (p *participant) subscribes() bool { return p.room.script.Members[p.member].Subscribes }

// attend runs the participant's activities until the connection closes or ctx is done.
func (p *participant) attend(ctx context.Context, c *client.Client) {
	p.heardAt.Store(time.Now().UnixNano())
	p.connected.Store(true)
	defer p.connected.Store(false)
	interval := time.Duration(max(c.Join().PingInterval, 1)) * time.Second
	timeout := max(time.Duration(c.Join().PingTimeout)*time.Second, 2*interval)
	ping := time.NewTicker(interval)
	defer ping.Stop()
	pongTimer := time.NewTimer(timeout)
	defer pongTimer.Stop()
	var debounce <-chan time.Time
	changed := p.changed
	page := p.afterRandom(p.run.plan.Page)
	applause := p.afterRandom(p.run.plan.Applause)
	notify(p.changed) // a new connection has requested nothing yet
	for {
		select {
		case <-ctx.Done():
			return
		case <-c.Left():
			p.dropReason = reason(c.Err())
			return
		case <-pongTimer.C: // like livekit-client, time out without waiting for the next ping
			left := timeout - time.Since(time.Unix(0, p.heardAt.Load()))
			if left <= 0 {
				p.dropReason = "no pong within " + timeout.String()
				return
			}
			pongTimer.Reset(left)
		case <-ping.C:
			if c.Subscriber().ConnectionState() >= webrtc.PeerConnectionStateFailed {
				p.dropReason = "the media connection failed"
				return
			}
			_ = c.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_PingReq{PingReq: &livekit.Ping{Timestamp: time.Now().UnixMilli()}}})
		case <-page:
			p.run.collector.mu.Lock()
			p.account.Page++
			p.run.collector.mu.Unlock()
			page = p.afterRandom(p.run.plan.Page)
		case <-p.toggled:
			if err := p.toggle(ctx, c); err != nil {
				p.dropReason = reason(err)
				return
			}
		case id := <-p.outbox:
			sendData(ctx, c, chatPrefix(p.identity)+strconv.Itoa(id))
		case <-applause:
			sendData(ctx, c, reaction)
			applause = p.afterRandom(p.run.plan.Applause)
		case <-changed:
			if p.moved.Load() {
				p.dropReason = "another node took the session over"
				return
			}
			changed, debounce = nil, time.After(layoutDebounce)
		case <-debounce:
			changed, debounce = p.changed, nil
			p.updateLayout(c)
		}
	}
}

// afterRandom returns a channel that fires after an exponentially distributed delay with the given mean. If mean is 0,
// it never fires.
func (p *participant) afterRandom(mean time.Duration) <-chan time.Time {
	if mean <= 0 {
		return nil
	}
	return time.After(time.Duration(p.rand.ExpFloat64() * float64(mean)))
}
