package media

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"maille/node/limits/rejection"
	"maille/node/room/clientview"
	"maille/node/room/disclosure"
	"maille/node/room/exchange"
	"maille/node/room/quirks"
	"maille/node/room/rating"
	"maille/node/room/roster"
	"maille/node/rtc"
	"maille/proto/livekit"
	"maille/relay"
	"maille/relay/track"
)

// Limits for one client.
const (
	maxSid = 64 // maximum length in bytes of a client-supplied sid; real sids have 15
	// maxChoices limits the number of tracks for which a client can send settings. It allows two tracks per participant
	// in the largest room.
	maxChoices = 2 * roster.MaxMembers
	maxMissing = 100 // requested tracks that are not published
	// missingTimeout is how long to wait for another node to report a requested track before treating it as missing.
	missingTimeout = 5 * time.Second
)

// Subscriber manages the tracks that one participant receives.
type Subscriber struct {
	tracks      *Tracks
	p           Participant
	peer        *rtc.Peer
	clientView  *clientview.Client
	shared      *rtc.SharedAudio // nil if the client cannot use it
	wantsShared bool             // the client has requested shared audio
	listens     bool             // shared is started

	choices  map[string]bool // explicit subscribe (true) or unsubscribe (false) requests, by sid
	settings map[string]*livekit.UpdateTrackSettings
	subs     map[relay.TrackID]*subscription
	slots    slots
	hearing  hearing
	missing  map[string]time.Time // requested tracks that are not published, with the request time
	refused  map[string]bool      // codecs that the client rejected or must not get, in lower case
	// lateMutes holds the muted tracks that the client still knows as unmuted; see DelayMute.
	lateMutes map[relay.TrackID]bool
	open      bool // true between Open and Close
	held      bool // new subscriptions are suspended; see Hold
	// undecodable lists, for each subscription, the codecs that the client received and did not decode. They say
	// nothing about other tracks, because the publisher may be at fault.
	undecodable map[relay.TrackID][]string
	// lacksDescriptor is true once a client with quirks.AV1NeedsDescriptor has negotiated AV1 without the extension.
	lacksDescriptor bool
	// tracksChanged is true if a track may have been unpublished since the last Check.
	tracksChanged bool
	// videoDeferred is true if mayStart has refused a track since the last StartDeferred.
	videoDeferred bool
}

func (t *Tracks) NewSubscriber(p Participant, peer *rtc.Peer, clientView *clientview.Client) *Subscriber {
	s := &Subscriber{
		tracks: t, p: p, peer: peer, clientView: clientView, choices: make(map[string]bool), refused: make(map[string]bool),
		settings: make(map[string]*livekit.UpdateTrackSettings), subs: make(map[relay.TrackID]*subscription),
		missing: make(map[string]time.Time), slots: slots{waiting: make(map[relay.TrackID]candidate)},
		hearing: hearing{excluded: make(map[string]int)}, lateMutes: make(map[relay.TrackID]bool),
		undecodable: make(map[relay.TrackID][]string),
	}
	if p.Quirks().Has(quirks.NoAV1) {
		s.refused["video/av1"] = true
	}
	if p.Quirks().Has(quirks.PageExtensions) {
		s.shared = peer.ShareAudio(t.shared, &s.hearing.ranking)
	}
	return s
}

func (s *Subscriber) Open() {
	s.open, s.tracks.subscribers[s] = true, true
	s.hearing.ranking.SetLimit(s.tracks.loudest)
	s.Update()
}

// Hold suspends new subscriptions until Resumed is called.
func (s *Subscriber) Hold() { s.held = true }

func (s *Subscriber) Close() {
	s.open = false
	delete(s.tracks.subscribers, s)
	s.updateShared()
	s.tracks.interests.remove(anyTrack, s)
	for sid := range s.choices {
		s.tracks.interests.remove(sid, s)
	}
	for sid := range s.subs {
		s.unsubscribe(sid)
	}
}

// MayChoose reports whether a client may store a setting for a track, given the settings that it has already stored.
func MayChoose[V any](node exchange.Node, choices map[string]V, sid string) bool {
	_, known := choices[sid]
	allowed := known || len(sid) <= maxSid && len(choices) < maxChoices
	if !allowed {
		node.Refuse(rejection.Name)
	}
	return allowed
}

func (s *Subscriber) Choose(u *livekit.UpdateSubscription) {
	sids := slices.Clone(u.GetTrackSids())
	for _, t := range u.GetParticipantTracks() {
		sids = append(sids, t.GetTrackSids()...)
	}
	for _, sid := range sids {
		if !MayChoose(s.tracks.node, s.choices, sid) {
			continue
		}
		s.choices[sid] = u.Subscribe
		s.tracks.interests.add(sid, s)
		s.excludeIfDeclined(sid)
		delete(s.missing, sid)
		if u.Subscribe && !s.tracks.published(sid) && len(s.missing) < maxMissing {
			s.missing[sid] = s.tracks.node.Now()
		}
	}
}

// urgentPriority is the highest priority in UpdateTrackSettings, where 0 means unset.
const urgentPriority = 1

// Urgent reports whether a request that is not yet applied adds a track to which the client has given the highest
// priority. Such a track, for example a new speaker's camera, must not wait for a batched negotiation.
func (s *Subscriber) Urgent(u *livekit.UpdateSubscription) bool {
	return s.open && !s.held && u.GetSubscribe() && slices.ContainsFunc(u.GetTrackSids(), func(sid string) bool {
		return s.settings[sid].GetPriority() == urgentPriority && s.subs[relay.TrackID(sid)] == nil &&
			s.tracks.published(sid)
	})
}

func (s *Subscriber) Set(u *livekit.UpdateTrackSettings) {
	// All listed tracks share one copy of the settings. It omits the sid list, which can have thousands of entries.
	kept := &livekit.UpdateTrackSettings{
		Disabled: u.GetDisabled(), Quality: u.GetQuality(), Width: u.GetWidth(), Height: u.GetHeight(),
		Fps: u.GetFps(), Priority: u.GetPriority(),
	}
	for _, sid := range u.GetTrackSids() {
		if MayChoose(s.tracks.node, s.settings, sid) {
			s.settings[sid] = kept
			s.excludeIfDeclined(sid)
			s.apply(sid)
			if m, info := s.tracks.roster.Track(sid); s.open && m != nil && ranked(info) {
				s.countExcluded(m.Info.Identity, m)
			}
		}
	}
	s.SelectAudio()
}

// StartDeferred retries the video that mayStart has refused.
func (s *Subscriber) StartDeferred() {
	if s.videoDeferred {
		s.videoDeferred = false
		s.Update()
	}
}

// Check notifies the client of requested tracks that do not exist.
func (s *Subscriber) Check() {
	if s.tracksChanged {
		s.tracksChanged = false
		s.clientView.Forget(s.tracks.published)
	}
	now := s.tracks.node.Now()
	maps.DeleteFunc(s.missing, func(sid string, since time.Time) bool {
		found, late := s.tracks.published(sid), now.Sub(since) >= missingTimeout
		if !found && late {
			s.p.Tell(&livekit.SubscriptionResponse{TrackSid: sid, Err: livekit.SubscriptionError_SE_TRACK_NOTFOUND})
		}
		return found || late
	})
}

func (s *Subscriber) Update() {
	if !s.open {
		return
	}
	if s.p.Join().AutoSubscribe {
		s.tracks.interests.add(anyTrack, s)
	}
	s.updateShared()
	want := make(map[relay.TrackID]bool)
	var added []candidate
	members := s.tracks.roster.Publishers()
	for _, m := range members {
		added = append(added, s.review(m, want)...)
	}
	maps.DeleteFunc(s.slots.waiting, func(sid relay.TrackID, _ candidate) bool { return !want[sid] })
	for sid := range s.subs {
		if !want[sid] {
			s.unsubscribe(sid)
		}
	}
	s.admit(added)
	for _, m := range members {
		s.countExcluded(m.Info.Identity, m)
	}
	s.SelectAudio()
}

// follow is like Update, but only considers one changed participant.
func (s *Subscriber) follow(c roster.Change) {
	want := make(map[relay.TrackID]bool)
	var added []candidate
	if c.New != nil {
		added = s.review(c.New, want)
	}
	if c.Old != nil {
		s.tracksChanged = true
		for _, info := range c.Old.Info.Tracks {
			if sid := relay.TrackID(info.Sid); !want[sid] {
				delete(s.slots.waiting, sid)
				s.unsubscribe(sid)
			}
		}
	}
	s.admit(added)
	if m := cmp.Or(c.New, c.Old); m != nil {
		s.countExcluded(m.Info.Identity, c.New)
		s.SelectAudio()
	}
}

// review adds to want the tracks of m that the client should receive. It refreshes those that the client is already
// subscribed to, and returns the others as candidates.
func (s *Subscriber) review(m *roster.Member, want map[relay.TrackID]bool) (added []candidate) {
	to := disclosure.Recipient{Info: s.p.Info()}
	offered := disclosure.Allows(to, disclosure.Item{Kind: disclosure.Publication, From: m})
	if m.Info.Identity == to.Info.Identity || !offered {
		return nil
	}
	for _, info := range m.Info.Tracks {
		if !s.wants(m, info) || m.Mime(info.Sid) == "" {
			continue
		}
		allowed := disclosure.AllowsLive(to.Info, m, info.Sid)
		if u := s.clientView.Permission(m.Info.Sid, info.Sid, allowed); u != nil {
			s.p.Introduce(m.Info.Identity)
			s.p.Tell(u)
		}
		if !allowed {
			continue
		}
		sid, self := relay.TrackID(info.Sid), s.tracks.node.Self()
		want[sid] = true
		sub := s.subs[sid]
		if sub != nil && sub.node != m.Node && (sub.node == self || m.Node == self) && !s.followPublisher(sub, m, info) {
			s.unsubscribe(sid)
			sub = nil
		}
		switch {
		case sub != nil:
			s.refresh(sub, m, info)
		case !s.mayStart(m, info):
			s.videoDeferred = true
		case !s.held:
			added = append(added, candidate{m, info, s.tracks.priority(m.Info.Identity, info)})
		}
	}
	return added
}

// mayStart is false for video while its stored frames can be from before the client's admission. Omitting the replay
// would not do, because the publisher's node also replays them into the link.
func (s *Subscriber) mayStart(m *roster.Member, info *livekit.TrackInfo) bool {
	to := disclosure.Session(s.p.Info(), s.p.Join().Admitted, s.tracks.node)
	return info.Type != livekit.TrackType_VIDEO || disclosure.Allows(to, disclosure.Item{
		Kind: disclosure.Media, From: m, Track: info.Sid, Made: s.tracks.node.Now().Add(-track.ReplayAge),
	})
}

func (s *Subscriber) wants(m *roster.Member, info *livekit.TrackInfo) bool {
	chosen, ok := s.choices[info.Sid]
	return chosen || !ok && (s.p.Join().AutoSubscribe || s.needsOwnAudio(m, info))
}

func (s *Subscriber) Resumed() {
	s.held = false
	s.sendStreamStates(slices.Collect(maps.Keys(s.subs))...)
	s.Update() // resends subscription permissions
}

// Hears reports whether the participant should get speaker updates for m. This is the case if the participant receives
// m's audio, is m, or is a WHEP client, which gets updates for all speakers.
func (s *Subscriber) Hears(m *roster.Member) bool {
	return m.Info.Identity == s.p.Info().Identity || s.p.Quirks().Has(quirks.OneOffer) || slices.ContainsFunc(m.Info.Tracks, func(t *livekit.TrackInfo) bool {
		return t.Type == livekit.TrackType_AUDIO && s.subs[relay.TrackID(t.Sid)] != nil || s.hearsShared(m, t)
	})
}

// AddStats adds the RTT that the client has reported for the subscriptions that carry media.
func (s *Subscriber) AddStats(to *rating.Stats) {
	for sid, sender := range s.peer.Awake {
		sub := s.subscriptionOf(sid, sender)
		if sub == nil {
			continue
		}
		to.Paused = to.Paused || sub.paused
		_, report := sender.Report()
		to.RTT = max(to.RTT, time.Duration(report.RTT))
	}
}

func (s *Subscriber) Count() int { return len(s.subs) }
