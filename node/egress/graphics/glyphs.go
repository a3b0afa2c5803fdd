package graphics

import (
	"bytes"
	"image"
	"image/color"
	"image/png"

	"github.com/go-text/typesetting/font"
	"github.com/go-text/typesetting/font/opentype"
	"github.com/go-text/typesetting/shaping"
	"golang.org/x/image/draw"
	"golang.org/x/image/math/fixed"
	"golang.org/x/image/vector"
)

// capHeight is the height of a capital letter, as a fraction of the font size.
const capHeight = 0.7

// draw draws the line from the left edge of box, with its capitals centred vertically. Nothing is drawn outside box.
func (l line) draw(dst *image.RGBA, box image.Rectangle, c color.RGBA) {
	if box = box.Intersect(dst.Rect); len(l) == 0 || box.Empty() {
		return
	}
	dst = dst.SubImage(box).(*image.RGBA)
	outlines := vector.NewRasterizer(box.Dx(), box.Dy())
	pen := fixed.P(0, (box.Dy()+int(capHeight*pixels(l[0].Size))+1)/2)
	for _, run := range l {
		scale := pixels(run.Size) / float32(run.Face.Upem())
		for _, g := range run.Glyphs {
			origin := pen.Add(fixed.Point26_6{X: g.XOffset, Y: -g.YOffset})
			if bitmap, ok := run.Face.GlyphDataBitmap(g.GlyphID); ok && bitmap.Format == font.PNG {
				drawBitmap(dst, bitmap, g, origin)
			} else if outline, ok := run.Face.GlyphDataOutline(g.GlyphID); ok {
				addOutline(outlines, outline, scale, origin)
			}
			pen.X += g.Advance
		}
	}
	outlines.Draw(dst, box, image.NewUniform(c), image.Point{})
}

func pixels(v fixed.Int26_6) float32 { return float32(v) / float32(fixed.I(1)) }

// drawBitmap draws a colour emoji. origin is relative to the corner of dst.
func drawBitmap(dst *image.RGBA, bitmap font.GlyphBitmap, g shaping.Glyph, origin fixed.Point26_6) {
	src, err := png.Decode(bytes.NewReader(bitmap.Data))
	if err != nil {
		return // a damaged font leaves a gap
	}
	corner := dst.Rect.Min.Add(image.Pt((origin.X + g.XBearing).Round(), (origin.Y - g.YBearing).Round()))
	draw.BiLinear.Scale(dst, image.Rectangle{corner, corner.Add(image.Pt(g.Width.Round(), -g.Height.Round()))}, src, src.Bounds(), draw.Over, nil)
}

// addOutline adds a glyph's contours to a path. scale converts font units, whose Y axis points up, to pixels.
func addOutline(path *vector.Rasterizer, outline font.GlyphOutline, scale float32, origin fixed.Point26_6) {
	for _, s := range outline.Segments {
		var x, y [len(s.Args)]float32
		for i, p := range s.Args {
			x[i], y[i] = pixels(origin.X)+p.X*scale, pixels(origin.Y)-p.Y*scale
		}
		switch s.Op {
		case opentype.SegmentOpMoveTo:
			path.ClosePath()
			path.MoveTo(x[0], y[0])
		case opentype.SegmentOpLineTo:
			path.LineTo(x[0], y[0])
		case opentype.SegmentOpQuadTo:
			path.QuadTo(x[0], y[0], x[1], y[1])
		case opentype.SegmentOpCubeTo:
			path.CubeTo(x[0], y[0], x[1], y[1], x[2], y[2])
		}
	}
	path.ClosePath()
}
