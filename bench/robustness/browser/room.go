package browser

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"maille/bench/robustness/history"
	"maille/proto/livekit"
)

type roomState struct {
	room   *livekit.Room
	self   *livekit.ParticipantInfo            // nil between sessions
	others map[string]*livekit.ParticipantInfo // by identity
	local  [2]*localTrack                      // by kind; nil unless published or being published
}

func (p *Page) handle(m *livekit.SignalResponse) {
	switch m := m.Message.(type) {
	case *livekit.SignalResponse_Answer:
		p.peer.setAnswer(m.Answer)
	case *livekit.SignalResponse_MediaSectionsRequirement:
		p.peer.addReceivers(m.MediaSectionsRequirement.NumAudios, m.MediaSectionsRequirement.NumVideos)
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
		for _, t := range p.local {
			if t != nil && t.cid == m.TrackPublished.Cid && t.info == nil {
				t.info = m.TrackPublished.Track
				p.record(history.Event{Kind: history.Published, Track: t.info.Sid})
			}
		}
	case *livekit.SignalResponse_TrackUnpublished:
		for _, t := range p.local {
			if t != nil && t.sid() == m.TrackUnpublished.TrackSid {
				p.unpublish(t.kind)
			}
		}
	case *livekit.SignalResponse_Mute:
		if p.local[audio].sid() == m.Mute.Sid && p.local[audio].muted != m.Mute.Muted {
			p.local[audio].muted = m.Mute.Muted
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
		p.peer.followRoster()
	}
}

// updateSelf also corrects the server if it has another mute state, because the SDK trusts its own.
func (p *Page) updateSelf(info *livekit.ParticipantInfo) {
	if p.self.Sid == info.Sid && p.self.Version > info.Version {
		return
	}
	p.self = info
	for _, t := range info.Tracks {
		if t.Sid == p.local[audio].sid() && t.Muted != p.local[audio].muted {
			p.sendMute()
		}
	}
}

// View returns what the page shows, with the microphone's sid in Track. It returns false if the page is closed.
func (p *Page) View() (v history.Event, open bool) {
	open = p.call(func() {
		v = p.describe(history.Event{Kind: history.View, Value: p.room.GetMetadata(), Track: p.local[audio].sid()})
		v.Recorded = p.room.GetActiveRecording()
		v.Hears, v.Sees = p.peer.playing(audio), p.peer.playing(video)
		if p.socket == nil || p.attempting || !p.peer.connected() {
			v.Error = "not connected"
		} else if p.peer.channelClosed {
			v.Error = "the data channels are closed"
		}
		self := Summarize(p.self)
		if clear(self.Muted); v.Track != "" {
			self.Muted[v.Track] = p.local[audio].muted
		}
		if self.Cameras = nil; p.local[video].sid() != "" {
			self.Cameras = []string{p.local[video].sid()}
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
		history.OwnName: info.GetName(), history.Companion: info.GetAttributes()[livekit.CompanionAttribute],
		history.Sidelined:   fmt.Sprint(livekit.Sidelined(info)),
		history.PrivateChat: fmt.Sprint(info.GetAttributes()[livekit.PrivateChatOffAttribute] == ""),
	}}
	for _, t := range info.GetTracks() {
		if t.Type == video {
			p.Cameras = append(p.Cameras, t.Sid)
		} else {
			p.Muted[t.Sid] = t.Muted
		}
	}
	return p
}
