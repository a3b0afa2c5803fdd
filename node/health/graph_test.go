package health

import (
	"slices"
	"strings"
	"testing"
	"time"

	"maille/mesh/view"
)

// parse reads reports such as "a:b,c@x", in which a has a link to b, and one to c through region x.
func parse(reports string) graph {
	g := make(graph)
	for report := range strings.FieldsSeq(reports) {
		node, peers, _ := strings.Cut(report, ":")
		g[node] = make(map[string]string)
		for peer := range strings.FieldsFuncSeq(peers, func(r rune) bool { return r == ',' }) {
			name, transit, _ := strings.Cut(peer, "@")
			g[node][name] = transit
		}
	}
	return g
}

func TestSides(t *testing.T) {
	for _, c := range []struct{ name, reports, draining, serving, regions, cutOff, apart string }{
		{name: "a detour joins all", reports: "a:b@c,c b:a@c,c", serving: "a b"},
		{name: "one node has no UDP", reports: "a: b:c c:b", serving: "a b", cutOff: "a", apart: "a"},
		{name: "as the others see it", reports: "a: b:c", serving: "a b", cutOff: "a", apart: "a"},
		{name: "its own meeting stays", reports: "a: b:c c:b", serving: "a", cutOff: "a", apart: "b c"},
		{name: "a new meeting avoids it", reports: "a: b:c c:b", cutOff: "a", apart: "a"},
		{name: "no node has UDP", reports: "a: b: c:", serving: "b c", apart: "a c"},
		{
			name: "the others are draining", reports: "a: b:c c:b", draining: "b c", serving: "a b", cutOff: "b c",
			apart: "b c",
		},
		{name: "a dead node is on no side", reports: "a:b b:a", serving: "a c"},
		{name: "transit outside the regions", reports: "a:b@c,c b:a@c,c", serving: "a b", regions: "a b", apart: "b"},
		{name: "transit inside the regions", reports: "a:b@c,c b:a@c,c", serving: "a b", regions: "a b c"},
	} {
		var nodes []view.Node
		for _, name := range []string{"a", "b", "c"} {
			nodes = append(nodes, view.Node{Name: name, Region: name})
			if strings.Contains(c.draining, name) {
				nodes[len(nodes)-1].State = view.Draining
			}
		}
		g := parse(c.reports)
		cutOff, apart := g.cutOff(nodes), g.apart(nodes, strings.Fields(c.serving), strings.Fields(c.regions))
		if !slices.Equal(cutOff, strings.Fields(c.cutOff)) || !slices.Equal(apart, strings.Fields(c.apart)) {
			t.Errorf("%s: cut off %v, apart %v", c.name, cutOff, apart)
		}
	}
}

func TestClockCorrection(t *testing.T) {
	const m = time.Minute
	for _, c := range []struct {
		name  string
		peers []time.Duration
		want  time.Duration
	}{
		{"this one is slow", []time.Duration{2 * m, 2 * m}, 2 * m},
		{"this one is fast", []time.Duration{-2 * m, -2 * m}, -2 * m},
		{"another is wrong", []time.Duration{0, -2 * m}, 0},
		{"the slower of two", []time.Duration{2 * m}, 2 * m},
		{"the faster of two", []time.Duration{-2 * m}, 0},
		{"measurement error", []time.Duration{m / 600, m / 600}, 0},
		{"implausible", []time.Duration{60 * m, 60 * m}, 0},
	} {
		if got := correction(clockOffset(c.peers)); got != c.want {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}
