package load

import (
	"context"
	"errors"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/bench/load/client"
)

// reconnect resumes a session whose signalling connection has closed, or that has migrated to another node. It returns
// nil if the participant must join again with a new session.
func (p *participant) reconnect(ctx context.Context, c *client.Client) *client.Client {
	if ctx.Err() != nil {
		return nil
	}
	p.run.dropped(p.dropReason)
	migrated := func() bool { return c.SentAway() || p.moved.Load() }
	if !migrated() && p.resume(ctx, c) {
		return c
	}
	if !migrated() {
		return nil
	}
	next, err := p.migrate(ctx, c)
	if err != nil {
		return nil
	}
	p.run.resumed()
	return next
}

// migrate resumes the session on another node. A browser would repeat the DTLS handshake on its existing peer
// connections. pion cannot do that, so migrate creates new peer connections, which takes about the same time.
func (p *participant) migrate(ctx context.Context, c *client.Client) (*client.Client, error) {
	ctx, cancel := context.WithTimeout(ctx, resumeTimeout)
	defer cancel()
	c.Cut()
	p.receiver.reset()
	next, err := p.connect(ctx, 0, c.Token(), c)
	if err != nil {
		return nil, err
	}
	if err := moveSources(ctx, next, p.publisher, p.sources); err != nil {
		return nil, errors.Join(err, next.Drop())
	}
	_ = next.Resend(ctx) // a failure shows in what the others receive
	_ = c.Drop()
	return next, nil
}

// resume resumes a session on its existing peer connections, which is what livekit-client tries first. If the media
// node is not the node that lost the signalling connection, media keeps flowing, except for about 500 ms while pion
// restarts ICE. Browsers restart ICE without a gap.
func (p *participant) resume(ctx context.Context, c *client.Client) bool {
	// If media stopped together with signalling, the node has failed and another node would take over the session. A
	// browser would then reconnect its media to that node. Simulate this by rejoining, which takes about the same time.
	if lost := time.Now(); !wait(ctx, mediaTimeout) || p.receiver.lastPacketAt.Load() < lost.UnixMicro() {
		return false
	}
	select {
	case <-p.resumed: // left over from an earlier attempt
	default:
	}
	for attempt := 0; !p.moved.Load() && c.Resumable() && c.Subscriber().ConnectionState() == webrtc.PeerConnectionStateConnected; attempt++ {
		if !wait(ctx, retryDelays[min(attempt, len(retryDelays)-1)]) {
			return false
		}
		to, err := p.url(attempt)
		if err != nil {
			return false
		}
		dialling, cancel := context.WithTimeout(ctx, resumeTimeout)
		if c.ResumeAt(dialling, to) != nil {
			cancel()
			continue // a load balancer may still route to the failed node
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
