// Package feed is the media side of an ingress. It receives a stream by RTMP or SRT, or pulls it from a URL, and turns
// it into tracks that browsers can play. It knows nothing of the Ingress API or of rooms.
//
// A Source yields compressed frames. Run puts them on one timeline and admits them in real time. Audio and video then
// each pass through unchanged or go through their own ffmpeg, and leave on a common playout clock.
//
// Some H.264 that could pass through is transcoded too, if an encoder is free and the node is not overloaded: video
// that uses intra refresh or has no keyframe for maxKeyframeInterval, and MP4 video that is rotated or trimmed between
// keyframes.
package feed

import (
	"context"
	"errors"
	"log/slog"
	"net"

	"maille/mesh"
	"maille/node/ingress/av"
	"maille/node/limits/destination"
	"maille/node/limits/overload"
	"maille/node/limits/rejection"
	"maille/proto/livekit"
	"maille/relay/fault"
	"maille/relay/track"
)

// Env holds what the package needs from the node. Only Net and Log are required.
type Env struct {
	Net          mesh.Net
	Log          *slog.Logger
	Faults       *fault.Monitor
	Refused      *rejection.Counts
	Overload     *overload.Gate
	Encoders     *overload.Slots
	Destinations destination.Policy
	// Resolve defaults to the system's resolver.
	Resolve destination.Resolver
}

func (e Env) resolver() destination.Resolver {
	if e.Resolve == nil {
		return net.DefaultResolver.LookupHost
	}
	return e.Resolve
}

// Source is an input. It can be run once.
type Source interface {
	// live reports whether the other side sets the pace.
	live() bool
	// read calls emit for each frame until the input ends, emit fails or ctx is done. It returns nil at a regular end.
	read(ctx context.Context, env Env, unit *fault.Unit, emit func(av.Frame) error) error
}

// Track is a track to publish, with the description that a client would send for it.
type Track struct {
	Track   *track.Track
	Request *livekit.AddTrackRequest
}

// Events holds the callbacks of Run, which calls them one at a time. They delay the media while they run.
type Events struct {
	// Tracks receives all current tracks when the first is ready, and again when one is added, replaced or resized.
	Tracks func([]Track)
	// State describes the input, after each call of Tracks and then periodically. An absent stream is nil.
	State func(*livekit.InputAudioState, *livekit.InputVideoState)
}

// ErrBusy is returned by Run if the video needs transcoding and the node cannot start another encoder.
var ErrBusy = errors.New("the node is too busy to transcode the video (see capacity.encoders): retry, or send H.264 without B-frames")
