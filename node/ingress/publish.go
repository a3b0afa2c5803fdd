package ingress

import (
	"cmp"
	"context"
	"sync"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/ingress/feed"
	"maille/node/room"
	"maille/node/room/media"
	"maille/node/rtc"
	"maille/proto/livekit"
)

const (
	// joinTimeout is the time that placement may take to find a node, plus a margin.
	joinTimeout = 10 * time.Second
	// rejoinInterval is the pause before a participant rejoins a room that has restarted.
	rejoinInterval = time.Second
	// secondTrackTimeout is how long ingress_started waits for the second track, so that it lists both audio and video.
	secondTrackTimeout = time.Second
)

// participant is a stream's presence in its room.
type participant struct {
	st    *stream
	ended chan livekit.DisconnectReason // capacity 1

	mu       sync.Mutex // guards the fields below
	call     *room.Call
	tracks   []media.Forwardable // nil until media flows
	complete bool                // whether the stream has reported all of its initial tracks
}

// publish joins the room and publishes a source until it ends or the stream is stopped. It opens the source only once
// the room has accepted the participant, so that an encoder sees a refusal as a failure to connect.
func (st *stream) publish(open func() (feed.Source, error)) error {
	p := &participant{st: st, ended: make(chan livekit.DisconnectReason, 1)}
	if err := p.join(st.ctx, false); err != nil {
		return err
	}
	ctx, cancel := context.WithCancelCause(st.ctx)
	var wg sync.WaitGroup
	defer func() {
		cancel(nil)
		wg.Wait()
		p.call.Leave(livekit.DisconnectReason_CLIENT_INITIATED)
	}()
	st.unit.Go(&wg, func() { cancel(p.stay(ctx)) })
	source, err := open()
	if err != nil {
		return err
	}
	env := st.s.env
	env.Log = st.log
	err = feed.Run(ctx, env, source, st.s.options(st.ingress.Info), feed.Events{Tracks: p.setTracks, State: st.measure})
	return cmp.Or(context.Cause(ctx), err)
}

func (s *Service) options(info *livekit.IngressInfo) feed.Options {
	return feed.Options{Audio: info.Audio, Video: info.Video, Transcode: info.GetEnableTranscoding(), Codecs: rtc.EnabledCodecs(s.deps.Config.Current().Room.EnabledCodecs)}
}

func (p *participant) join(ctx context.Context, returning bool) error {
	ctx, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()
	info := p.st.ingress.Info
	call, err := p.st.s.deps.Rooms.AddCaller(ctx, info.RoomName, nil, &room.Caller{
		Info: &livekit.ParticipantInfo{
			Identity: info.ParticipantIdentity, Name: info.ParticipantName, Metadata: info.ParticipantMetadata, Kind: livekit.ParticipantInfo_INGRESS,
			Attributes: p.st.attributes(), Permission: &livekit.ParticipantPermission{CanPublish: true},
		},
		Ended:   func(why livekit.DisconnectReason) { p.ended <- why }, // called once per join, so it never blocks
		Replace: true, Returning: returning,
	})
	if err != nil {
		return err
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.call = call
	p.republish()
	return nil
}

// stay rejoins the room whenever it restarts. It returns when the participant must not rejoin, or ctx is done.
func (p *participant) stay(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return nil
		case why := <-p.ended:
			if err := finalError(why); err != nil {
				return err
			}
		}
		if err := p.rejoin(ctx); err != nil {
			return err
		}
	}
}

func (p *participant) rejoin(ctx context.Context) error {
	for deadline := time.Now().Add(joinTimeout); ; {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(rejoinInterval):
		}
		if err := p.join(ctx, true); status.Code(err) != codes.Unavailable || time.Now().After(deadline) {
			return err
		}
	}
}

func (p *participant) setTracks(tracks []feed.Track) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.tracks == nil {
		p.st.unit.AfterFunc(secondTrackTimeout, p.stopWaiting)
	}
	p.complete = p.complete || len(tracks) > 1
	p.tracks = make([]media.Forwardable, len(tracks))
	for i, t := range tracks {
		p.tracks[i] = media.Local(t.Track, t.Request)
	}
	p.republish()
}

func (p *participant) stopWaiting() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if !p.complete {
		p.complete = true
		p.republish()
	}
}

// republish must be called with mu held.
func (p *participant) republish() {
	if published := p.call.Publish(p.tracks); p.complete && len(published) > 0 {
		p.st.publishing(p.call.RoomSid, published)
	}
}
