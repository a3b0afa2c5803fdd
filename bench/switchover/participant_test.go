package switchover

import (
	"cmp"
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

// query makes a node give each track a new m-line, as it does for Safari. Otherwise the video of a participant who
// joins again does not reach this client, probably because pion ignores a reused m-line.
const query = "?browser=safari"

// participant publishes audio and video, and subscribes to everyone else's.
type participant struct {
	*scenario
	room, identity string
	// A listener publishes nothing, and uses one peer connection (/rtc/v1). The others use two, because a server can send a new
	// track on a single one before its answer has arrived, and pion then logs an error.
	listens bool
	random  *rand.Rand

	client   *client.Client
	tracks   []string     // SIDs
	metadata atomic.Value // the room's, as a string, as the server last sent it
}

// join starts a session through the URL.
func (p *participant) join(ctx context.Context) error {
	token := mint(p.identity, &auth.Grants{RoomJoin: true, Room: p.room})
	err := p.url.do(ctx, p.random, func(addr string) error {
		ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
		defer cancel()
		c, err := client.Connect(ctx, client.Options{
			URL: "ws://" + addr + query, Token: token, Single: p.listens, SDK: livekit.ClientInfo_JS, Codecs: []string{"video/VP8"}, Eager: true,
			OnSignal: func(m *livekit.SignalResponse) {
				if room := cmp.Or(m.GetJoin().GetRoom(), m.GetRoomUpdate().GetRoom()); room != nil {
					p.metadata.Store(room.Metadata)
				}
			},
		})
		if err != nil {
			return err
		}
		if p.client = c; p.listens {
			return nil
		}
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
	err := p.url.do(ctx, p.random, func(addr string) error {
		ctx, cancel := context.WithTimeout(ctx, attemptTimeout)
		defer cancel()
		return p.client.ResumeAt(ctx, "ws://"+addr+query)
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
		return nil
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
