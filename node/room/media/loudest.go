package media

import (
	"time"

	"maille/node/room/disclosure"
	"maille/node/room/roster"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay"
	"maille/relay/audio"
)

// Each subscriber hears the loudest of the tracks that it is subscribed to (see audio.Ranking). If it excludes at most
// audio.Spare of the room's open microphones, those tracks are on the shortlist of every node, and the audio.Loud layer
// is enough. Any other subscriber is selective: it also receives the audio.Silent layer of its tracks, across links if
// necessary.

const (
	// A subscriber with more than fewTracks audio subscriptions becomes selective only after selectiveDelay. An
	// application that subscribes to every track explicitly excludes new tracks for a round trip, which must not bring
	// all microphones of a large meeting onto the links.
	fewTracks      = 16
	selectiveDelay = time.Second
)

// Loudest returns how many microphones are forwarded to a subscriber at a time, or 0 for all.
func Loudest(s *meshpb.RoomSettings) int {
	if s == nil || s.Loudest == nil {
		return audio.Default
	}
	return int(min(*s.Loudest, audio.MaxLoudest))
}

func (t *Tracks) setLoudest(n int) {
	if n == t.loudest {
		return
	}
	t.loudest = n
	t.voices.SetLimit(audio.ShortlistSize(n))
	for s := range t.subscribers {
		if s.hearing.ranking.SetLimit(n); s.listens {
			s.Update()
		}
	}
	t.shareAll()
}

// ranked reports whether a track competes for a slot. Video and screen share audio are always forwarded.
func ranked(info *livekit.TrackInfo) bool {
	return info.Type == livekit.TrackType_AUDIO && info.Source != livekit.TrackSource_SCREEN_SHARE_AUDIO
}

func openMicrophone(info *livekit.TrackInfo) bool { return ranked(info) && !info.Muted }

// voiceOf makes a track a candidate for the shortlist. It returns nil for tracks that are not ranked.
func (t *Tracks) voiceOf(info *livekit.TrackInfo, identity string, remote bool) *audio.Voice {
	if !ranked(info) {
		return nil
	}
	return t.voices.Add(identity, remote)
}

// hearing is the audio selection of one subscriber.
type hearing struct {
	ranking audio.Ranking
	// excluded counts the open microphones that the subscriber does not receive, by publisher identity. total is their
	// sum.
	excluded    map[string]int
	total       int
	layer       uint8     // the highest audio layer that the subscriber receives
	selectiveAt time.Time // when selectiveDelay ends; zero while the shortlist is enough
}

// countExcluded updates the count for one publisher. m is nil if the publisher has left. A track that waits for an
// m-line is not excluded, because it gets one when its publisher speaks.
func (s *Subscriber) countExcluded(identity string, m *roster.Member) {
	h, n := &s.hearing, 0
	if m != nil {
		for _, info := range m.Info.Tracks {
			if openMicrophone(info) && !s.hearsShared(m, info) && s.excludes(info.Sid) {
				n++
			}
		}
	}
	h.total += n - h.excluded[identity]
	if n == 0 {
		delete(h.excluded, identity)
	} else {
		h.excluded[identity] = n
	}
}

func (s *Subscriber) excludes(sid string) bool {
	if sub := s.subs[relay.TrackID(sid)]; sub != nil {
		return sub.codec == nil || s.settings[sid].GetDisabled()
	}
	// With a low subscription limit, speakers may have to wait too.
	_, waits := s.slots.waiting[relay.TrackID(sid)]
	return !waits || s.limit(relay.Audio) <= fewTracks
}

// SelectAudio decides whether the subscriber is selective. It takes constant time unless the result changes, and must
// also be called periodically.
func (s *Subscriber) SelectAudio() {
	h, layer := &s.hearing, audio.Loud
	if h.total <= audio.Spare || s.tracks.loudest == 0 {
		h.selectiveAt = time.Time{}
	} else if h.layer == audio.Silent || s.slots.used[relay.Audio] <= fewTracks {
		layer = audio.Silent
	} else if now := s.tracks.node.Now(); h.selectiveAt.IsZero() {
		h.selectiveAt = now.Add(selectiveDelay)
	} else if !now.Before(h.selectiveAt) {
		layer = audio.Silent
	}
	if layer == h.layer || receivesAllAudio(s.p.Info()) {
		return
	}
	h.layer = layer
	for _, sub := range s.subs {
		s.applyAudioLayer(sub)
	}
}

func (s *Subscriber) applyAudioLayer(sub *subscription) {
	if got := sub.sub; got != nil && ranked(sub.info) {
		if _, layer := s.layers(sub.info, nil, nil); layer != sub.audioLayer {
			sub.audioLayer = layer
			s.p.Do(func() { got.Select(0, layer) })
		}
	}
}

// Hear is like Record for a phone caller, who hears the loudest of the tracks. r is the caller's ranking.
func (t *Tracks) Hear(caller *livekit.ParticipantInfo, r *audio.Ranking, want func(*livekit.ParticipantInfo, *livekit.TrackInfo) bool) []Recordable {
	r.SetLimit(t.loudest)
	heard, excluded := t.Record(disclosure.Recipient{Info: caller}, want, false), 0
	for _, m := range t.roster.Publishers() {
		for _, info := range m.Info.Tracks {
			if openMicrophone(info) {
				excluded++
			}
		}
	}
	for _, h := range heard {
		if openMicrophone(h.Info) {
			excluded--
		}
	}
	for i := range heard {
		if heard[i].Loudest = r; excluded > audio.Spare {
			heard[i].Layer = audio.Silent
		}
	}
	return heard
}
