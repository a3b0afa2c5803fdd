package brand

import (
	"fmt"
	"math"
)

// color is in sRGB.
type color [3]uint8

const (
	colorFormat = "#%02x%02x%02x"
	// minContrast is for text (WCAG 2.2, 1.4.3).
	minContrast = 4.5
)

var (
	black, white = color{}, color{0xff, 0xff, 0xff}
	// These are the backgrounds in style.css that differ least from the accent colour.
	lightGround, darkGround = color{0xdf, 0xe5, 0xec}, color{0x2b, 0x36, 0x46}
)

func (c color) String() string { return fmt.Sprintf(colorFormat, c[0], c[1], c[2]) }

// readableOn mixes as little of another colour into c as text on ground needs.
func (c color) readableOn(ground, towards color) color {
	mixed := c
	for percent := 1; percent <= 100 && contrast(mixed, ground) < minContrast; percent++ {
		for i := range c {
			mixed[i] = uint8((int(c[i])*(100-percent) + int(towards[i])*percent) / 100)
		}
	}
	return mixed
}

// contrast and luminance follow WCAG's definitions.
func contrast(a, b color) float64 {
	ratio := (a.luminance() + 0.05) / (b.luminance() + 0.05)
	return max(ratio, 1/ratio)
}

func (c color) luminance() (sum float64) {
	for i, weight := range []float64{0.2126, 0.7152, 0.0722} {
		if v := float64(c[i]) / 0xff; v <= 0.04045 {
			sum += weight * v / 12.92
		} else {
			sum += weight * math.Pow((v+0.055)/1.055, 2.4)
		}
	}
	return sum
}
