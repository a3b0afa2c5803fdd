package plan

import (
	"slices"

	"maille/node/egress/compose"
	"maille/proto/livekit"
)

// maxRoutes limits the number of audio routes in a request.
const maxRoutes = 64

// mixing selects the audio tracks of a composite recording and assigns them to stereo channels.
type mixing struct {
	kind   livekit.AudioMixing
	routes []*livekit.AudioRoute // an exclusion wins, and otherwise the first match
	all    bool                  // unmatched tracks go to both channels
}

// side returns the stereo channel of a track, or false if the track is not recorded. before is the number of tracks
// that were assigned earlier.
func (m *mixing) side(owner *livekit.ParticipantInfo, t *livekit.TrackInfo, before int) (compose.Side, bool) {
	if m == nil {
		return compose.Both, true
	}
	if slices.ContainsFunc(m.routes, func(r *livekit.AudioRoute) bool { return r.Exclude && matches(r, owner, t) }) {
		return compose.Both, false
	}
	for _, r := range m.routes {
		if matches(r, owner, t) {
			return compose.Side(r.Channel), true
		}
	}
	switch {
	case m.kind == livekit.AudioMixing_DUAL_CHANNEL_AGENT && owner.Kind == livekit.ParticipantInfo_AGENT,
		m.kind == livekit.AudioMixing_DUAL_CHANNEL_ALTERNATE && before%2 == 0:
		return compose.Left, m.all
	case m.kind == livekit.AudioMixing_DUAL_CHANNEL_AGENT, m.kind == livekit.AudioMixing_DUAL_CHANNEL_ALTERNATE:
		return compose.Right, m.all
	}
	return compose.Both, m.all
}

func matches(r *livekit.AudioRoute, owner *livekit.ParticipantInfo, t *livekit.TrackInfo) bool {
	if r.TrackName != "" && r.TrackName != t.Name {
		return false
	}
	switch by := r.Match.(type) {
	case *livekit.AudioRoute_TrackId:
		return by.TrackId == t.Sid
	case *livekit.AudioRoute_ParticipantIdentity:
		return by.ParticipantIdentity == owner.Identity
	case *livekit.AudioRoute_ParticipantKind:
		return by.ParticipantKind == owner.Kind
	}
	return true
}

// parseMedia fills in the plan from the tracks that a media source selects.
func (p *Plan) parseMedia(m *livekit.MediaSource) error {
	routes, all := m.Audio.GetRoutes(), m.Audio.GetCaptureAll()
	if len(routes) > maxRoutes {
		return invalid("media.audio has %d routes; the maximum is %d", len(routes), maxRoutes)
	}
	for i, r := range routes {
		if r.Match == nil && r.TrackName == "" || livekit.AudioChannel_name[int32(r.Channel)] == "" {
			return invalid("media.audio.routes[%d] needs track_id, participant_identity, participant_kind or track_name, and a valid channel", i)
		}
	}
	p.VideoTrack = m.GetVideoTrackId()
	p.Identity, p.screen = m.GetParticipantVideo().GetIdentity(), m.GetParticipantVideo().GetPreferScreenShare()
	p.AudioOnly = p.VideoTrack == "" && p.Identity == ""
	p.VideoOnly = !all && !slices.ContainsFunc(routes, func(r *livekit.AudioRoute) bool { return !r.Exclude })
	switch {
	case p.AudioOnly && p.VideoOnly:
		return invalid("media specifies no track or participant")
	case p.VideoOnly || !all && len(routes) == 1 && p.singleRoute(routes[0]):
	default:
		p.mixing = &mixing{routes: routes, all: all}
	}
	return nil
}

// singleRoute handles a request with only one route. If the route selects the participant whose video is recorded, or a
// single track, no mixing is needed: singleRoute then updates the plan and returns true.
func (p *Plan) singleRoute(r *livekit.AudioRoute) bool {
	track, identity := r.GetTrackId(), r.GetParticipantIdentity()
	switch {
	case r.Channel != livekit.AudioChannel_AUDIO_CHANNEL_BOTH, r.TrackName != "":
		return false
	case track != "" && p.Identity == "":
		p.AudioTrack = track
	case identity != "" && (p.AudioOnly || identity == p.Identity):
		p.Identity = identity
	default:
		return false
	}
	return true
}
