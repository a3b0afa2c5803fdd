package load

import (
	"context"
	"errors"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/bench/load/client"
)

// carryOn continues a session whose signalling has ended, or which another node has taken over. It returns nil if a new
// session is needed.
func (p *person) carryOn(ctx context.Context, c *client.Client) *client.Client {
	if ctx.Err() != nil {
		return nil
	}
	p.run.dropped()
	elsewhere := func() bool { return c.SentAway() || p.moved.Load() }
	if !elsewhere() && p.resume(ctx, c) {
		return c
	}
	if !elsewhere() {
		return nil
	}
	next, err := p.move(ctx, c)
	if err != nil {
		return nil
	}
	p.run.resumed()
	return next
}

// move continues the session on another node. A browser makes a new DTLS handshake on the connections that it has.
// Pion cannot, so they are replaced, which takes about as long.
func (p *person) move(ctx context.Context, c *client.Client) (*client.Client, error) {
	ctx, cancel := context.WithTimeout(ctx, resumeTimeout)
	defer cancel()
	c.Cut()
	p.ear.reset()
	next, err := p.connect(ctx, 0, c.Token(), c)
	if err != nil {
		return nil, err
	}
	if err := move(ctx, next, p.sources); err != nil {
		return nil, errors.Join(err, next.Drop())
	}
	_ = c.Drop()
	return next, nil
}

// resume continues a session on the connections that it has, as livekit-client tries first. Media goes on meanwhile if
// its node is another one, except for about half a second in which pion restarts ICE, which browsers do without a gap.
func (p *person) resume(ctx context.Context, c *client.Client) bool {
	// If media ends together with the signalling, the node has failed, and another one would take over the
	// session. A browser makes new connections to it then. Joining again takes about as long.
	if lost := time.Now(); !wait(ctx, silentTime) || p.ear.heard.Load() < lost.UnixMicro() {
		return false
	}
	select {
	case <-p.resumed: // of an earlier attempt
	default:
	}
	for attempt := 0; !p.moved.Load() && c.Resumable() && c.Subscriber().ConnectionState() == webrtc.PeerConnectionStateConnected; attempt++ {
		if !wait(ctx, retries[min(attempt, len(retries)-1)]) {
			return false
		}
		dialling, cancel := context.WithTimeout(ctx, resumeTimeout)
		if c.ResumeAt(dialling, p.group.node(attempt)) != nil {
			cancel()
			continue // a load balancer may still send us to a node that has failed
		}
		select {
		case <-p.resumed:
			cancel()
			p.run.resumed()
			return true
		case <-c.Left():
		case <-dialling.Done():
		}
		cancel()
	}
	return false
}
