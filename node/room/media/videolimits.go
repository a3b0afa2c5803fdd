package media

import (
	"maps"
	"slices"

	"maille/node/auth"
	"maille/node/room/quirks"
	"maille/proto/livekit"
)

// tokenLimitsMax is a grid of five by five tiles, and about 1.3 kB of the token, which is part of a URL.
const tokenLimitsMax = 25

// VideoLimits returns what the client's token must carry of its video settings; see quirks.ForgetsVideoLimits.
func (s *Subscriber) VideoLimits() map[string]auth.VideoLimit {
	if !s.p.Quirks().Has(quirks.ForgetsVideoLimits) || s.p.Join().AdaptiveStream || len(s.settings) == 0 {
		return nil
	}
	limits := make(map[string]auth.VideoLimit)
	for sid, sub := range s.subs {
		set := s.settings[string(sid)]
		if set == nil || set.Disabled || sub.info.Type != livekit.TrackType_VIDEO {
			continue
		}
		if set.Quality != livekit.VideoQuality_HIGH || set.Width > 0 || set.Fps > 0 {
			limits[string(sid)] = auth.VideoLimit{uint32(set.Quality), set.Width, set.Height, set.Fps}
		}
	}
	for _, sid := range slices.Sorted(maps.Keys(limits))[min(len(limits), tokenLimitsMax):] {
		delete(limits, sid)
	}
	return limits
}

// RestoreVideoLimits applies the VideoLimits of the client's previous node.
func (s *Subscriber) RestoreVideoLimits(limits map[string]auth.VideoLimit) {
	for sid, l := range limits {
		s.Set(&livekit.UpdateTrackSettings{
			TrackSids: []string{sid}, Quality: livekit.VideoQuality(l[0]), Width: l[1], Height: l[2], Fps: l[3],
		})
	}
}
