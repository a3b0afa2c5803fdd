package client

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/coder/websocket"
	"github.com/pion/webrtc/v4"

	"maille/proto/livekit"
)

// watchInterval is the resolution of an App's timers.
const watchInterval = 10 * time.Millisecond

// App is a participant that follows a Model: it detects failures and resumes by itself. Where the SDK would retry or
// rejoin, the App stops and Err reports why.
type App struct {
	// Resumes counts the attempts to resume.
	Resumes atomic.Int32

	model   Model
	current atomic.Pointer[Client]
	err     atomic.Pointer[error]
	cancel  context.CancelFunc
	wg      sync.WaitGroup

	// The following fields belong to the goroutine of run.
	node   string // ServerInfo.node_id
	tracks []*Published
	socket *appSocket
}

// appSocket is what an App has received on one WebSocket.
type appSocket struct {
	lastPong   atomic.Int64 // Unix time in ns
	closeFrame atomic.Bool
	lost       atomic.Bool // the SDK has been notified that it must resume
}

// StartApp joins a room and publishes Opus audio and H.264 video. It returns the sids of these tracks.
func StartApp(ctx context.Context, m Model, o Options) (a *App, sids []string, err error) {
	o.SDK, o.Browser, o.Single, o.Eager, o.protocol, o.fastPublish = m.sdk, m.browser, m.single, true, m.protocol, true
	c := newClient(o)
	a = &App{model: m}
	a.current.Store(c)
	if err := a.join(ctx, c); err != nil {
		return nil, nil, errors.Join(err, a.Err(), c.Drop())
	}
	for _, t := range a.tracks {
		sids = append(sids, t.Info.Sid)
	}
	running, cancel := context.WithCancel(context.Background())
	a.cancel = cancel
	a.wg.Go(func() { a.run(running) })
	return a, sids, nil
}

func (a *App) join(ctx context.Context, c *Client) error {
	if err := c.createPeerConnections(); err != nil {
		return err
	}
	if err := c.dial(ctx, false); err != nil {
		return err
	}
	first, err := readResponse(ctx, c.ws.Load(), nil)
	if err != nil {
		return err
	}
	if err := c.handle(first); err != nil {
		return err
	}
	a.node = first.GetJoin().GetServerInfo().GetNodeId()
	a.startReading(c, nil)
	if first.GetJoin().GetFastPublish() && !a.model.single {
		if err := c.nego.offer(false); err != nil {
			return err
		}
	}
	if err := c.Wait(ctx, "the transport", c.receiving); err != nil {
		return err
	}
	audio, err := c.PublishAudio(ctx, 20)
	if err != nil {
		return err
	}
	video, err := c.PublishLayered(ctx, webrtc.MimeTypeH264, "", republishFPS, republishSize, func(r *livekit.AddTrackRequest) { r.Layers = r.Layers[2:] })
	a.tracks = []*Published{audio, video}
	return err
}

// Client returns the client that holds the App's peer connections. It changes when the App moves to another node.
func (a *App) Client() *Client { return a.current.Load() }

// Err returns why the App could not continue its session, or nil.
func (a *App) Err() error {
	if err := a.err.Load(); err != nil {
		return *err
	}
	return nil
}

func (a *App) fail(err error) {
	if err != nil {
		a.err.CompareAndSwap(nil, &err)
	}
}

// Close leaves the room and waits for all goroutines.
func (a *App) Close() error {
	a.cancel()
	a.wg.Wait()
	return a.Client().Close()
}

func (a *App) run(ctx context.Context) {
	var settledAt time.Time
	for a.awaitFailure(ctx) {
		if time.Now().Before(settledAt) {
			a.fail(errors.New("client: the SDK rejoins after a failure during its resume"))
			return
		}
		a.Resumes.Add(1)
		a.fail(a.resume(ctx))
		settledAt = time.Now().Add(a.model.settleTime)
	}
}

func (c *Client) receiving() bool {
	return c.sub.ConnectionState() == webrtc.PeerConnectionStateConnected
}

// startReading handles the messages on c's WebSocket. formerOffer is the last offer that the App applied, if any.
func (a *App) startReading(c *Client, formerOffer *livekit.SessionDescription) {
	ws, s := c.ws.Load(), new(appSocket)
	s.lastPong.Store(time.Now().UnixNano())
	a.socket = s
	c.reading.Add(1)
	c.wg.Go(func() {
		defer c.reading.Done()
		for {
			m, err := readResponse(c.ctx, ws, nil)
			switch {
			case websocket.CloseStatus(err) != -1 && a.model.needsBothCloseFrames:
				s.closeFrame.Store(true)
				return
			case err != nil:
				s.lost.Store(true)
				return
			case m.GetPongResp() != nil:
				s.lastPong.Store(time.Now().UnixNano())
			case m.GetLeave() != nil:
				a.onLeave(s, m.GetLeave())
			case m.GetOffer() != nil && formerOffer != nil:
				a.fail(errors.Join(checkContinues(formerOffer.Sdp, m.GetOffer().Sdp), c.handle(m)))
			default:
				a.fail(c.handle(m))
			}
		}
	})
}

func (a *App) onLeave(s *appSocket, leave *livekit.LeaveRequest) {
	switch {
	case leave.Action != livekit.LeaveRequest_RESUME, a.model.onLeaveResume == rejoinInstead:
		a.fail(fmt.Errorf("client: the SDK ends its session on leave %s %s", leave.Reason, leave.Action))
	case a.model.onLeaveResume == resumeNow:
		s.lost.Store(true)
	}
}

// awaitFailure sends pings until the SDK would start to resume. It returns false if the App has stopped.
func (a *App) awaitFailure(ctx context.Context) bool {
	c, s, m := a.Client(), a.socket, a.model
	interval, timeout := time.Duration(c.Join().PingInterval)*time.Second, time.Duration(c.Join().PingTimeout)*time.Second
	if m.timeoutFromPing {
		timeout += interval
	}
	pings := !m.pingsUntilResume || a.Resumes.Load() == 0
	for pinged, connected := time.Unix(0, s.lastPong.Load()), time.Now(); ctx.Err() == nil && a.Err() == nil; time.Sleep(watchInterval) {
		now := time.Now()
		if c.sub.ConnectionState() < webrtc.PeerConnectionStateDisconnected {
			connected = now
		}
		timedOut := pings && now.Sub(time.Unix(0, s.lastPong.Load())) > timeout
		if s.lost.Load() || now.Sub(connected) > m.disconnectTimeout || timedOut && (!m.needsBothCloseFrames || s.closeFrame.Load()) {
			return true
		}
		if pings && now.Sub(pinged) >= interval {
			pinged = now
			// The reader reports a broken socket.
			_ = c.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_PingReq{PingReq: &livekit.Ping{Timestamp: now.UnixMilli()}}})
		}
	}
	return false
}
