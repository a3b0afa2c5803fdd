package browser

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"maille/bench/robustness/history"
	"maille/proto/livekit"
)

// publishTimeout is how long the SDK waits for a TrackPublishedResponse.
const publishTimeout = 10 * time.Second

type roomState struct {
	room       *livekit.Room
	self       *livekit.ParticipantInfo            // nil between sessions
	others     map[string]*livekit.ParticipantInfo // by identity
	microphone *microphone                         // nil unless published or being published
}

type microphone struct {
	cid        string
	ssrc       uint32
	seq        uint16
	muted      bool
	negotiated bool
	info       *livekit.TrackInfo // from the TrackPublishedResponse
}

// sid is empty until the SDK has registered the publication, which takes both the response and the SDP answer.
func (m *microphone) sid() string {
	if m == nil || !m.negotiated {
		return ""
	}
	return m.info.GetSid()
}

func (p *Page) handle(m *livekit.SignalResponse) {
	switch m := m.Message.(type) {
	case *livekit.SignalResponse_Answer:
		p.peer.setAnswer(m.Answer)
	case *livekit.SignalResponse_MediaSectionsRequirement:
		p.peer.addReceivers(int(m.MediaSectionsRequirement.NumAudios))
		p.peer.negotiate()
	case *livekit.SignalResponse_Leave:
		p.handleLeave(m.Leave)
	case *livekit.SignalResponse_RefreshToken:
		p.token = m.RefreshToken
	case *livekit.SignalResponse_RoomUpdate:
		p.room = m.RoomUpdate.Room
	case *livekit.SignalResponse_Update:
		p.updateParticipants(m.Update.Participants)
	case *livekit.SignalResponse_TrackPublished:
		if mic := p.microphone; mic != nil && mic.cid == m.TrackPublished.Cid && mic.info == nil {
			mic.info = m.TrackPublished.Track
			p.record(history.Event{Kind: history.Published, Track: mic.info.Sid})
		}
	case *livekit.SignalResponse_TrackUnpublished:
		if p.microphone.sid() == m.TrackUnpublished.TrackSid {
			p.unpublish()
		}
	case *livekit.SignalResponse_Mute:
		if p.microphone.sid() == m.Mute.Sid && p.microphone.muted != m.Mute.Muted {
			p.microphone.muted = m.Mute.Muted
			p.sendMute()
		}
	}
}

func (p *Page) updateParticipants(infos []*livekit.ParticipantInfo) {
	for _, info := range infos {
		if info.Identity == p.cfg.Identity {
			p.updateSelf(info)
			continue
		}
		for identity, other := range p.others {
			if info.Identity == "" && other.Sid == info.Sid {
				info.Identity = identity
			}
		}
		switch known := p.others[info.Identity]; {
		case known != nil && known.Sid != info.Sid && cmp.Or(cmp.Compare(info.JoinedAtMs, known.JoinedAtMs), cmp.Compare(info.Sid, known.Sid)) < 0:
		case info.State == livekit.ParticipantInfo_DISCONNECTED:
			delete(p.others, info.Identity)
		case known.GetSid() != info.Sid || known.Version <= info.Version:
			p.others[info.Identity] = info
		}
	}
}

// updateSelf also corrects the server if it has another mute state, because the SDK trusts its own.
func (p *Page) updateSelf(info *livekit.ParticipantInfo) {
	if p.self.Sid == info.Sid && p.self.Version > info.Version {
		return
	}
	p.self = info
	for _, t := range info.Tracks {
		if t.Sid == p.microphone.sid() && t.Muted != p.microphone.muted {
			p.sendMute()
		}
	}
}

func (p *Page) sendMute() {
	p.request(&livekit.SignalRequest{Message: &livekit.SignalRequest_Mute{Mute: &livekit.MuteTrackRequest{Sid: p.microphone.sid(), Muted: p.microphone.muted}}})
}

// SetMuted mutes or unmutes the microphone.
func (p *Page) SetMuted(muted bool) {
	p.call(func() {
		if p.microphone.sid() == "" || p.microphone.muted == muted {
			return
		}
		p.microphone.muted = muted
		if p.sendMute(); !muted {
			p.enqueue(func() { p.record(history.Event{Kind: history.Unmuted}) })
		}
	})
}

// Publish publishes the microphone, if the page is connected.
func (p *Page) Publish() {
	p.call(func() {
		if p.microphone == nil && p.socket != nil && !p.attempting {
			p.record(history.Event{Kind: history.Unmuted})
			p.publish(false)
		}
	})
}

func (p *Page) publish(muted bool) {
	ssrc := p.cfg.Rand.Uint32()
	m := &microphone{cid: fmt.Sprint("microphone-", ssrc), ssrc: ssrc, seq: 1<<16 - 10, muted: muted}
	p.microphone = m
	p.request(&livekit.SignalRequest{Message: &livekit.SignalRequest_AddTrack{AddTrack: &livekit.AddTrackRequest{
		Cid: m.cid, Type: livekit.TrackType_AUDIO, Source: livekit.TrackSource_MICROPHONE, Muted: muted,
	}}})
	p.peer.sections = append(p.peer.sections, m)
	p.peer.negotiate()
	p.after(publishTimeout, func() {
		if p.microphone == m && m.info == nil {
			p.unpublish()
		}
	})
}

// Unpublish removes the microphone.
func (p *Page) Unpublish() {
	p.call(func() {
		if p.microphone.sid() != "" {
			p.unpublish()
		}
	})
}

func (p *Page) unpublish() {
	p.microphone = nil
	p.peer.negotiate()
}

// View returns what the page shows, with the microphone's sid in Track. It returns false if the page is closed.
func (p *Page) View() (v history.Event, open bool) {
	open = p.call(func() {
		v = p.describe(history.Event{Kind: history.View, Value: p.room.GetMetadata(), Track: p.microphone.sid(), Hears: p.peer.audible()})
		if p.socket == nil || p.attempting || !p.peer.connected() {
			v.Error = "not connected"
		} else if p.peer.channelClosed {
			v.Error = "the data channels are closed"
		}
		self := Summarize(p.self)
		if clear(self.Muted); v.Track != "" {
			self.Muted[v.Track] = p.microphone.muted
		}
		v.Participants = append(v.Participants, self)
		for _, identity := range slices.Sorted(maps.Keys(p.others)) {
			v.Participants = append(v.Participants, Summarize(p.others[identity]))
		}
	})
	return v, open
}

// Summarize returns the part of a participant that a history records.
func Summarize(info *livekit.ParticipantInfo) history.Participant {
	p := history.Participant{Identity: info.GetIdentity(), Sid: info.GetSid(), Muted: make(map[string]bool), State: map[string]string{
		"role": info.GetAttributes()["role"], "metadata": info.GetMetadata(), "permission": fmt.Sprint(info.GetPermission().GetCanUpdateMetadata()),
	}}
	for _, t := range info.GetTracks() {
		p.Muted[t.Sid] = t.Muted
	}
	return p
}
