package compose

import (
	"math"
	"slices"
	"strings"

	"maille/node/egress/file"
	"maille/node/egress/graphics"
)

// tile is a participant, a screen share, or the counter of participants who are not shown, and its place in the frame.
type tile struct {
	x, y, w, h int // all even
	occupant
	name                   string
	source                 string // SID of the video track; "" shows a placeholder
	noCrop                 bool   // must not be cropped, as for a screen share or an interpreter's hands
	muted, speaking, light bool
	signing                bool // the camera of a sign-language interpreter
	more                   int  // the counter's value
}

// graphic returns what to draw on the tile, or in its place if it has no video.
func (t tile) graphic() graphics.Tile {
	return graphics.Tile{
		Width: t.w, Height: t.h, Identity: t.identity, Name: t.name,
		Muted: t.muted, Speaking: t.speaking, Light: t.light, More: t.more,
	}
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
	// Signs need larger tiles. With an interpreter, the thumbnails take up signingShare and are signingThumbnails, and
	// a grid of more than signingTiles becomes the speaker layout.
	signingShare                    = 0.3
	signingThumbnails, signingTiles = 3, 9
)

// arrange returns the tiles of a layout. The large tile, if there is one, comes first. A screen share takes it from the
// speaker, and switches the grid to the speaker layout, so that its text is large enough to read. Calling arrange again
// with the same arguments gives the same result.
func (s *seating) arrange(layout string, participants []file.Participant, speaker string, width, height int) []tile {
	all := candidates(participants, speaker, light(layout))
	s.noteSpeaker(speaker)
	if len(all) == 0 {
		return nil
	}
	signing := slices.DeleteFunc(slices.Clone(all), func(t tile) bool { return !t.signing })
	if grid(layout) && !all[0].screen && (len(signing) == 0 || len(all) <= signingTiles) {
		return gridLayout(s.seat(all, maxTiles), width, height)
	}
	i := 0
	if !all[0].screen {
		i = slices.Index(all, slices.MinFunc(all, func(a, b tile) int { return s.stageClaim(a) - s.stageClaim(b) }))
	}
	large := all[i]
	others := slices.Delete(all, i, i+1)
	if strings.HasPrefix(layout, "single-speaker") {
		others = slices.DeleteFunc(others, func(t tile) bool { return !t.signing })
	}
	if len(others) == 0 {
		large.x, large.y, large.w, large.h, large.speaking = gap, gap, even(width-2*gap), even(height-2*gap), false
		return []tile{large}
	}
	slices.SortStableFunc(others, func(a, b tile) int { return s.priority(a) - s.priority(b) })
	limit, share := maxThumbnails, thumbnailShare
	if len(signing) > 0 { // each further interpreter adds a thumbnail, so that the speaker keeps theirs
		limit, share = min(signingThumbnails+len(signing)-1, maxThumbnails), signingShare
	}
	return speakerLayout(append([]tile{large}, s.seat(others, limit)...), share, width, height)
}

// candidates returns a tile for each screen share, followed by one for each participant.
func candidates(participants []file.Participant, speaker string, light bool) (tiles []tile) {
	for _, p := range participants {
		if p.Screen != "" {
			tiles = append(tiles, tile{occupant: occupant{p.Identity, true}, name: p.Name, source: p.Screen, noCrop: true, light: light})
		}
	}
	for _, p := range participants {
		speaking := speaker != "" && p.Identity == speaker && !p.Muted && len(participants) > 1
		signing := p.Interpreter && p.Camera != ""
		tiles = append(tiles, tile{
			occupant: occupant{p.Identity, false}, name: p.Name, source: p.Camera, muted: p.Muted, speaking: speaking,
			light: light, signing: signing, noCrop: signing,
		})
	}
	return tiles
}

// grid reports whether a layout is a grid, which is LiveKit's default.
func grid(layout string) bool { return !strings.Contains(layout, "speaker") }

// light reports whether a layout has a light background.
func light(layout string) bool { return strings.HasSuffix(layout, "-light") }

func gridLayout(tiles []tile, width, height int) []tile {
	columns := int(math.Ceil(math.Sqrt(float64(len(tiles)))))
	rows := (len(tiles) + columns - 1) / columns
	w, h := even((width-gap)/columns-gap), even((height-gap)/rows-gap)
	top := even((height - rows*(h+gap) + gap) / 2)
	for i := range tiles {
		row := i / columns
		inRow := min(columns, len(tiles)-row*columns)
		left := even((width - inRow*(w+gap) + gap) / 2) // center the last row
		tiles[i].x, tiles[i].y, tiles[i].w, tiles[i].h = left+i%columns*(w+gap), top+row*(h+gap), w, h
	}
	return tiles
}

// speakerLayout shows the first tile large and the others in a column to its right, with a share of the width.
func speakerLayout(tiles []tile, share float64, width, height int) []tile {
	side := even(int(share * float64(width)))
	tiles[0].x, tiles[0].y, tiles[0].w, tiles[0].h = gap, gap, even(width-side-3*gap), even(height-2*gap)
	h := even(min(side*9/16, (height-gap)/(len(tiles)-1)-gap))
	for i := range tiles[1:] {
		t := &tiles[i+1]
		t.x, t.y, t.w, t.h = even(width-side-gap), gap+i*(h+gap), side, h
	}
	return tiles
}

// even rounds n down to an even number, which encoders require because chroma has half the resolution.
func even(n int) int { return max(n, 2) &^ 1 }
