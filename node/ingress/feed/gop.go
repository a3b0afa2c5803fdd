package feed

import (
	"maille/node/ingress/av"
	"maille/node/ingress/pace"
)

// maxGOPSize limits the frames that are kept since a keyframe, in bytes. It holds maxKeyframeInterval at 24 Mbit/s.
// Beyond it, transcoding cannot start before the next keyframe.
const maxGOPSize = 32 << 20

// gop holds the frames since the last keyframe, so that a transcoder can start without waiting for the next, which some encoders
// never send. It is empty if a decoder could not start with it.
type gop struct {
	frames []av.Frame
	size   int
}

// add adds a frame. independent is true if it decodes to a complete image on its own.
func (g *gop) add(f av.Frame, independent bool) {
	cost := max(len(f.Data), pace.MinFrameCost)
	if independent || g.size+cost > maxGOPSize || len(g.frames) > 0 && g.frames[0].Stream != f.Stream {
		*g = gop{}
	}
	if len(g.frames) > 0 || f.Key {
		g.frames, g.size = append(g.frames, f), g.size+cost
	}
}

// takePreroll empties g, and returns all but the last frame, hidden.
func (g *gop) takePreroll() []av.Frame {
	preroll := g.frames[:len(g.frames)-1]
	for i := range preroll {
		preroll[i].Hidden = true
	}
	*g = gop{}
	return preroll
}
