package media

import (
	"slices"
	"strings"

	"maille/node/room/disclosure"
	"maille/node/room/roster"
	"maille/node/rtc"
	"maille/proto/livekit"
	"maille/relay"
	"maille/relay/audio"
	"maille/relay/track"
)

// A client that has requested shared audio hears microphones on the streams of an rtc.SharedAudio. The node adds a
// subscription for audio that they cannot carry, and for lip sync with each camera that the client watches.

// mutedPullLimit is the number of remote tracks up to which muted microphones are pulled too. Any other is heard one
// round trip between the nodes after it is unmuted.
const mutedPullLimit = 512

func (t *Tracks) shareable(m *roster.Member, info *livekit.TrackInfo) bool {
	mime := m.Mime(info.Sid)
	return ranked(info) && !info.Stereo && (info.Encryption == livekit.Encryption_NONE || livekit.Encrypts(m.Info)) &&
		disclosure.AllowsLive(disclosure.Audience.Info, m, info.Sid) &&
		t.loudest > 0 && t.loudest+audio.Overlap <= rtc.SharedStreams &&
		(strings.EqualFold(mime, rtc.MimeRED) || strings.EqualFold(mime, "audio/opus"))
}

// share updates t.shared for the tracks that a member has or had. m may be nil.
func (t *Tracks) share(m *roster.Member) {
	if m == nil {
		return
	}
	for _, info := range m.Info.Tracks {
		t.shared.Set(relay.TrackID(info.Sid), t.sharedSource(info.Sid), m.Info.Identity)
	}
}

func (t *Tracks) sharedSource(sid string) *track.Track {
	m, info := t.roster.Track(sid)
	if t.listeners == 0 || m == nil || !t.shareable(m, info) {
		return nil
	}
	if info.Muted && m.Node != t.node.Self() && t.remote[relay.TrackID(sid)] == nil && len(t.remote) >= mutedPullLimit {
		return nil
	}
	return t.codecTrack(m, info, 0)
}

func (t *Tracks) shareAll() {
	for _, m := range t.roster.Publishers() {
		t.share(m)
	}
}

// ShareAudio records the client's choice, which the next Update applies. It reports whether that may add streams.
func (s *Subscriber) ShareAudio(enabled bool) (adds bool) {
	s.wantsShared = enabled
	return enabled && s.open && !s.held && s.shared != nil && !s.listens
}

// updateShared starts or stops the client's streams.
func (s *Subscriber) updateShared() {
	t := s.tracks
	listens := s.open && s.shared != nil && s.wantsShared && disclosure.Subscribes(s.p.Info())
	if listens == s.listens {
		return
	}
	if s.listens = listens; !listens {
		s.p.Do(s.shared.Stop)
		if t.listeners--; t.listeners == 0 {
			t.shareAll()
		}
		return
	}
	identity := s.p.Info().Identity
	s.p.Do(func() {
		if err := s.shared.Start(); err != nil {
			t.log.Warn("failed to add the shared audio streams", "identity", identity, "err", err)
		}
	})
	if t.listeners++; t.listeners == 1 {
		t.shareAll()
	}
}

// declined reports whether the client, or the server API, has turned a track off.
func (s *Subscriber) declined(sid string) bool {
	chosen, ok := s.choices[sid]
	return ok && !chosen || s.settings[sid].GetDisabled()
}

func (s *Subscriber) excludeIfDeclined(sid string) {
	if s.shared != nil {
		s.shared.Exclude(relay.TrackID(sid), s.declined(sid))
	}
}

func (s *Subscriber) hearsShared(m *roster.Member, info *livekit.TrackInfo) bool {
	return s.listens && m.Info.Identity != s.p.Info().Identity && s.tracks.shareable(m, info) && !s.declined(info.Sid)
}

// needsOwnAudio reports whether the node subscribes a client with shared streams to a track. A track keeps its
// subscription when it is muted.
func (s *Subscriber) needsOwnAudio(m *roster.Member, info *livekit.TrackInfo) bool {
	if !s.listens || info.Type != livekit.TrackType_AUDIO || info.Muted && s.subs[relay.TrackID(info.Sid)] == nil {
		return false
	}
	return !s.tracks.shareable(m, info) || slices.ContainsFunc(m.Info.Tracks, func(t *livekit.TrackInfo) bool {
		return t.Source == livekit.TrackSource_CAMERA && s.choices[t.Sid]
	})
}

// subscriptionOf returns the subscription of one of the peer's senders, or nil. For a shared stream, it describes the
// latest speaker.
func (s *Subscriber) subscriptionOf(sid relay.TrackID, sender *rtc.Subscriber) *subscription {
	if sub := s.subs[sid]; sub != nil && sub.sub == sender {
		return sub
	}
	if m, info := s.tracks.roster.Track(string(sender.TrackID())); m != nil && s.hearsShared(m, info) {
		return &subscription{publisher: m.Info.Identity, node: m.Node, info: info}
	}
	return nil
}
