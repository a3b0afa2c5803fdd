package livekit

import "slices"

// SourceFits reports whether a track of the given kind can have a source. UNKNOWN, and the sources of newer clients, fit
// both kinds.
func SourceFits(kind TrackType, source TrackSource) bool {
	switch source {
	case TrackSource_MICROPHONE, TrackSource_SCREEN_SHARE_AUDIO:
		return kind == TrackType_AUDIO
	case TrackSource_CAMERA, TrackSource_SCREEN_SHARE:
		return kind == TrackType_VIDEO
	}
	return true
}

// MayPublish reports whether a permission allows a track. An empty source list allows all tracks. The publisher chooses
// the source, so a listed source allows only its own kind.
func MayPublish(p *ParticipantPermission, kind TrackType, source TrackSource) bool {
	sources := p.GetCanPublishSources()
	return p.GetCanPublish() && (len(sources) == 0 || slices.Contains(sources, source) && SourceFits(kind, source))
}
