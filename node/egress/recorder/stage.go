package recorder

import (
	"image"

	"maille/node/egress/file"
	"maille/relay"
)

// Stage knows which video tracks a composite shows, and how large. Only the Recorder's goroutine calls it.
type Stage interface {
	// Apply is called with every note, in order.
	Apply(file.Note)
	// Layer returns the lowest spatial layer that is large enough for a track's tile, or len(layers) for the highest one.
	// shown is false if the track has no tile.
	Layer(sid string, layers []image.Point) (spatial int, shown bool)
}

// visible returns the sources without the video that no tile shows, and with the layer that each tile needs. When a
// track gets a tile or a different layer, its reader requests a keyframe.
func (r *Recorder) visible(sources []Source) (out []Source) {
	for _, s := range sources {
		if r.cfg.Stage != nil && s.Track.Kind() == relay.Video {
			spatial, shown := r.cfg.Stage.Layer(s.Sid, s.Layers)
			if !shown {
				continue
			}
			s.Spatial = uint8(min(spatial, relay.MaxSpatial-1))
		}
		out = append(out, s)
	}
	return out
}
