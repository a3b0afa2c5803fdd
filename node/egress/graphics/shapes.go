package graphics

import (
	"image"
	"image/color"
	"image/draw"
	"math"
)

// A shape returns the distance from a point to its edge, which is negative inside. Coordinates run from 0 to 1 over the
// height of the box that the shape is drawn in.
type shape func(x, y float64) float64

// fill draws the shape with anti-aliased edges.
func (s shape) fill(dst *image.RGBA, box image.Rectangle, c color.RGBA) {
	mask, size := image.NewAlpha(box), float64(box.Dy())
	for y := range box.Dy() {
		for x := range box.Dx() {
			coverage := 0.5 - size*s((float64(x)+0.5)/size, (float64(y)+0.5)/size)
			mask.Pix[y*mask.Stride+x] = uint8(math.MaxUint8 * min(max(coverage, 0), 1))
		}
	}
	draw.DrawMask(dst, box, image.NewUniform(c), image.Point{}, mask, box.Min, draw.Over)
}

// capsule is the distance to a line from (x0, y0) to (x1, y1) with round ends.
func capsule(x, y, x0, y0, x1, y1, radius float64) float64 {
	x, y, dx, dy := x-x0, y-y0, x1-x0, y1-y0
	along := min(max((x*dx+y*dy)/(dx*dx+dy*dy), 0), 1)
	return math.Hypot(x-along*dx, y-along*dy) - radius
}

func disc(x, y float64) float64 { return math.Hypot(x-0.5, y-0.5) - 0.5 }

// roundedBox returns a shape that fills a box with the given ratio of width to height.
func roundedBox(aspect float64) shape {
	const radius = 0.25
	return func(x, y float64) float64 {
		return math.Hypot(max(math.Abs(x-aspect/2)-aspect/2+radius, 0), max(math.Abs(y-0.5)-0.5+radius, 0)) - radius
	}
}

// silhouette is a head and shoulders, to be drawn on a disc.
func silhouette(x, y float64) float64 {
	head := math.Hypot(x-0.5, y-0.38) - 0.15
	shoulders := max(math.Hypot(x-0.5, y-0.84)-0.27, y-0.76)
	return min(head, shoulders)
}

// mutedMicrophone is a microphone with a stroke through it.
func mutedMicrophone(x, y float64) float64 {
	const halfStroke = 0.045
	body := capsule(x, y, 0.5, 0.2, 0.5, 0.46, 0.14)
	cradle := max(math.Abs(math.Hypot(x-0.5, y-0.46)-0.28)-halfStroke, 0.44-y)
	stand := capsule(x, y, 0.5, 0.76, 0.5, 0.92, halfStroke)
	stroke := capsule(x, y, 0.12, 0.12, 0.88, 0.88, halfStroke)
	clearance := capsule(x, y, 0.17, 0.07, 0.93, 0.83, 1.5*halfStroke)
	return min(max(min(body, cradle, stand), -clearance), stroke)
}
