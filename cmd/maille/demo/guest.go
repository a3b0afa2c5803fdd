package demo

import (
	"context"
	"sync"
	"time"

	"maille/bench/load/client"
	"maille/proto/livekit"
	"maille/relay/fault"
)

const (
	// visitorTimeout is how long the guest waits for a disconnected visitor to return. The meeting page stops
	// reconnecting after 42 s.
	visitorTimeout = 45 * time.Second
	// joinTimeout is the timeout for one join attempt.
	joinTimeout = 10 * time.Second
	// retryInterval is the delay between join attempts.
	retryInterval = 300 * time.Millisecond
	// presenceCheckInterval is how often the guest checks whether its visitor has left.
	presenceCheckInterval = 200 * time.Millisecond
)

// presence tracks whether the visitor is in the meeting.
type presence struct {
	visitor string    // the visitor's identity
	sid     string    // SID of the visitor's newest session
	gone    time.Time // when the visitor disconnected; zero while present
	left    bool      // whether the visitor left deliberately
}

// observe updates p from a signalling message.
func (p *presence) observe(m *livekit.SignalResponse, now time.Time) {
	participants := m.GetUpdate().GetParticipants()
	if j := m.GetJoin(); j != nil {
		participants = j.OtherParticipants
		if p.gone.IsZero() {
			p.gone = now // cleared below if the visitor is in the list
		}
	}
	for _, one := range participants {
		switch {
		case one.Identity != p.visitor:
		case one.State != livekit.ParticipantInfo_DISCONNECTED:
			p.sid, p.gone = one.Sid, time.Time{}
		case one.Sid == p.sid:
			p.gone, p.left = now, one.DisconnectReason == livekit.DisconnectReason_CLIENT_INITIATED
		}
	}
}

// shouldLeave reports whether the guest should leave.
func (p *presence) shouldLeave(now time.Time) bool {
	return p.left || !p.gone.IsZero() && now.Sub(p.gone) > visitorTimeout
}

// guest is a simulated participant.
type guest struct {
	nodes []string // node URLs, starting with the guest's region
	token string
	voice *voice

	mu       sync.Mutex // guards presence, which the signalling callback updates
	presence presence
}

func (g *guest) shouldLeave() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.presence.shouldLeave(time.Now())
}

// run keeps the guest in the meeting until the visitor leaves or ctx is done. If its node fails, the guest rejoins
// through the next one.
func (g *guest) run(ctx context.Context) {
	for attempt := 0; ctx.Err() == nil && !g.shouldLeave(); attempt++ {
		c, err := g.join(ctx, g.nodes[attempt%len(g.nodes)])
		if err == nil {
			g.runSession(ctx, c)
			if ctx.Err() != nil || g.shouldLeave() {
				_ = c.Close()
				return
			}
			_ = c.Drop() // Close would wait for a response from the dead node
		}
		select {
		case <-ctx.Done():
		case <-time.After(retryInterval):
		}
	}
}

func (g *guest) join(ctx context.Context, node string) (*client.Client, error) {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	return client.Connect(ctx, client.Options{
		URL: node, Token: g.token, NoAutoSubscribe: true, Forget: true, Eager: true, DTLSClient: true,
		OnSignal: func(m *livekit.SignalResponse) {
			g.mu.Lock()
			defer g.mu.Unlock()
			g.presence.observe(m, time.Now())
		},
	})
}

// runSession publishes media until the session ends or the guest should leave.
func (g *guest) runSession(ctx context.Context, c *client.Client) {
	ctx, cancel := context.WithCancel(ctx)
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	broken := make(chan struct{})
	fault.Critical(&wg, func() {
		defer close(broken)
		_ = publish(ctx, c, g.voice) // any failure is handled by starting a new session
	})
	ping := time.NewTicker(time.Duration(max(c.Join().PingInterval, 1)) * time.Second)
	defer ping.Stop()
	check := time.NewTicker(presenceCheckInterval)
	defer check.Stop()
	for !g.shouldLeave() {
		select {
		case <-ctx.Done():
			return
		case <-c.Left():
			return
		case <-broken:
			return
		case <-check.C:
		case <-ping.C:
			_ = c.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_PingReq{PingReq: &livekit.Ping{Timestamp: time.Now().UnixMilli()}}})
		}
	}
}
