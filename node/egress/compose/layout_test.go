package compose

import (
	"fmt"
	"image"
	"slices"
	"testing"

	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
	"maille/node/egress/file"
)

// In every layout, tiles stay inside the frame, do not overlap, and have even positions and dimensions.
// Interpreters are always shown, on at least a quarter of the width.
func TestTilesDoNotOverlap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		participants := make([]file.Participant, rapid.IntRange(0, 40).Draw(t, "people"))
		for i := range participants {
			participants[i] = file.Participant{Identity: fmt.Sprint(i), Camera: fmt.Sprint("c", i)}
			if rapid.IntRange(0, 5).Draw(t, "screen") == 0 {
				participants[i].Screen = fmt.Sprint("s", i)
			}
		}
		interpreters := participants[max(0, len(participants)-rapid.IntRange(0, 2).Draw(t, "interpreters")):]
		for i := range interpreters {
			interpreters[i].Interpreter = true
		}
		size := rapid.SampledFrom([][2]int{{1280, 720}, {1920, 1080}, {720, 1280}, {320, 180}}).Draw(t, "size")
		layout := rapid.SampledFrom([]string{"", "grid", "grid-light", "speaker", "speaker-light", "single-speaker"}).Draw(t, "layout")
		tiles := new(seating).arrange(layout, participants, fmt.Sprint(rapid.IntRange(0, 40).Draw(t, "speaker")), size[0], size[1])
		if len(participants) > 0 && len(tiles) == 0 {
			t.Fatal("nobody is shown")
		}
		for _, p := range interpreters {
			i := slices.IndexFunc(tiles, func(t tile) bool { return t.source == p.Camera })
			if i < 0 || tiles[i].w < size[0]/4 || !tiles[i].noCrop {
				t.Fatalf("%s: the interpreter %s is missing, small or cropped: %+v", layout, p.Identity, tiles)
			}
		}
		for i, a := range tiles {
			if a.x < 0 || a.y < 0 || a.x+a.w > size[0] || a.y+a.h > size[1] || a.x%2+a.y%2+a.w%2+a.h%2 > 0 || a.w < 2 || a.h < 2 {
				t.Fatalf("%s: %+v of %v", layout, a, size)
			}
			for _, b := range tiles[:i] {
				if a.x < b.x+b.w && b.x < a.x+a.w && a.y < b.y+b.h && b.y < a.y+a.h {
					t.Fatalf("%s: %+v covers %+v", layout, a, b)
				}
			}
		}
	})
}

func TestMainTile(t *testing.T) {
	participants := []file.Participant{{Identity: "ann", Camera: "a"}, {Identity: "bob", Camera: "b"}, {Identity: "cleo"}}
	first := func(layout string) string {
		return new(seating).arrange(layout, participants, "bob", 1280, 720)[0].source
	}
	if first("speaker-light") != "b" || first("grid") != "a" {
		t.Errorf("speaker's layout: %s, grid: %s", first("speaker-light"), first("grid"))
	}
	participants[2].Screen = "s"
	if first("speaker") != "s" || first("grid") != "s" {
		t.Errorf("with a screen: %s, grid: %s", first("speaker"), first("grid"))
	}
	if tiles := new(seating).arrange("grid", participants, "bob", 1280, 720); tiles[0].w < 2*tiles[1].w || tiles[1].source != "b" {
		t.Errorf("a screen in the grid: %+v", tiles)
	}
}

func TestCropping(t *testing.T) {
	wide, high := tile{w: 640, h: 360}, tile{w: 360, h: 640}
	screen := wide
	screen.noCrop = true
	for _, tc := range []struct {
		in            tile
		upright, want bool
	}{{wide, false, true}, {wide, true, false}, {high, true, true}, {high, false, true}, {screen, false, false}} {
		size := image.Pt(640, 480)
		if tc.upright {
			size = image.Pt(480, 640)
		}
		if p := tc.in.place(size); (p.area.Size() != p.scaled) != tc.want {
			t.Errorf("%+v, upright %v: %+v", tc.in, tc.upright, p)
		}
	}
}

// Scaling takes longer than decoding, so video that is hardly larger than its tile is only cropped.
func TestCommonSizesAreNotScaled(t *testing.T) {
	for _, tc := range []struct {
		in         tile
		size, want image.Point
	}{
		{tile{w: 1000, h: 704}, image.Pt(1280, 720), image.Pt(1280, 720)},
		{tile{w: 628, h: 348}, image.Pt(640, 360), image.Pt(640, 360)},
		{tile{w: 1000, h: 704}, image.Pt(320, 180), image.Pt(1280, 720)}, // as a keyframe of VP9 describes 720p
		{tile{w: 256, h: 144}, image.Pt(320, 180), image.Pt(256, 144)},
		{tile{w: 1264, h: 704, noCrop: true}, image.Pt(1280, 720), image.Pt(1252, 704)},
	} {
		if got := tc.in.place(tc.size).scaled; got != tc.want {
			t.Errorf("%+v: scaled to %v", tc, got)
		}
	}
}
