package whip

import (
	"maps"
	"slices"

	"maille/proto/livekit"
)

// viewer selects the tracks that a WHEP client receives: one video and one audio track at a time.
type viewer struct {
	// only is the identity of the participant to watch, or "" to follow the active speaker.
	only string
	// screen restricts video to screen shares.
	screen bool

	participants map[string]*participant // by identity, excluding the viewer
	self         string                  // the viewer's own identity
	levels       map[string]float32      // audio levels of active speakers, by participant SID
	speaker      string                  // identity of the most recent speaker
	refused      map[string]bool         // tracks that the viewer cannot or may not subscribe to, by SID
	shown        map[livekit.TrackType]string
	// rejoined holds, per track kind, the identity of a participant who rejoined while being shown. The entry is
	// removed once the participant's new track is shown.
	rejoined map[livekit.TrackType]string
}

// participant is a participant whose tracks the viewer may receive.
type participant struct {
	sid     string // SID of the participant's current session
	joined  int64
	version uint32
	tracks  []shownTrack
}

type shownTrack struct {
	sid    string
	kind   livekit.TrackType
	source livekit.TrackSource
	muted  bool
}

func newViewer(only string, screen bool) *viewer {
	return &viewer{
		only: only, screen: screen, participants: make(map[string]*participant), levels: make(map[string]float32),
		refused: make(map[string]bool), shown: make(map[livekit.TrackType]string), rejoined: make(map[livekit.TrackType]string),
	}
}

// handle processes a message from the room and returns the resulting subscription changes.
func (v *viewer) handle(m *livekit.SignalResponse) []*livekit.SignalRequest {
	switch m := m.Message.(type) {
	case *livekit.SignalResponse_Join:
		v.self = m.Join.GetParticipant().GetIdentity()
		for _, p := range m.Join.OtherParticipants {
			v.updateParticipant(p)
		}
	case *livekit.SignalResponse_Update:
		for _, p := range m.Update.Participants {
			v.updateParticipant(p)
		}
	case *livekit.SignalResponse_SpeakersChanged:
		for _, s := range m.SpeakersChanged.Speakers {
			if delete(v.levels, s.Sid); s.Active {
				v.levels[s.Sid] = s.Level
			}
		}
		v.updateSpeaker()
	case *livekit.SignalResponse_SubscriptionResponse:
		v.refused[m.SubscriptionResponse.TrackSid] = true
	case *livekit.SignalResponse_SubscriptionPermissionUpdate:
		v.refused[m.SubscriptionPermissionUpdate.TrackSid] = !m.SubscriptionPermissionUpdate.Allowed
	default:
		return nil
	}
	return append(v.show(livekit.TrackType_AUDIO), v.show(livekit.TrackType_VIDEO)...)
}

func (v *viewer) updateParticipant(p *livekit.ParticipantInfo) {
	known := v.participants[p.Identity]
	same := known != nil && known.sid == p.Sid
	ends := p.State == livekit.ParticipantInfo_DISCONNECTED
	if p.Identity == v.self || same && known.version > p.Version || ends && !same {
		return
	}
	updated := &participant{sid: p.Sid, joined: p.JoinedAtMs, version: p.Version}
	if known != nil && !same {
		// A new session has replaced one that is still active (a reloaded page or a restarted encoder). The room does
		// not report the end of the old one.
		updated.joined = known.joined
		for _, t := range known.tracks {
			if v.shows(t) {
				v.rejoined[t.kind] = p.Identity
			}
		}
	}
	if known != nil && (ends || !same) {
		for _, t := range known.tracks {
			delete(v.refused, t.sid)
		}
		delete(v.levels, known.sid)
	}
	if ends {
		delete(v.participants, p.Identity)
		return
	}
	for _, t := range p.Tracks {
		updated.tracks = append(updated.tracks, shownTrack{t.Sid, t.Type, t.Source, t.Muted})
	}
	v.participants[p.Identity] = updated
}

func (v *viewer) shows(t shownTrack) bool { return t.sid == v.shown[t.kind] }

// updateSpeaker keeps the current speaker selected until they stop speaking, then switches to the loudest participant.
func (v *viewer) updateSpeaker() {
	var loudest string
	var maxLevel float32
	for _, identity := range slices.Sorted(maps.Keys(v.participants)) {
		level, speaks := v.levels[v.participants[identity].sid]
		switch {
		case speaks && identity == v.speaker:
			return
		case speaks && (loudest == "" || level > maxLevel):
			loudest, maxLevel = identity, level
		}
	}
	if loudest != "" {
		v.speaker = loudest
		clear(v.rejoined)
	}
}

// show switches the subscription to the best track of the given kind. It unsubscribes from the previous track first,
// because the new one reuses its media section.
func (v *viewer) show(kind livekit.TrackType) (out []*livekit.SignalRequest) {
	best := v.best(kind)
	before := v.shown[kind]
	if best == before {
		return nil
	}
	v.shown[kind] = best
	if p := v.participants[v.rejoined[kind]]; p != nil && slices.ContainsFunc(p.tracks, v.shows) {
		delete(v.rejoined, kind)
	}
	if before != "" {
		out = append(out, subscription(before, false))
	}
	if best != "" {
		out = append(out, subscription(best, true))
	}
	return out
}

func subscription(sid string, on bool) *livekit.SignalRequest {
	return &livekit.SignalRequest{Message: &livekit.SignalRequest_Subscription{
		Subscription: &livekit.UpdateSubscription{TrackSids: []string{sid}, Subscribe: on},
	}}
}

// best returns the SID of the track to show, or "" if there is none. It prefers unmuted tracks and then, in order: the
// speaker, a participant who has just rejoined, the participant already shown, and the participant who joined first.
func (v *viewer) best(kind livekit.TrackType) (sid string) {
	var lowest [4]int64
	for _, identity := range slices.Sorted(maps.Keys(v.participants)) {
		p := v.participants[identity]
		if v.only != "" && identity != v.only {
			continue
		}
		isShown := slices.ContainsFunc(p.tracks, func(t shownTrack) bool { return t.kind == kind && v.shows(t) })
		for _, t := range p.tracks {
			screen := t.source == livekit.TrackSource_SCREEN_SHARE
			if t.kind != kind || v.refused[t.sid] || v.screen && kind == livekit.TrackType_VIDEO && !screen {
				continue
			}
			// Prefer a screen share to a camera, since it is what the participant is talking about. Prefer a microphone
			// to screen share audio.
			secondary := !screen && t.source != livekit.TrackSource_MICROPHONE
			rank := [4]int64{boolToInt(t.muted), 3, boolToInt(secondary), p.joined}
			switch {
			case identity == v.speaker:
				rank[1] = 0
			case identity == v.rejoined[kind]:
				rank[1] = 1
			case isShown:
				rank[1] = 2
			}
			if sid == "" || slices.Compare(rank[:], lowest[:]) < 0 {
				sid, lowest = t.sid, rank
			}
		}
	}
	return sid
}

func boolToInt(b bool) int64 {
	if b {
		return 1
	}
	return 0
}
