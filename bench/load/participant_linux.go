package load

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/bench/load/client"
	"maille/bench/load/stamp"
	"maille/node/auth"
	"maille/proto/livekit"
)

const (
	// joinTimeout bounds one join.
	joinTimeout = 30 * time.Second
	// settled is how long a session lasts until the next one is joined without waiting.
	settled = 5 * time.Second
	// silentTime is how long nothing arrives from a node that has failed. Others send more often to
	// everybody who hears or sees somebody.
	silentTime = 200 * time.Millisecond
	// resumeTimeout bounds one attempt to continue a session.
	resumeTimeout = 5 * time.Second
	// settleTime is how long a participant waits for further changes of the meeting before it tells the
	// server what it looks at, as livekit-client does.
	settleTime = 100 * time.Millisecond
)

// retries are the times that livekit-client waits before it reconnects (DefaultReconnectPolicy). The last one
// repeats.
var retries = [...]time.Duration{0, 300 * time.Millisecond, 1200 * time.Millisecond, 2700 * time.Millisecond, 4800 * time.Millisecond, 7 * time.Second}

// person is one participant.
type person struct {
	run      *run
	group    *Group
	room     string
	identity string
	single   bool // joins with one peer connection for both directions
	rand     *rand.Rand
	sources  []*source
	ear      *listener
	// connected is read by other goroutines.
	connected atomic.Bool
	pong      atomic.Int64 // ns since 1970 of the newest answer to a ping
	// changed has a value if the pictures or the speaker have changed since arrange.
	changed chan struct{}
	// moved says that another node has taken over the session.
	moved atomic.Bool
	// resumed has a value if the server has accepted to continue the session.
	resumed chan struct{}
	// turn has a value if a muted microphone's turn of speech has started or ended.
	turn    chan struct{}
	cameras atomic.Bool // a camera was on at the join
	joined  bool        // guarded by the run

	// Fingerprints of the server's certificates, by the connection that it offers and that it answers.
	// They belong to the goroutine of signal.
	offers, answers string

	mu       sync.Mutex // guards what follows, which signalling changes
	pictures map[string][]picture
	speaker  string
	names    map[string]string // identities by sid
	left     []picture         // of those who left on purpose since arrange

	// The rest belongs to the goroutine of play.
	page  int
	asked map[string]tile // sizes that the server knows
	token string          // newest one of a session that broke, with which SDKs join again
}

// play takes part in the meeting until ctx ends.
func (p *person) play(ctx context.Context) {
	for attempt := 0; ctx.Err() == nil; attempt++ {
		if !wait(ctx, retries[min(attempt, len(retries)-1)]) {
			return
		}
		dialled := time.Now()
		c, err := p.join(ctx, attempt)
		if err != nil {
			if strings.Contains(err.Error(), "HTTP 401") {
				p.token = "" // apps make a new one then
			}
			p.ear.reset()
			if ctx.Err() == nil {
				p.run.failed(err)
			}
			continue
		}
		p.run.joined(p, dialled, time.Now(), p.cameras.Load())
		begun := time.Now()
		back := p.meet(ctx, c)
		for back == 0 {
			next := p.carryOn(ctx, c)
			if next == nil {
				break
			}
			c = next
			back = p.meet(ctx, c)
		}
		for _, s := range p.sources {
			s.away.Store(back > 0)
			s.end()
		}
		if ctx.Err() != nil || back > 0 {
			_ = c.Close()
		} else {
			_ = c.Drop()
		}
		p.ear.reset()
		if back > 0 {
			p.ear.leave()
			p.token = ""
		} else {
			p.token = c.Token()
		}
		if !wait(ctx, back) {
			return
		}
		if time.Since(begun) > settled {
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

func (p *person) join(ctx context.Context, attempt int) (*client.Client, error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	plan := &p.run.plan
	token, err := auth.Mint(plan.Key.ID, plan.Key.Secret, &auth.Claims{
		Identity: p.identity, Name: p.identity, Video: &auth.Grants{RoomJoin: true, Room: p.room},
	}, auth.DefaultTTL)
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

// connect joins the meeting, or continues the session of an earlier client.
func (p *person) connect(ctx context.Context, attempt int, token string, after *client.Client) (*client.Client, error) {
	to := p.group.node(attempt)
	api, err := p.stack(to)
	if err != nil {
		return nil, err
	}
	p.offers, p.answers = "", ""
	p.moved.Store(false)
	p.mu.Lock()
	p.asked = make(map[string]tile)
	if after == nil {
		p.pictures, p.names = make(map[string][]picture), make(map[string]string)
	}
	p.mu.Unlock()
	c, err := client.Connect(ctx, client.Options{
		URL: to, Token: token, API: api, Single: p.single, Chromium: p.run.plan.Chromium,
		SDK: livekit.ClientInfo_JS, Forget: true, OnSignal: p.signal,
		NoAutoSubscribe: p.run.plan.Layout == "none" || p.run.plan.Steady && len(p.sources) > 0,
		After:           after, Eager: true, DTLSClient: true,
	})
	if err != nil {
		return nil, err
	}
	p.ear.pc.Store(c.Subscriber())
	return c, nil
}

// meet takes part until the connection or ctx ends. If the participant leaves for a while, it returns for how long.
func (p *person) meet(ctx context.Context, c *client.Client) (back time.Duration) {
	p.pong.Store(time.Now().UnixNano())
	p.connected.Store(true)
	defer p.connected.Store(false)
	interval := time.Duration(max(c.Join().PingInterval, 1)) * time.Second
	timeout := max(time.Duration(c.Join().PingTimeout)*time.Second, 2*interval)
	ping := time.NewTicker(interval)
	defer ping.Stop()
	silent := time.NewTimer(timeout)
	defer silent.Stop()
	var quiet <-chan time.Time
	changed := p.changed
	leave, page, mute, chat := p.later(p.run.plan.Return), p.later(p.run.plan.Page), p.later(p.run.plan.Mute), p.later(p.run.plan.Chat)
	for {
		select {
		case <-ctx.Done():
			return 0
		case <-c.Left():
			return 0
		case <-leave:
			return awayTime
		case <-silent.C: // like livekit-client, which does not wait for its next ping
			left := timeout - time.Since(time.Unix(0, p.pong.Load()))
			if left <= 0 {
				return 0
			}
			silent.Reset(left)
		case <-ping.C:
			if c.Subscriber().ConnectionState() >= webrtc.PeerConnectionStateFailed {
				return 0
			}
			_ = c.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_PingReq{PingReq: &livekit.Ping{Timestamp: time.Now().UnixMilli()}}})
		case <-page:
			p.page++
			notify(p.changed)
			page = p.later(p.run.plan.Page)
		case <-mute:
			for _, s := range p.sources {
				s.mute(c, !s.muted.Load())
			}
			mute = p.later(p.run.plan.Mute)
		case <-p.turn:
			microphone := p.sources[0]
			microphone.mute(c, !microphone.hasTurn.Load())
		case <-chat:
			_ = c.SendData(true, []byte("hello from "+p.identity))
			chat = p.later(p.run.plan.Chat)
		case <-changed:
			if p.moved.Load() {
				return 0
			}
			changed, quiet = nil, time.After(settleTime)
		case <-quiet:
			changed, quiet = p.changed, nil
			p.arrange(c)
		}
	}
}

// awayTime is how long somebody stays away who leaves and comes back.
const awayTime = 5 * time.Second

// later returns a channel that gets a value after a random time with a mean, or never if that is 0.
func (p *person) later(mean time.Duration) <-chan time.Time {
	if mean <= 0 {
		return nil
	}
	return time.After(time.Duration(p.rand.ExpFloat64() * float64(mean)))
}

// arrange tells the server how large each picture is shown, as livekit-client does with adaptiveStream.
func (p *person) arrange(c *client.Client) {
	p.mu.Lock()
	var all []picture
	for _, pictures := range p.pictures {
		for _, one := range pictures {
			if size, known := p.asked[one.sid]; !one.muted || !known || size != (tile{}) { // most are muted and hidden already
				all = append(all, one)
			}
		}
	}
	speaker, left := p.speaker, p.left
	p.left = nil
	p.mu.Unlock()
	sizes := view(p.run.plan.Layout, p.page, all, speaker)
	now := time.Now().UnixNano()
	p.run.hall.mu.Lock()
	for _, one := range append(left, all...) { // who has returned is in both
		source := livekit.TrackSource_CAMERA
		if one.screen {
			source = livekit.TrackSource_SCREEN_SHARE
		}
		p.ear.account.Expect(stamp.Track(one.identity, int32(source)), sizes[one.sid] != tile{}, now)
	}
	p.run.hall.mu.Unlock()
	for sid, size := range sizes {
		if known, ok := p.asked[sid]; ok && known == size {
			continue
		}
		p.asked[sid] = size
		_ = c.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_TrackSetting{TrackSetting: &livekit.UpdateTrackSettings{
			TrackSids: []string{sid}, Disabled: size == tile{}, Width: size.width, Height: size.height,
		}}})
	}
}
