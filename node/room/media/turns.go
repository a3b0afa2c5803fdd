package media

import (
	"slices"
	"time"

	"maille/node/room/changelog"
	"maille/node/room/roster"
	"maille/node/rtc"
	"maille/proto/livekit"
	roompb "maille/proto/room"
	"maille/relay"
)

// A turn starts when a microphone is published or unmuted. Its subscribers get the first words late rather than not at
// all; see rtc.Turn. SDKs silence a track as soon as they learn of its mute, so a client that is behind is told of the
// speaker's own mute only after it has heard the rest. A remote mute takes effect immediately.

const (
	// turnStartTime is how long a turn counts as new, for a client that subscribes to tracks one by one.
	turnStartTime = 3 * time.Second
	// maxTurns limits the new turns that are remembered.
	maxTurns = 32
	// A turn interrupts the batching of negotiations, unless it may belong to a burst of joins: its publisher has
	// joined within arrivalTime, or more than maxUrgentTurns are new, which is faster than any roll call.
	arrivalTime    = 2 * time.Second
	maxUrgentTurns = 6
)

type turn struct {
	sid     string
	at      time.Time
	arrival bool
}

// noteTurns records the microphones that a change has opened.
func (t *Tracks) noteTurns(c roster.Change) {
	if c.New == nil {
		return
	}
	now := t.node.Now()
	t.turns = slices.DeleteFunc(t.turns, func(old turn) bool { return now.Sub(old.at) > turnStartTime })
	for _, info := range c.New.Info.Tracks {
		isOpen := func(old *livekit.TrackInfo) bool { return old.Sid == info.Sid && !old.Muted }
		if !openMicrophone(info) || c.Old != nil && slices.ContainsFunc(c.Old.Info.Tracks, isOpen) {
			continue
		}
		if len(t.turns) == maxTurns {
			t.turns = slices.Delete(t.turns, 0, 1)
		}
		t.turns = append(t.turns, turn{info.Sid, now, now.Sub(time.Unix(0, c.New.JoinedNs)) < arrivalTime})
	}
}

// turnOf returns how a subscription starts. A client with shared streams already hears the track.
func (s *Subscriber) turnOf(m *roster.Member, info *livekit.TrackInfo) rtc.Turn {
	if !openMicrophone(info) || s.hearsShared(m, info) {
		return rtc.NoTurn
	}
	t := s.tracks
	for _, turn := range slices.Backward(t.turns) {
		switch {
		case turn.sid != info.Sid || t.node.Now().Sub(turn.at) > turnStartTime:
		case turn.arrival || len(t.turns) > maxUrgentTurns:
			return rtc.BatchedTurn
		default:
			return rtc.UrgentTurn
		}
	}
	return rtc.NoTurn
}

// muteState is what a subscription's sender has been told about the track's mute.
type muteState uint8

const (
	unmuted muteState = iota
	selfMuted
	remotelyMuted
)

func muteOf(m *roster.Member, info *livekit.TrackInfo) muteState {
	if !info.Muted {
		return unmuted
	}
	if c := changelog.Find(m.History, roompb.Change_MUTE, info.Sid); c.GetOn() && !c.Released {
		return remotelyMuted
	}
	return selfMuted
}

// followMute passes a track's mute state on to the sender, once the client has been told.
func (s *Subscriber) followMute(sub *subscription, m *roster.Member, info *livekit.TrackInfo) {
	sid, mute := relay.TrackID(info.Sid), muteOf(m, info)
	if s.lateMutes[sid] && mute == selfMuted {
		return
	}
	delete(s.lateMutes, sid)
	if mute == sub.mute {
		return
	}
	sub.mute = mute
	if mute != unmuted {
		s.p.Do(func() { s.peer.Muted(sid) })
		return
	}
	turn := s.turnOf(m, info)
	s.p.Do(func() { s.peer.Unmuted(sid, turn) })
}

// DelaysMutes reports whether DelayMute may return true.
func (s *Subscriber) DelaysMutes() bool { return len(s.lateMutes) > 0 || s.peer.CatchingUp() }

// DelayMute reports whether a muted track must still be described to the client as unmuted. If so, its publisher is
// later returned by DueMutes.
func (s *Subscriber) DelayMute(sid string) bool {
	id := relay.TrackID(sid)
	sub := s.subs[id]
	m, info := s.tracks.roster.Track(sid)
	if sub == nil || sub.sub == nil || sub.mute != unmuted || m == nil || muteOf(m, info) != selfMuted {
		return false
	}
	if !s.lateMutes[id] && sub.sub.Behind() {
		s.lateMutes[id] = true
	}
	return s.lateMutes[id]
}

// DueMutes returns the identities of the publishers whose delayed mutes the caller must now send to the client. It must
// be called periodically.
func (s *Subscriber) DueMutes() (identities []string) {
	for sid := range s.lateMutes {
		sub := s.subs[sid]
		if sub != nil && sub.sub != nil && sub.sub.Behind() {
			continue
		}
		delete(s.lateMutes, sid)
		m, info := s.tracks.roster.Track(string(sid))
		if m == nil {
			continue
		}
		if sub != nil {
			s.followMute(sub, m, info)
		}
		s.slots.changed = true
		identities = append(identities, m.Info.Identity)
	}
	return identities
}
