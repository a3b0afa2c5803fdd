package report

import (
	"fmt"
	"math"
	"slices"

	"github.com/dustin/go-humanize"

	"maille/bench/load/result"
)

// meshMap is a diagram of the regions and the traffic between them.
type meshMap struct {
	Width, Height int
	Nodes         []mapNode
	Edges         []mapEdge
}

type mapNode struct {
	X, Y       float64
	NameY      float64 // label position, on the side away from the links
	Name, Text string
}

type mapEdge struct {
	Curve          string // SVG path data
	Thick          float64
	X, Y           float64 // label position
	Bytes, Details string
}

const (
	mapWidth, mapHeight = 900, 420
	mapMargin           = 70.
	maxLineWidth        = 12. // maximum line width, in pixels
)

// drawMesh places the regions on an ellipse, sorted by name. Links are curved so that the two directions do not
// overlap, and their width is proportional to their traffic. If the result has no link statistics, only the latencies
// are shown.
func drawMesh(r *result.Result) *meshMap {
	links := r.Links
	if len(links) == 0 {
		for _, p := range r.Paths {
			if p.From != p.To {
				links = append(links, result.Link{From: p.From, To: p.To})
			}
		}
	}
	var names []string
	add := func(name string) {
		if name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	for _, p := range r.Paths {
		add(p.From)
		add(p.To)
	}
	maxBytes := int64(1)
	for _, l := range links {
		add(l.From)
		add(l.To)
		maxBytes = max(maxBytes, l.Bytes)
	}
	slices.Sort(names)
	m := &meshMap{Width: mapWidth, Height: mapHeight}
	at := make(map[string][2]float64)
	first := -math.Pi / 2
	if len(names) == 2 {
		first = math.Pi // side by side, because the link labels are wide
	}
	for i, name := range names {
		angle := first + 2*math.Pi*float64(i)/float64(len(names))
		x := mapWidth/2 + (mapWidth/2-2*mapMargin)*math.Cos(angle)
		y := mapHeight/2 + (mapHeight/2-mapMargin)*math.Sin(angle)
		at[name] = [2]float64{x, y}
		nameY := y - 40
		if y > mapHeight/2 {
			nameY = y + 34
		}
		m.Nodes = append(m.Nodes, mapNode{x, y, nameY, name, humanize.Comma(int64(r.People.Regions[name])) + " participants"})
	}
	for _, l := range links {
		if l.From == l.To {
			continue
		}
		from, to := at[l.From], at[l.To]
		dx, dy := to[0]-from[0], to[1]-from[1]
		const bend = .2
		cx, cy := (from[0]+to[0])/2+bend*dy, (from[1]+to[1])/2-bend*dx
		m.Edges = append(m.Edges, mapEdge{
			Curve: fmt.Sprintf("M%.1f %.1f Q%.1f %.1f %.1f %.1f", from[0], from[1], cx, cy, to[0], to[1]),
			Thick: 1 + (maxLineWidth-1)*float64(l.Bytes)/float64(maxBytes),
			X:     (from[0]+to[0])/4 + cx/2, Y: (from[1]+to[1])/4 + cy/2,
			Bytes: bytesOf(l), Details: detailsOf(r, l),
		})
	}
	return m
}

func bytesOf(l result.Link) string {
	if l.Bytes == 0 {
		return ""
	}
	return humanize.Bytes(uint64(l.Bytes))
}

func detailsOf(r *result.Result, l result.Link) (text string) {
	for i := range r.Paths {
		if p := &r.Paths[i]; p.From == l.From && p.To == l.To {
			text = fmt.Sprintf("%.1f ms", ms(p.Delay.At(50)))
		}
	}
	if l.Packets > 0 {
		text += fmt.Sprintf(", %.2f%% lost", 100*float64(l.Lost)/float64(l.Packets+l.Lost))
	}
	return text
}
