package compose

import (
	"image"
	"math"
	"slices"

	"maille/node/egress/file"
)

// Stage follows the notes of a recording and knows which tiles they result in. The recorder uses one to choose what to
// subscribe to, and the compositor another to draw it. They agree because they apply the same notes.
type Stage struct {
	width, height int
	layout        string
	participants  []file.Participant
	speaker       string
	seating       seating
	tiles         []tile
}

// NewStage returns a Stage without participants.
func NewStage(v Video) *Stage { return &Stage{width: v.Width, height: v.Height, layout: v.Layout} }

// Apply implements recorder.Stage.
func (s *Stage) Apply(n file.Note) {
	if n.Takeover {
		s.participants, s.speaker, s.seating = nil, "", seating{}
	}
	if n.Layout != nil {
		s.layout = *n.Layout
	}
	if n.Participants != nil {
		s.participants = *n.Participants
	}
	if n.Speaker != nil {
		s.speaker = *n.Speaker
	}
	s.tiles = s.seating.arrange(s.layout, s.participants, s.speaker, s.width, s.height)
}

// published reports whether a track is a participant's camera or screen share, whether or not it is shown.
func (s *Stage) published(sid string) bool {
	return slices.ContainsFunc(s.participants, func(p file.Participant) bool { return p.Camera == sid || p.Screen == sid })
}

const (
	// maxUpscale is how much a layer may be enlarged before the next higher one is worth decoding.
	maxUpscale = 1.1
	// minDownscale is the smallest factor for which video is cropped to its tile instead of being scaled, which would
	// take longer than decoding it. The standard camera sizes exceed the tiles of a layout only by the gaps.
	minDownscale = 0.94
	// maxCropRatio is the aspect ratio beyond which video is not cropped. Cropping first scales the short side to the
	// tile, which makes the long side huge.
	maxCropRatio = 4
)

// Layer implements recorder.Stage. A screen share always gets its highest layer, because publishers send the others at
// a few frames per second.
func (s *Stage) Layer(sid string, layers []image.Point) (spatial int, shown bool) {
	i := slices.IndexFunc(s.tiles, func(t tile) bool { return t.source == sid })
	if i < 0 {
		return 0, false
	}
	for spatial, size := range layers {
		if t := s.tiles[i]; !t.noCrop && size.X > 0 && size.Y > 0 && t.zoom(size) <= maxUpscale {
			return spatial, true
		}
	}
	return len(layers), true
}

// crops reports whether video of the given size fills the tile. Cameras are center-cropped, except for portrait video in
// a wide tile, where cropping would leave little of the face.
func (t tile) crops(size image.Point) bool {
	narrow := max(size.X, size.Y) > min(size.X, size.Y)*maxCropRatio
	return !t.noCrop && !narrow && (size.Y <= size.X || t.w <= t.h)
}

// zoom returns the factor that fits video of the given size to the tile.
func (t tile) zoom(size image.Point) float64 {
	x, y := float64(t.w)/float64(size.X), float64(t.h)/float64(size.Y)
	if t.crops(size) {
		return max(x, y)
	}
	return min(x, y)
}

// placement is where a track's video goes in the frame.
type placement struct {
	source string
	scaled image.Point     // size before cropping
	area   image.Rectangle // shows the center of the scaled video
	text   bool            // needs the sharper scaler
}

// place fits video of the given size to the tile.
func (t tile) place(size image.Point) placement {
	// A keyframe of VP9 describes only the lowest spatial layer, and each further layer doubles the size.
	for range 2 {
		if t.zoom(size) >= 2*minDownscale {
			size = size.Mul(2)
		}
	}
	zoom := t.zoom(size)
	if t.crops(size) && zoom >= minDownscale && zoom < 1 {
		zoom = 1
	}
	scale := func(n int) int { return even(int(math.Round(float64(n) * zoom))) }
	p := placement{source: t.source, scaled: image.Pt(scale(size.X), scale(size.Y)), text: t.noCrop}
	w, h := min(p.scaled.X, t.w), min(p.scaled.Y, t.h)
	p.area = image.Rect(0, 0, w, h).Add(image.Pt(t.x+(t.w-w)/2&^1, t.y+(t.h-h)/2&^1))
	return p
}
