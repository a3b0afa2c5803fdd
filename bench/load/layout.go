package load

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// The size of the simulated browser window, in pixels.
const windowWidth, windowHeight = 1280, 720

// remoteVideo is another participant's camera or screen share.
type remoteVideo struct {
	sid, identity string
	screen, muted bool
}

// tile is the displayed size of a video, in pixels. The zero value means hidden.
type tile struct {
	width, height uint32
	fps           uint32 // 0 for all frames
}

// sideTiles is the number of thumbnails next to the speaker.
const sideTiles = 5

// tileSizes returns the displayed size of each video, by sid. In the speaker layout, the large tile shows a screen
// share if there is one, and otherwise the speaker.
func tileSizes(layout string, page int, all []remoteVideo, speaker string) map[string]tile {
	sizes := make(map[string]tile, len(all))
	for _, p := range all {
		sizes[p.sid] = tile{}
	}
	shown := slices.DeleteFunc(slices.Clone(all), func(p remoteVideo) bool { return p.muted })
	rank := func(p remoteVideo) int {
		switch {
		case p.screen:
			return 0
		case layout == "speaker" && p.identity == speaker:
			return 1
		}
		return 2
	}
	slices.SortFunc(shown, func(a, b remoteVideo) int {
		if order := cmp.Or(rank(a)-rank(b), strings.Compare(a.identity, b.identity)); order != 0 {
			return order
		}
		return strings.Compare(a.sid, b.sid)
	})
	if len(shown) == 0 || layout == "none" {
		return sizes
	}
	if layout == "all" {
		for _, p := range shown {
			sizes[p.sid] = tile{width: windowWidth, height: windowHeight}
		}
		return sizes
	}
	if layout == "speaker" {
		sizes[shown[0].sid] = tile{width: windowWidth * 3 / 4, height: windowHeight * 3 / 4}
		for _, p := range shown[1:min(len(shown), 1+sideTiles)] {
			sizes[p.sid] = tile{width: windowWidth * 3 / 16, height: windowHeight * 3 / 16}
		}
		return sizes
	}
	side := int(layout[0] - '0')
	pages := (len(shown) + side*side - 1) / (side * side)
	first := page % pages * side * side
	for _, p := range shown[first:min(len(shown), first+side*side)] {
		sizes[p.sid] = tile{width: uint32(windowWidth / side), height: uint32(windowHeight / side)}
	}
	return sizes
}

func checkLayout(layout string) error {
	switch layout {
	case "speaker", "3x3", "4x4", "5x5", "all", "none":
		return nil
	}
	return fmt.Errorf("unknown layout %q; use one of speaker, 3x3, 4x4, 5x5, all, none", layout)
}
