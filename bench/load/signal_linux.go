package load

import (
	"slices"
	"strings"
	"time"

	"maille/bench/load/mediaio"
	"maille/bench/load/stamp"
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
		p.run.served(p, m.Reconnect.GetServerInfo().GetRegion())
		notify(p.resumed)
	case *livekit.SignalResponse_SubscribedQualityUpdate:
		for _, s := range p.sources {
			s.subscribed(m.SubscribedQualityUpdate, p.run.plan.Codec)
		}
	case *livekit.SignalResponse_Join:
		p.run.served(p, m.Join.GetServerInfo().GetRegion())
		p.updateRoster(m.Join.OtherParticipants)
		p.cameras.Store(slices.ContainsFunc(m.Join.OtherParticipants, sendsVideo))
	case *livekit.SignalResponse_Update:
		p.updateRoster(m.Update.Participants)
	}
}

func sendsVideo(p *livekit.ParticipantInfo) bool {
	return slices.ContainsFunc(p.Tracks, func(t *livekit.TrackInfo) bool { return t.Type == livekit.TrackType_VIDEO && !t.Muted })
}

func sendsAudio(p *livekit.ParticipantInfo) bool {
	return slices.ContainsFunc(p.Tracks, func(t *livekit.TrackInfo) bool {
		return t.Type == livekit.TrackType_AUDIO && !t.Muted
	})
}

// noteMute must be called with mu held.
func (p *participant) noteMute(member int, info *livekit.ParticipantInfo) {
	if sendsAudio(info) {
		p.unmuted[member] = true
	} else {
		delete(p.unmuted, member)
	}
}

// plays reports whether a browser would play a member's audio packet. It needs the stream's SSRC from an SDP, and
// livekit-client silences a track while it is announced as muted.
func (p *participant) plays(member int, ssrc uint32) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.receiver.format.Load().Named[ssrc] && (p.unmuted[member] || p.run.plan.BuiltInPage)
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

// roster holds a fingerprint of the session of each member of the script that the server lists, and 0 for the others.
// With the sids themselves, a room of 10,000 would need gigabytes.
type roster []uint16

// update applies an announcement, and reports whether it is about the member's latest session. A server can report the
// end of an earlier session after the start of the next.
func (r roster) update(member int, info *livekit.ParticipantInfo) (latest bool) {
	session := uint16(stamp.Track(info.Sid, 0)) | 1
	switch {
	case info.State != livekit.ParticipantInfo_DISCONNECTED:
		r[member] = session
	case r[member] == session:
		r[member] = 0
	default:
		return false
	}
	return true
}

// updateRoster records the other participants and the tracks that they publish.
func (p *participant) updateRoster(all []*livekit.ParticipantInfo) {
	if p.room.length > 0 && time.Since(p.room.start) > p.room.length {
		return // the others are leaving as planned, which a process that is late must not count against the server
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, other := range all {
		name, latest := nameOf(other), true
		if member, scripted := p.room.members[name]; scripted {
			latest = p.roster.update(member, other)
			if latest {
				p.noteMute(member, other)
			}
		}
		if !latest || name == p.identity || !p.subscribes() {
			continue
		}
		if p.run.plan.BuiltInPage {
			p.noteMicrophone(name, other)
		}
		var videos []remoteVideo
		if other.State != livekit.ParticipantInfo_DISCONNECTED {
			videos = announcedVideos(name, other)
		}
		if !slices.Equal(p.videos[name], videos) {
			p.videos[name], p.videosChanged = videos, true
			notify(p.changed)
		}
	}
}
