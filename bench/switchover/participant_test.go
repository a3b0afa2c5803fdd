package switchover

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"maille/bench/load/client"
	"maille/node/auth"
	"maille/proto/livekit"
)

// side is the server that has a room.
type side string

const (
	onLiveKit side = "LiveKit"
	onNodes   side = "the nodes"
)

// Video is light, so that two cores carry all servers and clients.
const videoFPS, videoPacketSize = 5, 200

// participant publishes audio and video, and subscribes to everyone else's.
type participant struct {
	*scenario
	room, identity string
	listens        bool // publishes nothing
	single         bool // uses one peer connection (/rtc/v1) instead of two
	random         *rand.Rand

	client   *client.Client
	tracks   []string     // SIDs
	metadata atomic.Value // the room's, as a string, as the server last sent it
	entry    atomic.Value // the address of the last successful join or resume, as a string
	nodeID   string       // of the node that answered the join; belongs to onSignal
	// moved is set when another node has taken over the session. Unlike a browser, pion cannot move its media there.
	moved   atomic.Bool
	resumes atomic.Int32 // counts the ReconnectResponses
}

// join starts a session through the URL.
func (p *participant) join(ctx context.Context) error {
	token := mint(p.identity, &auth.Grants{RoomJoin: true, Room: p.room})
	err := p.dial(ctx, func(ctx context.Context, url string) error {
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		c, err := client.Connect(ctx, client.Options{
			URL: url, Token: token, Single: p.single, SDK: livekit.ClientInfo_JS, Codecs: []string{"video/VP8"}, Eager: true,
			OnSignal: p.onSignal,
		})
		if err != nil {
			return err
		}
		if p.client = c; p.listens {
			return nil
		}
		go func(left <-chan struct{}) { // the client would wait for a resume, while the meeting's other sessions expire
			select {
			case <-left:
				cancel()
			case <-ctx.Done():
			}
		}(c.Left())
		audio, err := c.PublishAudio(ctx, 30)
		if err != nil {
			return errors.Join(err, c.Drop())
		}
		video, err := c.PublishVideo(ctx, 1, videoFPS, videoPacketSize)
		if err != nil {
			return errors.Join(err, c.Drop())
		}
		p.tracks = []string{audio.Info.Sid, video.Info.Sid}
		return nil
	})
	if err != nil {
		return fmt.Errorf("%s cannot join: %w", p.identity, err)
	}
	return nil
}

// attemptTimeout is livekit-client's limit for a connection. It ends an attempt whose node was killed.
const attemptTimeout = 15 * time.Second

// dial makes attempts to connect through the URL.
func (p *participant) dial(ctx context.Context, attempt func(ctx context.Context, url string) error) error {
	p.entry.Store("")
	return p.url.do(ctx, p.random, func(addr string) error {
		ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
		defer cancel()
		err := attempt(ctx, "ws://"+addr)
		if err == nil {
			p.entry.Store(addr)
		}
		return err
	})
}

// onSignal sees each message before the client handles it.
func (p *participant) onSignal(m *livekit.SignalResponse) {
	switch m := m.Message.(type) {
	case *livekit.SignalResponse_Join:
		p.metadata.Store(m.Join.GetRoom().GetMetadata())
		p.nodeID = m.Join.GetServerInfo().GetNodeId()
		p.moved.Store(false)
	case *livekit.SignalResponse_RoomUpdate:
		p.metadata.Store(m.RoomUpdate.GetRoom().GetMetadata())
	case *livekit.SignalResponse_Reconnect:
		p.moved.Store(m.Reconnect.GetServerInfo().GetNodeId() != p.nodeID)
		p.resumes.Add(1)
	case *livekit.SignalResponse_Offer, *livekit.SignalResponse_MediaSectionsRequirement:
		if n := p.doomed.Load(); n != nil && p.entry.Load() == n.signalAddr() && p.doomed.CompareAndSwap(n, nil) {
			p.kill(n)
			p.log("killed the leader, %s, during an SDP exchange of %s", n.name, p.identity)
		}
	}
}

// side returns the server that answered the join.
func (p *participant) side() side {
	id := strings.TrimPrefix(p.client.Join().GetServerInfo().GetNodeId(), "ND_")
	if slices.ContainsFunc(p.nodes, func(n *node) bool { return n.name == id }) {
		return onNodes
	}
	return onLiveKit
}

// resume opens a new signalling connection through the URL, and keeps the session.
func (p *participant) resume(ctx context.Context) error {
	err := p.dial(ctx, func(ctx context.Context, url string) error {
		before := p.resumes.Load()
		if err := p.client.ResumeAt(ctx, url); err != nil {
			return err
		}
		return p.client.Wait(ctx, "the ReconnectResponse", func() bool {
			return p.resumes.Load() > before || p.client.Err() != nil // reconnect handles a connection that has ended again
		})
	})
	if err != nil {
		return fmt.Errorf("%s cannot resume: %w", p.identity, err)
	}
	return nil
}

// reconnect restores a signalling connection that the kill has closed. A session on LiveKit must resume. One on the
// nodes joins again, as after a reload, which also tests that the room stays there. Other suites test its failover.
func (p *participant) reconnect(ctx context.Context, lastSeen time.Time) error {
	select {
	case <-p.client.Left():
	default:
		if !p.moved.Load() {
			return nil
		}
	}
	if !p.url.disturbed(lastSeen) || p.side() == onLiveKit && !p.client.Resumable() {
		return fmt.Errorf("the session of %s on %s ended: %w", p.identity, p.side(), p.client.Err())
	}
	if p.side() == onLiveKit {
		p.resumedOnLiveKit.Add(1)
		return p.resume(ctx)
	}
	p.rejoinedOnNodes.Add(1)
	_ = p.client.Drop() // its node is gone
	return p.join(ctx)
}

// received returns how many packets of a track have arrived.
func (p *participant) received(sid string) uint64 {
	if r := p.client.Track(sid); r != nil {
		return r.Packets.Load()
	}
	return 0
}
