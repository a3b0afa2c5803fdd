package upgrade

import (
	"context"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"

	"maille/bench/load/client"
	"maille/node/auth"
	"maille/proto/livekit"
)

const (
	roomName    = "standup"
	speakerName = "ann"

	frameDuration = 20 * time.Millisecond
	// resumeTimeout limits one attempt to resume a session.
	resumeTimeout = 10 * time.Second
)

// opusFrame is a 20 ms CELT frame (RFC 6716, section 3.1), which is valid whatever follows its first byte. The
// speaker appends the frame's number, in 4 bytes.
var opusFrame = append([]byte{0xf8}, make([]byte, 40)...)

const frameSamples = 960 // at 48 kHz

func joinClaims(identity string) *auth.Claims {
	return &auth.Claims{Identity: identity, Video: &auth.Grants{RoomJoin: true, Room: roomName}}
}

// speaker is a participant that publishes audio and keeps one session while the nodes restart, as a browser does.
type speaker struct {
	client  atomic.Pointer[client.Client]
	leave   func()
	started time.Time // when frame 0 was due
}

func startSpeaker(t *testing.T, nodes []*node) *speaker {
	ctx, cancel := context.WithCancel(t.Context())
	token := mint(apiKey, apiSecret, joinClaims(speakerName))
	c, err := client.Connect(ctx, client.Options{URL: "ws://" + nodes[0].signalAddr(), Token: token, SDK: livekit.ClientInfo_JS})
	must(t, err)
	track, err := webrtc.NewTrackLocalStaticRTP(webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeOpus}, "mic", "camera")
	must(t, err)
	published, err := c.PublishEncodings(ctx, []*webrtc.TrackLocalStaticRTP{track}, &livekit.AddTrackRequest{
		Cid: "mic", Type: livekit.TrackType_AUDIO, Source: livekit.TrackSource_MICROPHONE, DisableRed: true,
	})
	must(t, err)

	var wg sync.WaitGroup
	s := &speaker{started: time.Now()}
	s.client.Store(c)
	s.leave = sync.OnceFunc(func() {
		cancel()
		wg.Wait()
		_ = s.client.Load().Close()
	})
	t.Cleanup(s.leave)
	wg.Go(func() {
		sendRTP(ctx, 0, frameSamples, opusFrame, func(p *rtp.Packet) {
			p.Payload = binary.BigEndian.AppendUint32(slices.Clip(p.Payload), p.Timestamp/frameSamples)
			_ = track.WriteRTP(p)
		})
	})
	wg.Go(func() {
		if err := s.follow(ctx, nodes, []*client.Published{published}); err != nil {
			t.Error(err)
		}
	})
	return s
}

// follow resumes the session whenever it loses its node, until ctx is done. It tries the nodes in turn, as a load
// balancer would.
func (s *speaker) follow(ctx context.Context, nodes []*node, tracks []*client.Published) error {
	for attempt := 1; ; attempt++ {
		old := s.client.Load()
		select {
		case <-ctx.Done():
			return nil
		case <-old.Left():
		}
		if !old.Resumable() {
			return fmt.Errorf("%s was disconnected: %w", speakerName, old.Err())
		}
		attemptCtx, cancel := context.WithTimeout(ctx, resumeTimeout)
		if !strings.HasPrefix(fmt.Sprint(old.Err()), "leave: ") { // only the entry node stopped, so the peer connections stay
			for old.ResumeAt(attemptCtx, "ws://"+nodes[attempt%len(nodes)].signalAddr()) != nil && attemptCtx.Err() == nil {
				attempt++
				time.Sleep(pollInterval)
			}
			cancel()
			continue
		}
		next, err := client.Connect(attemptCtx, client.Options{
			URL: "ws://" + nodes[attempt%len(nodes)].signalAddr(), Token: old.Token(), SDK: livekit.ClientInfo_JS, After: old,
		})
		if err != nil {
			time.Sleep(pollInterval)
		} else if continued, err := next.Continue(attemptCtx, tracks); err != nil {
			_ = next.Drop()
		} else {
			tracks = continued
			s.client.Store(next)
			_ = old.Drop()
		}
		cancel()
	}
}

// sendRTP sends the same frame in real time until ctx is done.
func sendRTP(ctx context.Context, payloadType uint8, samples uint32, frame []byte, send func(*rtp.Packet)) {
	tick := time.NewTicker(frameDuration)
	defer tick.Stop()
	for start, sent := time.Now(), uint32(0); ; {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		for ; sent < uint32(time.Since(start)/frameDuration); sent++ { // a busy machine skips ticks
			send(&rtp.Packet{Payload: frame, Header: rtp.Header{
				Version: 2, PayloadType: payloadType, SSRC: 7, SequenceNumber: uint16(sent), Timestamp: sent * samples,
			}})
		}
	}
}
