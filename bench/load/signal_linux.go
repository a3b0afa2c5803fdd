package load

import (
	"slices"
	"strings"
	"time"

	"maille/bench/load/mediaio"
	"maille/proto/livekit"
)

// signal handles a signalling message from the server. It runs on the goroutine that reads the WebSocket.
func (p *participant) signal(m *livekit.SignalResponse) {
	p.heardAt.Store(time.Now().UnixNano())
	switch m := m.Message.(type) {
	case *livekit.SignalResponse_Offer:
		p.detectMigration(&p.offers, m.Offer.Sdp)
		p.receiver.format.Store(mediaio.ParseFormat(m.Offer.Sdp))
	case *livekit.SignalResponse_Answer:
		p.detectMigration(&p.answers, m.Answer.Sdp)
		if p.single {
			p.receiver.format.Store(mediaio.ParseFormat(m.Answer.Sdp))
		}
	case *livekit.SignalResponse_Reconnect:
		notify(p.resumed)
	case *livekit.SignalResponse_SubscribedQualityUpdate:
		for _, s := range p.sources {
			s.subscribed(m.SubscribedQualityUpdate, p.run.plan.Codec)
		}
	case *livekit.SignalResponse_Join:
		p.updateVideos(m.Join.OtherParticipants)
		p.cameras.Store(slices.ContainsFunc(m.Join.OtherParticipants, sendsVideo))
	case *livekit.SignalResponse_Update:
		p.updateVideos(m.Update.Participants)
	case *livekit.SignalResponse_SpeakersChanged:
		p.mu.Lock()
		for _, s := range m.SpeakersChanged.Speakers {
			if name := p.names[s.Sid]; s.Active && name != "" && p.run.plan.Layout == "speaker" {
				p.speaker = name
				notify(p.changed)
			}
		}
		p.mu.Unlock()
	}
}

func sendsVideo(p *livekit.ParticipantInfo) bool {
	return slices.ContainsFunc(p.Tracks, func(t *livekit.TrackInfo) bool { return t.Type == livekit.TrackType_VIDEO && !t.Muted })
}

// detectMigration marks the session as moved if the SDP's fingerprint shows that it comes from a different node than
// before.
func (p *participant) detectMigration(known *string, sdp string) {
	_, rest, _ := strings.Cut(sdp, "a=fingerprint:")
	now, _, _ := strings.Cut(rest, "\r\n")
	if *known != "" && *known != now {
		p.moved.Store(true)
		notify(p.changed)
	}
	*known = now
}

// updateVideos records the video tracks that the other participants publish.
func (p *participant) updateVideos(all []*livekit.ParticipantInfo) {
	if p.run.plan.Layout == "none" { // a client sends no settings for tracks that it has not subscribed to
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, other := range all {
		name := nameOf(other)
		if name == p.identity {
			continue
		}
		if p.run.plan.BuiltInPage {
			p.noteMicrophone(name, other)
		}
		var videos []remoteVideo
		if other.State != livekit.ParticipantInfo_DISCONNECTED {
			for _, t := range other.Tracks {
				if t.Type == livekit.TrackType_VIDEO {
					videos = append(videos, remoteVideo{t.Sid, name, t.Source == livekit.TrackSource_SCREEN_SHARE, t.Muted})
				}
			}
		}
		if len(videos) > 0 {
			p.names[other.Sid] = name
		}
		if other.DisconnectReason == livekit.DisconnectReason_CLIENT_INITIATED {
			p.left = append(p.left, p.videos[name]...)
		}
		if !slices.Equal(p.videos[name], videos) {
			p.videos[name] = videos
			notify(p.changed)
		}
	}
}
