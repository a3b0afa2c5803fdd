package media

import (
	"cmp"
	"maps"
	"slices"

	"maille/node/room/quirks"
	"maille/node/room/roster"
	"maille/node/rtc"
	"maille/proto/livekit"
	"maille/relay"
)

// Each subscription takes an m-line (a slot), and a client has a limited number of slots for audio and for video. When
// all are in use, a new track replaces one of lower priority or waits for a free slot.

const (
	// deferMutedFrom is the number of video subscriptions at which a client stops subscribing to muted cameras until
	// they are unmuted. This delays the first frame of such a camera by one negotiation. In return, Chromium negotiates
	// each join in a third of the time in a 150-participant room with few active cameras.
	deferMutedFrom = 32
	// maxReported limits how many waiting tracks are reported to a client, so that the reports cannot overflow its
	// signalling queue.
	maxReported = 64
	// spareAudioSlots is how many of Firefox's audio slots muted tracks leave free. A slot that another track has just
	// vacated needs a second negotiation.
	spareAudioSlots = 4
)

type priority uint8

const (
	priorityMuted priority = iota
	priorityActive
	prioritySpeaker
	priorityScreen
)

func (t *Tracks) priority(publisher string, info *livekit.TrackInfo) priority {
	switch {
	case info.Muted:
		return priorityMuted
	case info.Source == livekit.TrackSource_SCREEN_SHARE, info.Source == livekit.TrackSource_SCREEN_SHARE_AUDIO:
		return priorityScreen
	case interprets(t.roster.Get(publisher)):
		return priorityScreen
	case t.speaking[publisher]:
		return prioritySpeaker
	}
	return priorityActive
}

// candidate is a track that a client should receive but is not yet subscribed to.
type candidate struct {
	member   *roster.Member
	info     *livekit.TrackInfo
	priority priority
}

type slots struct {
	used     [2]int // subscriptions by relay.Kind
	waiting  map[relay.TrackID]candidate
	changed  bool // a slot was freed, or a subscribed track was muted, since the last AdmitWaiting
	reported int
}

func (s *Subscriber) limit(kind relay.Kind) int {
	limit := rtc.SubscriptionLimits(s.p.Quirks().Has(quirks.SmallBundle))[kind]
	if s.shared != nil && kind == relay.Audio {
		limit -= rtc.SharedStreams
	}
	if configured := s.tracks.SubscriptionLimits[kind]; configured > 0 {
		return int(min(configured, uint32(limit)))
	}
	return limit
}

// admit subscribes to as many candidates as there are slots for, highest priority first. The tracks are negotiated in
// the same order.
func (s *Subscriber) admit(list []candidate) {
	slices.SortStableFunc(list, func(a, b candidate) int { return cmp.Compare(b.priority, a.priority) })
	var full [2]bool // by kind; once a candidate gets no slot, no lower-priority one can
	for _, c := range list {
		sid, kind := relay.TrackID(c.info.Sid), kindOf(c.info)
		if s.deferred(c.info) || s.subs[sid] != nil {
			delete(s.slots.waiting, sid)
			continue
		}
		if full[kind] = full[kind] || !s.makeRoom(kind, c.priority); full[kind] {
			s.wait(c)
			continue
		}
		delete(s.slots.waiting, sid)
		s.subscribe(c.member, c.info)
	}
}

// deferred reports whether subscribing to a track is postponed until it is unmuted. This does not apply to recorders,
// agents, or clients that explicitly requested the track.
func (s *Subscriber) deferred(info *livekit.TrackInfo) bool {
	return info.Muted && info.Source == livekit.TrackSource_CAMERA && s.slots.used[relay.Video] >= deferMutedFrom &&
		!s.choices[info.Sid] && !receivesAllAudio(s.p.Info())
}

// makeRoom reports whether a slot is available. It evicts a track of lower priority if there is none, and a muted one
// to keep the spare slots free.
func (s *Subscriber) makeRoom(kind relay.Kind, wanted priority) bool {
	limit, spare := s.limit(kind), 0
	if kind == relay.Audio && limit > fewTracks && s.p.Quirks().Has(quirks.SmallBundle) {
		spare = spareAudioSlots
	}
	switch used := s.slots.used[kind]; {
	case used < limit-spare:
		return true
	case wanted == priorityMuted:
		return false
	case used < limit:
		s.evict(kind, priorityActive)
		return true
	}
	return s.evict(kind, wanted)
}

// evict frees the slot of the track with the lowest priority, if that is below wanted.
func (s *Subscriber) evict(kind relay.Kind, wanted priority) bool {
	var lowest *subscription
	least := wanted
	for sid, sub := range s.subs {
		p := s.tracks.priority(sub.publisher, sub.info)
		if s.lateMutes[sid] {
			p = priorityActive
		}
		if kindOf(sub.info) == kind && (p < least || p == least && lowest != nil && sub.info.Sid < lowest.info.Sid) {
			lowest, least = sub, p
		}
	}
	if lowest == nil {
		return false
	}
	s.unsubscribe(relay.TrackID(lowest.info.Sid))
	if m, info := s.tracks.roster.Track(lowest.info.Sid); m != nil {
		s.wait(candidate{m, info, least})
		s.countExcluded(m.Info.Identity, m)
	}
	return true
}

// wait queues a track until a slot is free. The client is notified once, unless the track is muted, because the client
// is then not missing any media.
func (s *Subscriber) wait(c candidate) {
	sid := relay.TrackID(c.info.Sid)
	before := s.slots.waiting[sid]
	s.slots.waiting[sid] = c
	if c.priority == priorityMuted || before.priority != priorityMuted || s.slots.reported == maxReported {
		return
	}
	if s.slots.reported++; s.slots.reported == 1 {
		s.tracks.log.Warn("subscription limit reached; tracks wait for a free slot",
			"identity", s.p.Info().Identity, "kind", kindOf(c.info), "limit", s.limit(kindOf(c.info)))
	}
	s.cannotDeliver(c.info.Sid)
}

// AdmitWaiting assigns freed slots, and the slots of newly muted tracks, to waiting tracks.
func (s *Subscriber) AdmitWaiting() {
	if !s.slots.changed || !s.open || s.held {
		return
	}
	s.slots.changed = false
	list := slices.SortedFunc(maps.Values(s.slots.waiting), func(a, b candidate) int { return cmp.Compare(a.info.Sid, b.info.Sid) })
	for i, c := range list {
		list[i].priority = s.tracks.priority(c.member.Info.Identity, c.info)
	}
	s.admit(list)
	for _, c := range list {
		s.countExcluded(c.member.Info.Identity, s.tracks.roster.Get(c.member.Info.Identity))
	}
}

// admitSpeakers gives the waiting tracks of active speakers a slot immediately.
func (s *Subscriber) admitSpeakers() {
	if len(s.slots.waiting) == 0 {
		return
	}
	for identity := range s.tracks.speaking {
		s.follow(roster.Change{New: s.tracks.roster.Get(identity)})
	}
}
