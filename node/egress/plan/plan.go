package plan

import (
	"maille/node/egress/compose"
	"maille/proto/livekit"
)

// Plan is a parsed and validated egress request.
type Plan struct {
	// These fields select one participant or individual tracks. If all are empty, the plan is a room composite.
	Identity               string
	screen                 bool
	AudioTrack, VideoTrack string // track SIDs

	AudioOnly, VideoOnly bool
	mixing               *mixing // nil for a plain stereo mix or a single participant
	layout               string
	options              *livekit.EncodingOptions // nil for the default
	advanced             bool                     // options are the request's own, not those of a preset
	sized                bool                     // the request specifies the video size

	// The file output, if there is one.
	File       bool
	Path       string
	FileType   livekit.EncodedFileType
	S3         *livekit.S3Upload // nil for the local disk
	NoManifest bool              // none is written next to the file

	// These fields depend on the node's configuration, so Parse leaves them empty.
	Subdirectory   string // the name of the room's scope, or ""
	DefaultStorage string // the URL of the default bucket, if the file goes there

	Live Outputs
}

// WholeRoom reports whether the video of all participants is recorded.
func (p *Plan) WholeRoom() bool { return p.Identity == "" && p.AudioTrack == "" && p.VideoTrack == "" }

// Composite reports whether the recording combines several participants.
func (p *Plan) Composite() bool { return p.WholeRoom() || p.mixing != nil }

// Selects reports whether the recording subscribes to a track.
func (p *Plan) Selects(owner *livekit.ParticipantInfo, t *livekit.TrackInfo) bool {
	isAudio := t.Type == livekit.TrackType_AUDIO
	screen := t.Source == livekit.TrackSource_SCREEN_SHARE || t.Source == livekit.TrackSource_SCREEN_SHARE_AUDIO
	switch {
	case isAudio && p.VideoOnly:
		return p.WholeRoom() && t.Encryption == livekit.Encryption_NONE // only to find the active speaker
	case !isAudio && p.AudioOnly:
		return false
	case isAudio && p.mixing != nil:
		_, ok := p.mixing.side(owner, t, 0)
		return ok
	case p.Identity != "":
		return owner.Identity == p.Identity && screen == p.screen
	}
	return p.WholeRoom() || t.Sid == p.AudioTrack || t.Sid == p.VideoTrack
}

// Side returns the stereo channel of a selected audio track. before is the number of tracks that were assigned earlier.
func (p *Plan) Side(owner *livekit.ParticipantInfo, t *livekit.TrackInfo, before int) compose.Side {
	side, _ := p.mixing.side(owner, t, before)
	return side
}
