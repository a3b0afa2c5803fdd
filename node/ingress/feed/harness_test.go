package feed

import (
	"context"
	"log/slog"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/goleak"

	"maille/mesh"
	"maille/node/limits/rejection"
	"maille/proto/livekit"
	"maille/relay"
	"maille/relay/codec"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m)
}

func testEnv(n mesh.Net) Env {
	return Env{Net: n, Log: slog.New(slog.DiscardHandler), Refused: new(rejection.Counts)}
}

// received is a frame as a subscriber sees it.
type received struct {
	// at is its time according to the sender reports, and arrived is when its first packet was pushed.
	at, arrived time.Duration
	key         bool
	level       uint8
}

// subscriber is a sink that receives all layers of a track.
type subscriber struct {
	request *livekit.AddTrackRequest // the latest
	mime    string
	onFrame func(count int)

	mu     sync.Mutex // guards the fields below
	clocks [relay.MaxSpatial]relay.Clock
	stamps [relay.MaxSpatial]uint32
	frames [relay.MaxSpatial][]received
	closed bool
}

func (s *subscriber) Push(p *relay.Packet) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if p.Timestamp == s.stamps[p.Spatial] {
		return
	}
	s.stamps[p.Spatial] = p.Timestamp
	c := s.clocks[p.Spatial]
	at := time.Duration(c.NTP>>32)*time.Second + time.Duration(c.NTP&0xffffffff*1e9>>32) +
		time.Duration(int32(p.Timestamp-c.RTP))*time.Second/time.Duration(codec.Of(s.mime).ClockRate())
	s.frames[p.Spatial] = append(s.frames[p.Spatial], received{at, time.Duration(p.Arrived), p.Keyframe, p.Level})
	s.onFrame(len(s.frames[p.Spatial]))
}

func (s *subscriber) Clock(c relay.Clock) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.clocks[c.Spatial] = c
}

func (s *subscriber) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
}

// result is what a call of Run published.
type result struct {
	err          error
	held         time.Duration // by how much the first video frame is delayed
	audio, video []*subscriber // in the order of publication
	audioState   *livekit.InputAudioState
	videoState   *livekit.InputVideoState
}

// record runs a source until it ends.
func record(ctx context.Context, env Env, source Source, o Options) result {
	return recordFrames(ctx, env, source, o, 0)
}

// recordFrames is record, but stops once the audio and the video track have each sent limit frames.
func recordFrames(ctx context.Context, env Env, source Source, o Options, limit int) (r result) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	if source.live() {
		r.held = subscribeDelay
	}
	var complete atomic.Int64
	onFrame := func(count int) {
		if count == limit && complete.Add(1) == 2 {
			cancel()
		}
	}
	known := make(map[relay.TrackID]*subscriber)
	r.err = Run(ctx, env, source, o, Events{
		Tracks: func(tracks []Track) {
			for _, t := range tracks {
				s := known[t.Track.ID()]
				if s == nil {
					s = &subscriber{mime: t.Track.Mime(), onFrame: onFrame}
					known[t.Track.ID()] = s
					t.Track.Attach(s, relay.AllLayers)
					if t.Track.Kind() == relay.Audio {
						r.audio = append(r.audio, s)
					} else {
						r.video = append(r.video, s)
					}
				}
				s.request = t.Request
			}
		},
		State: func(a *livekit.InputAudioState, v *livekit.InputVideoState) { r.audioState, r.videoState = a, v },
	})
	if complete.Load() == 2 {
		r.err = nil
	}
	return r
}

// recordKey returns a handler that accepts the stream key "secret", and sends the result of each stream.
func recordKey(env Env, limit int) (Handler, <-chan result) {
	results := make(chan result, 1)
	return func(ctx context.Context, offer *Offer) {
		if offer.Key != "secret" {
			return
		}
		source, err := offer.Accept()
		if err != nil {
			results <- result{err: err}
			return
		}
		results <- recordFrames(ctx, env, source, Options{}, limit)
	}, results
}
