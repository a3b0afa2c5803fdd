package graphics

import (
	"image"
	"image/color"
	"image/draw"
	"strconv"

	"github.com/go-text/typesetting/font"
)

// Tile describes what to draw. Equal tiles give equal images, so a Tile can be a cache key.
type Tile struct {
	Width, Height int // in pixels; even
	// Identity selects the colour behind the initials. It is never drawn.
	Identity string
	Name     string
	// Muted adds a muted-microphone icon to the label, and Speaking a border to the tile.
	Muted, Speaking bool
	Light           bool
	// More, if positive, makes the tile a counter of the participants who are not shown.
	More int
}

// Painter draws tiles. It is not safe for concurrent use.
type Painter struct{ text typesetter }

// NewPainter returns a Painter. It calls missingFont, which may be nil, once for each script that no installed font
// covers.
func NewPainter(missingFont func(error)) *Painter {
	return &Painter{typesetter{
		installed: systemFonts, missingFont: missingFont,
		reported: make(map[string]bool), faces: make(map[*typeface]*font.Face),
	}}
}

// Placeholder returns the complete, opaque image of a tile without video.
func (p *Painter) Placeholder(t Tile) *image.RGBA {
	colors, name := themeOf(t.Light), graphemes(t.Name)
	out := filled(image.Rect(0, 0, t.Width, t.Height), colors.tile)
	switch {
	case t.More > 0:
		p.drawAvatar(out, graphemes("+"+strconv.Itoa(t.More)), colors.counter)
	case t.Identity != "" || t.Name != "":
		p.drawAvatar(out, initials(name), avatarColor(t.Identity))
	}
	for _, overlay := range append(p.label(t, name, colors.label), border(t)...) {
		draw.Draw(out, overlay.Rect, overlay, overlay.Rect.Min, draw.Over)
	}
	return out
}

// Overlays returns the images to draw over a tile's video. The bounds of each are its position in the tile. They do not
// overlap, and all coordinates are even, as 4:2:0 video requires.
func (p *Painter) Overlays(t Tile) []*image.RGBA {
	return append(p.label(t, graphemes(t.Name), videoLabel), border(t)...)
}

// fontSize returns the size of the label's text in pixels: 13 in a grid of 25 at 720p, and 31 in a full frame.
func (t Tile) fontSize() int { return 9 + min(t.Width, t.Height)/32 }

// borderWidth returns the width of the speaker's border in pixels.
func (t Tile) borderWidth() int { return even(2 + t.fontSize()/8) }

// label returns the name and the muted icon in the lower left corner, or nothing if there is no room or nothing to say.
func (p *Painter) label(t Tile, name [][]rune, colors labelColors) []*image.RGBA {
	size := t.fontSize()
	// The height leaves room for the marks above and below Thai, Indic and Vietnamese letters.
	height, padding := even(size*7/4), size/2
	margin := max(even(size/2), t.borderWidth())
	icon, spacing := 0, 0
	if t.Muted {
		icon, spacing = size*9/8, size/4
	}
	room := even(t.Width-2*margin) - 2*padding - icon
	if room < 0 || t.Height < height+2*margin {
		return nil
	}
	text := p.text.fit(name, size, room-spacing)
	if text.width() <= 0 {
		if !t.Muted {
			return nil
		}
		text, spacing = nil, 0
	}
	width, bottom := even(2*padding+icon+spacing+text.width()+1), even(t.Height-margin)
	out := image.NewRGBA(image.Rect(margin, bottom-height, margin+width, bottom))
	roundedBox(float64(width)/float64(height)).fill(out, out.Rect, colors.box)
	shape(mutedMicrophone).fill(out, image.Rect(0, 0, icon, icon).Add(out.Rect.Min).Add(image.Pt(padding, (height-icon)/2)), colors.muted)
	textBox := out.Rect
	textBox.Min.X += padding + icon + spacing
	text.draw(out, textBox, colors.text)
	return []*image.RGBA{out}
}

// border returns the four sides of the speaker's border.
func border(t Tile) []*image.RGBA {
	w, h, b, c := t.Width, t.Height, t.borderWidth(), themeOf(t.Light).speaker
	if !t.Speaking || min(w, h) <= 2*b {
		return nil
	}
	return []*image.RGBA{
		filled(image.Rect(0, 0, w, b), c), filled(image.Rect(0, h-b, w, h), c),
		filled(image.Rect(0, b, b, h-b), c), filled(image.Rect(w-b, b, w, h-b), c),
	}
}

// drawAvatar draws a disc in the centre of a tile, with the text on it, or a silhouette if that cannot be drawn.
func (p *Painter) drawAvatar(dst *image.RGBA, text [][]rune, c color.RGBA) {
	const discShare, textShare, maxTextWidthShare = 0.42, 0.42, 0.76 // of the tile's short side, then of the disc
	diameter := even(int(discShare * float64(min(dst.Rect.Dx(), dst.Rect.Dy()))))
	box := image.Rect(0, 0, diameter, diameter).Add(dst.Rect.Max.Sub(image.Pt(diameter, diameter)).Div(2))
	shape(disc).fill(dst, box, c)
	if len(text) == 0 || !p.text.canDraw(text) {
		shape(silhouette).fill(dst, box, white)
		return
	}
	size, maxWidth := int(textShare*float64(diameter)), int(maxTextWidthShare*float64(diameter))
	shaped := p.text.shape(text, size)
	if shaped.width() > maxWidth {
		shaped = p.text.shape(text, size*maxWidth/shaped.width())
	}
	box.Min.X += (diameter - shaped.width()) / 2
	shaped.draw(dst, box, white)
}

func filled(r image.Rectangle, c color.RGBA) *image.RGBA {
	out := image.NewRGBA(r)
	draw.Draw(out, r, image.NewUniform(c), image.Point{}, draw.Src)
	return out
}

func even(n int) int { return n &^ 1 }
