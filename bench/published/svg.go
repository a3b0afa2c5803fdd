package main

import (
	"cmp"
	"fmt"
	"html"
	"strings"
)

// The layout, in pixels.
const (
	width        = 760
	margin       = 16
	headerHeight = 72 // title and legend
	legendStep   = 170
	axisX        = 240
	longestBar   = 460
	barHeight    = 14
	barStep      = 17
	groupGap     = 12
	baseline     = 12 // of a label, below the top of its bar
)

// style colours up to three series from the Okabe-Ito palette for colour-blind readers. The background is opaque, because
// a page's theme can differ from the colour scheme that its images see.
const style = `<style>
text { font-family: sans-serif; font-size: 13px; fill: #1f2328 }
.title { font-size: 16px; font-weight: bold }
.background { fill: #fff }
.series0 { fill: #0072b2 } .series1 { fill: #e69f00 } .series2 { fill: #009e73 }
@media (prefers-color-scheme: dark) { text { fill: #e6edf3 } .background { fill: #161b22 } .series0 { fill: #56b4e9 } }
</style>`

// svg draws horizontal bars on a linear scale that starts at zero.
func (c chart) svg() string {
	var out strings.Builder
	line := func(format string, args ...any) { fmt.Fprintf(&out, format+"\n", args...) }
	labelledBar := func(series, x, y, length int, label string) {
		line(`<rect class="series%d" x="%d" y="%d" width="%d" height="%d"/>`, series, x, y, length, barHeight)
		line(`<text x="%d" y="%d">%s</text>`, x+length+margin/2, y+baseline, html.EscapeString(label))
	}
	groupStep := len(c.series)*barStep + groupGap
	height := headerHeight + len(c.groups)*groupStep

	line(`<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" viewBox="0 0 %[1]d %[2]d">`, width, height)
	line(`<!-- Generated from bench/RESULTS.md by go run ./bench/published. Do not edit. -->`)
	line("%s", style)
	line(`<rect class="background" width="%d" height="%d" rx="6"/>`, width, height)
	line(`<text class="title" x="%d" y="%d">%s</text>`, margin, margin+baseline, html.EscapeString(c.title))
	for i, name := range c.series {
		labelledBar(i, axisX+i*legendStep, headerHeight-barStep-groupGap, barHeight, name)
	}
	scale := c.scale()
	for i, g := range c.groups {
		top := headerHeight + i*groupStep
		middle := top + (len(g.bars)-1)*barStep/2
		line(`<text x="%d" y="%d" text-anchor="end">%s</text>`, axisX-margin/2, middle+baseline, html.EscapeString(g.label))
		for j, b := range g.bars {
			labelledBar(j, axisX, top+j*barStep, max(1, int(b.value*scale)), b.label) // a zero still shows its colour
		}
	}
	line(`</svg>`)
	return out.String()
}

// scale returns the pixels per unit.
func (c chart) scale() float64 {
	var largest float64
	for _, g := range c.groups {
		for _, b := range g.bars {
			largest = max(largest, b.value)
		}
	}
	return longestBar / cmp.Or(largest, 1)
}
