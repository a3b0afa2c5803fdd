package script

import (
	"cmp"
	"slices"
	"time"
)

const (
	// The size of the simulated browser window, in pixels.
	windowWidth, windowHeight = 1280, 720
	// thumbnails is the number of small tiles next to the speaker.
	thumbnails = 5
	// heightTolerance is how much smaller than its tile a frame may be. It is LiveKit's layerSelectionTolerance.
	heightTolerance = 0.9
)

// Layout is how a participant arranges the videos.
type Layout string

// Layouts lists the valid layouts. In all, every video has the full size. In audio, a participant only listens. In
// none, it subscribes to nothing.
var Layouts = []string{"speaker", "3x3", "4x4", "5x5", "all", "audio", "none"}

// Size is the displayed size of a video, in pixels. The zero value means hidden.
type Size struct{ Width, Height uint32 }

// FilledBy reports whether frames of the given height are large enough for a tile of this size.
func (s Size) FilledBy(height int) bool { return float64(height) >= heightTolerance*float64(s.Height) }

// Size returns the size of the video at an index of the display order. Pages are numbered from 0, and wrap around after
// the one that holds the last of count videos.
func (l Layout) Size(index, count, page int) Size {
	switch {
	case l == "all":
		return Size{windowWidth, windowHeight}
	case l == "speaker" && index == 0:
		return Size{windowWidth * 3 / 4, windowHeight * 3 / 4}
	case l == "speaker" && index <= thumbnails:
		return Size{windowWidth * 3 / 16, windowHeight * 3 / 16}
	case l == "speaker" || l == "audio" || l == "none":
		return Size{}
	}
	side := int(l[0] - '0')
	pages := max((count+side*side-1)/(side*side), 1)
	if index/(side*side) != page%pages {
		return Size{}
	}
	return Size{uint32(windowWidth / side), uint32(windowHeight / side)}
}

// Video is a member's camera or screen share.
type Video struct {
	Member int
	Screen bool
}

func (s *Script) listVideos() (videos []Video) {
	var screens, cameras []int
	for i, m := range s.Members {
		if m.Screen {
			screens = append(screens, i)
		}
		if m.Camera != None {
			cameras = append(cameras, i)
		}
	}
	for _, members := range [][]int{screens, cameras} {
		slices.SortFunc(members, func(a, b int) int {
			return cmp.Or(cmp.Compare(s.Members[a].Identity, s.Members[b].Identity), a-b)
		})
	}
	for _, member := range s.interleave(screens) {
		videos = append(videos, Video{Member: member, Screen: true})
	}
	for _, member := range s.interleave(cameras) {
		videos = append(videos, Video{Member: member})
	}
	return videos
}

// interleave spreads the members of each region evenly over the list, in place, and keeps their order.
func (s *Script) interleave(members []int) []int {
	rank, size := make(map[int]float64), make(map[int]float64)
	for _, m := range members {
		rank[m] = size[s.Members[m].Region]
		size[s.Members[m].Region]++
	}
	position := func(m int) float64 { return rank[m] / size[s.Members[m].Region] }
	slices.SortStableFunc(members, func(a, b int) int { return cmp.Compare(position(a), position(b)) })
	return members
}

// Videos appends the videos that are on to out, in display order: screen shares first, and then the regions' cameras in
// turn. In the speaker layout, the camera of the latest speaker who has one precedes the others.
func (s *Script) Videos(out []Video, l Layout, at time.Duration) []Video {
	featured, firstCamera := -1, -1
	if l == "speaker" {
		featured = s.featured(at)
	}
	for _, v := range s.videos {
		if _, present := s.Present(v.Member, at); !present || !v.Screen && !s.CameraOn(v.Member, at) {
			continue
		}
		if !v.Screen && firstCamera < 0 {
			firstCamera = len(out)
		}
		if !v.Screen && v.Member == featured {
			out = slices.Insert(out, firstCamera, v)
		} else {
			out = append(out, v)
		}
	}
	return out
}

// featuredTurns limits how far featured looks back, to about four minutes.
const featuredTurns = 64

// featured returns the latest speaker whose camera is on, or -1.
func (s *Script) featured(at time.Duration) int {
	latest := s.turns.count(at) - 1
	for n := latest; n >= 0 && n > latest-featuredTurns; n-- {
		if _, t := s.turns.event(n); s.CameraOn(t.speaker, at) {
			return t.speaker
		}
	}
	return -1
}

// Tile is a displayed video.
type Tile struct {
	Video
	Size
}

// Tiles returns what a member displays on a page, given the result of Videos. others is the number of videos on all of
// its pages.
func (l Layout) Tiles(videos []Video, viewer, page int) (tiles []Tile, others int) {
	for _, v := range videos {
		if v.Member != viewer {
			others++
		}
	}
	index := 0
	for _, v := range videos {
		if v.Member == viewer {
			continue
		}
		if size := l.Size(index, others, page); size != (Size{}) {
			tiles = append(tiles, Tile{v, size})
		}
		index++
	}
	return tiles, others
}
