package compose

import (
	"math"
	"slices"
	"strings"

	"maille/node/egress/recorder"
)

// tile is the position of a participant or a screen share in the frame.
type tile struct {
	x, y, w, h int
	name       string
	source     string // SID of the video track; "" shows only the name
	noCrop     bool   // must not be cropped, as for a screen share
}

const (
	// gap is the space between tiles, in pixels.
	gap = 8
	// maxThumbnails is the number of thumbnails in the speaker layout. maxTiles is the number of tiles in the grid;
	// with more, participants would be too small to recognize.
	maxThumbnails = 6
	maxTiles      = 25
	// thumbnailShare is the fraction of the width that the thumbnails take up.
	thumbnailShare = 0.2
)

// arrange returns the tiles of a layout. Screen shares come first, followed by the active speaker, except in the grid,
// where the speaker keeps the same position. A screen share switches the grid to the speaker layout, so that its text
// is large enough to read.
func arrange(layout string, participants []recorder.Participant, speaker string, width, height int) []tile {
	var shown []tile
	screens := 0
	for _, p := range participants {
		if p.Screen != "" {
			shown = slices.Insert(shown, screens, tile{name: p.Name, source: p.Screen, noCrop: true})
			screens++
		}
	}
	equal := grid(layout) && screens == 0
	for _, p := range participants {
		t := tile{name: p.Name, source: p.Camera}
		if p.Identity == speaker && !equal {
			shown = slices.Insert(shown, screens, t)
		} else {
			shown = append(shown, t)
		}
	}
	switch {
	case len(shown) == 0:
		return nil
	case equal:
		return gridLayout(shown[:min(len(shown), maxTiles)], width, height)
	case len(shown) == 1 || strings.HasPrefix(layout, "single-speaker"):
		shown[0].x, shown[0].y, shown[0].w, shown[0].h = gap, gap, even(width-2*gap), even(height-2*gap)
		return shown[:1]
	}
	return speakerLayout(shown[:min(len(shown), maxThumbnails+1)], width, height)
}

// grid reports whether a layout is a grid, which is LiveKit's default.
func grid(layout string) bool { return !strings.Contains(layout, "speaker") }

// light reports whether a layout has a light background.
func light(layout string) bool { return strings.HasSuffix(layout, "-light") }

func gridLayout(tiles []tile, width, height int) []tile {
	columns := int(math.Ceil(math.Sqrt(float64(len(tiles)))))
	rows := (len(tiles) + columns - 1) / columns
	w, h := even((width-gap)/columns-gap), even((height-gap)/rows-gap)
	for i := range tiles {
		row := i / columns
		inRow := min(columns, len(tiles)-row*columns)
		left := (width - inRow*(w+gap) + gap) / 2 // center the last row
		tiles[i].x, tiles[i].y, tiles[i].w, tiles[i].h = left+i%columns*(w+gap), gap+row*(h+gap), w, h
	}
	return tiles
}

// speakerLayout shows the first tile large and the others in a column to its right.
func speakerLayout(tiles []tile, width, height int) []tile {
	side := even(int(thumbnailShare * float64(width)))
	tiles[0].x, tiles[0].y, tiles[0].w, tiles[0].h = gap, gap, even(width-side-3*gap), even(height-2*gap)
	h := even(min(side*9/16, (height-gap)/(len(tiles)-1)-gap))
	for i := range tiles[1:] {
		t := &tiles[i+1]
		t.x, t.y, t.w, t.h = width-side-gap, gap+i*(h+gap), side, h
	}
	return tiles
}

// even rounds n down to an even number, which encoders require because chroma has half the resolution.
func even(n int) int { return max(n, 2) &^ 1 }
