// Package browser models a web page that runs livekit-client 2.25 with a single peer connection, for synctest bubbles.
// Config.ResendsEarly selects the shorter resume of 2.26.3.
//
// Like the SDK, a page runs on one event loop. Its files follow the SDK's: signal.go is SignalClient, engine.go is
// RTCEngine, room.go is Room, local.go is LocalParticipant, remote.go is RemoteParticipant, and reliable.go is
// ReliableDataChannel. peer.go, transport.go and media.go stand for the browser. They speak ICE, DTLS, SCTP and SRTP
// directly, because pion's PeerConnection cannot continue with a new remote certificate as a browser does, and costs far
// more CPU time.
package browser

import (
	"context"
	"math/rand/v2"
	"net"
	"sync"
	"time"

	"maille/bench/robustness/history"
	"maille/bench/robustness/readback"
	"maille/proto/livekit"
)

// Config describes a page.
type Config struct {
	Name, Identity, Room, Region, Token string
	// BuiltInPage makes the page report that it is the built-in one, whose chat the nodes keep.
	BuiltInPage bool
	// ResendsEarly selects livekit-client 2.26.3, which waits for a new ICE session in a resume, instead of for 2 s.
	ResendsEarly bool
	// Dial opens a signalling connection to any node.
	Dial func(ctx context.Context, network, addr string) (net.Conn, error)
	// ListenPacket opens a media socket.
	ListenPacket func(network, addr string) (net.PacketConn, error)
	// Rand belongs to the page.
	Rand *rand.Rand
	// Now returns the time of the history, and Record appends to it.
	Now    func() history.Time
	Record func(history.Event)
	// Sent receives the counter of each unmuted frame that the page sends, and the sid of its track. It may be nil.
	Sent func(track string, c readback.Counter)
	// Speak, if not nil, returns the 20 ms Opus packets that the microphone has produced by a time of the history. They
	// replace its counters.
	Speak func(now time.Duration) [][]byte
	// Trace receives each signalling message. It may be nil.
	Trace func(direction string, message any)
}

// Page is an open page. Its methods are safe for concurrent use, and do nothing once it is closed.
type Page struct {
	cfg    Config
	ctx    context.Context
	cancel context.CancelFunc
	tasks  chan func()
	wg     sync.WaitGroup

	// The remaining fields belong to the event loop.
	signalClient
	engine
	roomState
	reliable reliableChannel
	messages int   // number of messages that the application has sent
	peer     *peer // nil between sessions
	sendsVP9 bool  // instead of VP8
}

// Open starts to connect. Like a user, it retries until it has joined or its token is rejected.
func Open(cfg Config) *Page {
	p := &Page{cfg: cfg, tasks: make(chan func())}
	p.ctx, p.cancel = context.WithCancel(context.Background())
	p.token, p.room = cfg.Token, &livekit.Room{Name: cfg.Room}
	p.wg.Go(func() {
		for p.ctx.Err() == nil {
			(<-p.tasks)()
		}
	})
	p.call(func() {
		p.record(history.Event{Kind: history.Opened})
		p.connect()
		p.tick()
	})
	return p
}

// post runs f on the event loop, unless the page is closed. The loop itself must not call it.
func (p *Page) post(f func()) bool {
	select {
	case p.tasks <- f:
		return true
	case <-p.ctx.Done():
		return false
	}
}

// call is like post but waits for f.
func (p *Page) call(f func()) bool {
	done := make(chan struct{})
	if !p.post(func() { f(); close(done) }) {
		return false
	}
	<-done
	return true
}

func (p *Page) after(d time.Duration, f func()) { time.AfterFunc(d, func() { p.post(f) }) }

// tickInterval is the resolution of the timeouts and the interval between frames. Real media would multiply the
// cost of a run without reaching more states.
const tickInterval = readback.FrameInterval

func (p *Page) tick() {
	p.after(time.Until(time.Now().Truncate(tickInterval).Add(tickInterval)), p.tick)
	if p.peer != nil {
		p.peer.tick()
	}
	p.ping()
}

func (p *Page) describe(e history.Event) history.Event {
	e.Page, e.Identity, e.Sid = p.cfg.Name, p.cfg.Identity, p.self.GetSid()
	e.Room, e.RoomSid = p.room.GetName(), p.room.GetSid()
	if e.Node == "" {
		e.Node = p.node
	}
	return e
}

func (p *Page) record(e history.Event) { p.cfg.Record(p.describe(e)) }

// Leave disconnects from the room.
func (p *Page) Leave() {
	p.call(func() {
		p.sendLeave()
		p.close(history.ByUser)
	})
}

// Vanish closes the page like a browser that is killed.
func (p *Page) Vanish() {
	p.call(func() {
		if p.peer != nil {
			_ = p.peer.socket.Close() // so that no DTLS alert is sent
		}
		p.close(history.ByUser)
	})
}

// CutSocket breaks the WebSocket.
func (p *Page) CutSocket() {
	p.call(func() {
		if p.socket != nil {
			p.socketClosed("socket cut")
		}
	})
}

// Wait returns when the page is closed and its goroutines have ended.
func (p *Page) Wait() { p.wg.Wait() }

func (p *Page) close(reason string) {
	p.endSession()
	p.record(history.Event{Kind: history.Closed, Reason: reason})
	p.cancel()
}
