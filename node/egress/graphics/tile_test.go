package graphics

import (
	"bytes"
	"image"
	"strings"
	"testing"
)

// Whatever the name and the size, the overlays stay inside the tile, on even coordinates and apart from each other.
func FuzzOverlaysFitTheTile(f *testing.F) {
	for _, name := range []string{
		"", "Ada", strings.Repeat("W", 1000), strings.Repeat("﷽", 100), "Z" + strings.Repeat("\u0301\u0316", 1000), "\u200b\u200d", "\u0301",
		strings.Repeat("क्", 100), strings.Repeat("א(1a", 60), strings.Repeat("🏴\U000e0067", 40), "\xff\u202e\U0010ffff",
	} {
		for _, size := range [][2]uint8{{0, 0}, {7, 3}, {27, 12}, {123, 66}, {30, 200}} {
			f.Add(name, size[0], size[1])
		}
	}
	p := NewPainter(nil)
	f.Fuzz(func(t *testing.T, name string, w, h uint8) {
		tile := Tile{Width: 2 + 2*int(w), Height: 2 + 2*int(h), Name: name, Muted: w%2 == 1, Speaking: true}
		bounds := image.Rect(0, 0, tile.Width, tile.Height)
		if got := p.Placeholder(tile); got.Rect != bounds || !got.Opaque() {
			t.Errorf("the placeholder is %v; opaque: %v", got.Rect, got.Opaque())
		}
		overlays := p.Overlays(tile)
		for i, a := range overlays {
			if r := a.Rect; r.Empty() || !r.In(bounds) || (r.Min.X|r.Min.Y|r.Max.X|r.Max.Y)&1 != 0 {
				t.Errorf("overlay %v in %v", r, bounds)
			}
			for _, b := range overlays[:i] {
				if a.Rect.Overlaps(b.Rect) {
					t.Errorf("%v overlaps %v", a.Rect, b.Rect)
				}
			}
		}
	})
}

func TestEveryStateIsVisible(t *testing.T) {
	p, plain := withoutSystemFonts(nil), Tile{Width: 246, Height: 134, Identity: "ann", Name: "Ann"}
	overlays := func(tile Tile) (pixels []byte) {
		for _, o := range p.Overlays(tile) {
			pixels = append(pixels, o.Pix...)
		}
		return pixels
	}
	for what, tc := range map[string]struct {
		change  func(*Tile)
		onVideo bool
	}{
		"name":     {func(t *Tile) { t.Name = "Amy" }, true},
		"muted":    {func(t *Tile) { t.Muted = true }, true},
		"speaking": {func(t *Tile) { t.Speaking = true }, true},
		"identity": {func(t *Tile) { t.Identity = "bob" }, false},
		"light":    {func(t *Tile) { t.Light = true }, false},
		"more":     {func(t *Tile) { t.More = 3 }, false},
	} {
		changed := plain
		tc.change(&changed)
		if bytes.Equal(p.Placeholder(plain).Pix, p.Placeholder(changed).Pix) {
			t.Errorf("%s does not change the placeholder", what)
		}
		if got := !bytes.Equal(overlays(plain), overlays(changed)); got != tc.onVideo {
			t.Errorf("%s changes the overlays: %v", what, got)
		}
	}
	if got := p.Overlays(Tile{Width: 1280, Height: 720}); got != nil {
		t.Errorf("a tile without a name has %d overlays", len(got))
	}
}
