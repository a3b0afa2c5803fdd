package load

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/bench/load/client"
	"maille/bench/load/stamp"
	"maille/proto/livekit"
)

const (
	// joinTimeout limits one join attempt.
	joinTimeout = 30 * time.Second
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

// participant is one simulated participant.
type participant struct {
	run      *run
	group    *Group
	room     string
	identity string
	single   bool // joins with one peer connection for both directions
	rand     *rand.Rand
	sources  []*source
	receiver *receiver
	// connected is read by other goroutines.
	connected atomic.Bool
	heardAt   atomic.Int64 // Unix ns; any signalling message resets livekit-client's ping timeout
	// changed is signalled when the video tracks or the active speaker have changed since the last updateLayout.
	changed chan struct{}
	// moved is set when another node has taken over the session.
	moved atomic.Bool
	// resumed is signalled when the server accepts a resume.
	resumed chan struct{}
	// turn is signalled when it becomes, or stops being, this participant's turn to speak. It is used only for
	// microphones that are otherwise muted.
	turn    chan struct{}
	cameras atomic.Bool // a camera was on when the participant joined
	joined  bool        // guarded by run.mu

	// Fingerprints of the server's certificates, as seen in its offers and in its answers. These fields are owned by
	// the goroutine that calls signal.
	offers, answers string

	mu          sync.Mutex // guards the fields below, which the signal method updates
	videos      map[string][]remoteVideo
	speaker     string
	names       map[string]string             // identities by sid
	left        []remoteVideo                 // tracks whose publishers left deliberately since the last updateLayout
	microphones map[string]*livekit.TrackInfo // by identity

	// The remaining fields are owned by the goroutine that calls simulate.
	page       int
	layout     []remoteVideo   // scratch space of updateLayout
	requested  map[string]tile // sizes last sent to the server
	token      string          // latest token of a dropped session; SDKs rejoin with it
	guest      guest
	heard      []string // subscribed microphones, the most recently open last
	shared     bool     // livekit.SharedAudio has been requested
	dropReason string   // why attend has returned
}

// simulate keeps the participant in the meeting until ctx is done.
func (p *participant) simulate(ctx context.Context) {
	for attempt := 0; ctx.Err() == nil; attempt++ {
		if !wait(ctx, retryDelays[min(attempt, len(retryDelays)-1)]) {
			return
		}
		dialled := time.Now()
		c, err := p.join(ctx, attempt)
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
		p.run.joined(p, dialled, time.Now(), p.cameras.Load())
		joinedAt := time.Now()
		away := p.attend(ctx, c)
		for away == 0 {
			next := p.reconnect(ctx, c)
			if next == nil {
				break
			}
			c = next
			away = p.attend(ctx, c)
		}
		for _, s := range p.sources {
			s.away.Store(away > 0)
			s.detach()
		}
		if ctx.Err() != nil || away > 0 {
			_ = c.Close()
		} else {
			_ = c.Drop()
		}
		p.receiver.reset()
		if away > 0 {
			p.receiver.leave()
			p.token = ""
		} else {
			p.token = c.Token()
		}
		if !wait(ctx, away) {
			return
		}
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
	plan := &p.run.plan
	token, err := p.newToken(ctx)
	if err != nil {
		return nil, err
	}
	c, err := p.connect(ctx, attempt, cmp.Or(p.token, token), nil)
	if err != nil {
		return nil, err
	}
	for _, s := range p.sources {
		if err := s.publish(ctx, c, plan.Codec); err != nil {
			return nil, errors.Join(fmt.Errorf("publish: %w", err), c.Drop())
		}
	}
	return c, nil
}

// connect joins the meeting. If after is not nil, it resumes that client's session instead.
func (p *participant) connect(ctx context.Context, attempt int, token string, after *client.Client) (*client.Client, error) {
	to := p.group.node(attempt)
	api, err := p.newAPI(to)
	if err != nil {
		return nil, err
	}
	p.offers, p.answers = "", ""
	p.moved.Store(false)
	p.mu.Lock()
	p.requested, p.heard, p.shared = make(map[string]tile), nil, false
	if after == nil {
		p.videos, p.names, p.microphones = make(map[string][]remoteVideo), make(map[string]string), make(map[string]*livekit.TrackInfo)
	}
	p.mu.Unlock()
	c, err := client.Connect(ctx, client.Options{
		URL: to, Token: token, API: api, Single: p.single, Chromium: p.run.plan.Chromium, BuiltInPage: p.run.plan.BuiltInPage,
		SDK: livekit.ClientInfo_JS, Forget: true, OnSignal: p.signal, RawMedia: p.run.plan.capabilities(), Roster: &p.run.roster,
		NoAutoSubscribe: p.run.plan.Layout == "none" || p.run.plan.BuiltInPage || p.run.plan.Steady && len(p.sources) > 0,
		After:           after, Eager: true, DTLSClient: true, AdaptiveStream: !p.run.plan.Steady,
	})
	if err != nil {
		return nil, err
	}
	p.receiver.pc.Store(c.Subscriber())
	return c, nil
}

// attend runs the participant's activities until the connection closes or ctx is done. If the participant leaves
// temporarily, it returns how long to stay away.
func (p *participant) attend(ctx context.Context, c *client.Client) (away time.Duration) {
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
	leave, page, mute, chat := p.afterRandom(p.run.plan.Return), p.afterRandom(p.run.plan.Page), p.afterRandom(p.run.plan.Mute), p.afterRandom(p.run.plan.Chat)
	for {
		select {
		case <-ctx.Done():
			return 0
		case <-c.Left():
			p.dropReason = reason(c.Err())
			return 0
		case <-leave:
			return awayTime
		case <-pongTimer.C: // like livekit-client, time out without waiting for the next ping
			left := timeout - time.Since(time.Unix(0, p.heardAt.Load()))
			if left <= 0 {
				p.dropReason = "no pong within " + timeout.String()
				return 0
			}
			pongTimer.Reset(left)
		case <-ping.C:
			if c.Subscriber().ConnectionState() >= webrtc.PeerConnectionStateFailed {
				p.dropReason = "the media connection failed"
				return 0
			}
			_ = c.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_PingReq{PingReq: &livekit.Ping{Timestamp: time.Now().UnixMilli()}}})
		case <-page:
			p.page++
			notify(p.changed)
			page = p.afterRandom(p.run.plan.Page)
		case <-mute:
			for _, s := range p.sources {
				s.mute(c, !s.muted.Load())
			}
			mute = p.afterRandom(p.run.plan.Mute)
		case <-p.turn:
			microphone := p.sources[0]
			microphone.mute(c, !microphone.hasTurn.Load())
		case <-chat:
			_ = c.SendData(true, []byte("hello from "+p.identity))
			chat = p.afterRandom(p.run.plan.Chat)
		case <-changed:
			if p.moved.Load() {
				p.dropReason = "another node took the session over"
				return 0
			}
			changed, debounce = nil, time.After(layoutDebounce)
		case <-debounce:
			changed, debounce = p.changed, nil
			p.updateLayout(c)
		}
	}
}

// awayTime is how long a participant that leaves temporarily stays away.
const awayTime = 5 * time.Second

// afterRandom returns a channel that fires after an exponentially distributed delay with the given mean. If mean is 0,
// it never fires.
func (p *participant) afterRandom(mean time.Duration) <-chan time.Time {
	if mean <= 0 {
		return nil
	}
	return time.After(time.Duration(p.rand.ExpFloat64() * float64(mean)))
}

// updateLayout sends the displayed size of each video track to the server, as livekit-client does with adaptiveStream.
func (p *participant) updateLayout(c *client.Client) {
	p.mu.Lock()
	all := p.layout[:0]
	for _, videos := range p.videos {
		for _, one := range videos {
			if size, known := p.requested[one.sid]; !one.muted || !known || size != (tile{}) { // most tracks are muted and already hidden
				all = append(all, one)
			}
		}
	}
	speaker, left := p.speaker, p.left
	p.left, p.layout = nil, all
	p.mu.Unlock()
	sizes := tileSizes(p.run.plan.Layout, p.page, all, speaker)
	now := time.Now().UnixNano()
	p.run.collector.mu.Lock()
	stillHidden := func(one remoteVideo) bool {
		size, known := p.requested[one.sid]
		return known && size == tile{} && sizes[one.sid] == tile{}
	}
	for _, one := range append(left, slices.DeleteFunc(all, stillHidden)...) { // a publisher that has rejoined is in both lists
		source := livekit.TrackSource_CAMERA
		if one.screen {
			source = livekit.TrackSource_SCREEN_SHARE
		}
		p.receiver.stats.Expect(stamp.Track(one.identity, int32(source)), sizes[one.sid] != tile{}, now)
	}
	p.run.collector.mu.Unlock()
	if p.run.plan.BuiltInPage {
		p.subscribeAsPage(c, sizes)
		return
	}
	for sid, size := range sizes {
		if known, ok := p.requested[sid]; ok && known == size {
			continue
		}
		p.requested[sid] = size
		_ = c.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_TrackSetting{TrackSetting: &livekit.UpdateTrackSettings{
			TrackSids: []string{sid}, Disabled: size == tile{}, Width: size.width, Height: size.height,
		}}})
	}
}
