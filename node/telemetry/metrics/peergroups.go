package metrics

import (
	"slices"
	"strings"
	"sync"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"maille/mesh/view"
)

// maxUngroupedNodes is the largest cluster whose nodes export series for each peer. A link has about 25 series at each
// end, so such a cluster has 25,000.
const maxUngroupedNodes = 32

// peerGroups is a Gatherer that merges the series of a region's peers in a large cluster, under the label
// peer="REGION/*". The cluster's series then grow with its nodes times its regions.
type peerGroups struct {
	source  prometheus.Gatherer
	members func() view.Snapshot

	mu sync.Mutex // guards the fields below, and orders concurrent scrapes
	// active stays true, so that a failure does not rename the series of a cluster that is just above the limit.
	active bool
	// A link's counters restart with its session, so a sum of them could fall. totals therefore adds up their increases
	// since the values in previous. Both are keyed by seriesKey.
	previous, totals map[string]float64
}

// Gather implements prometheus.Gatherer.
func (g *peerGroups) Gather() ([]*dto.MetricFamily, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	families, err := g.source.Gather()
	members := g.members()
	if !g.active && len(members.Nodes) > maxUngroupedNodes {
		g.active, g.totals = true, make(map[string]float64)
	}
	if g.active {
		current := make(map[string]float64, len(g.previous))
		for _, f := range families {
			f.Metric = g.merge(f, members, current)
		}
		g.previous = current
	}
	return families, err
}

// merge returns a family's series after grouping, and stores the values of its peers' counters in current.
func (g *peerGroups) merge(f *dto.MetricFamily, members view.Snapshot, current map[string]float64) (out []*dto.Metric) {
	name, groups := f.GetName(), make(map[string]*dto.Metric)
	for _, m := range f.Metric {
		i := slices.IndexFunc(m.Label, func(l *dto.LabelPair) bool { return l.GetName() == "peer" })
		if i < 0 {
			out = append(out, m)
			continue
		}
		increase := m.GetCounter().GetValue()
		if key := seriesKey(name, m); m.Counter != nil {
			current[key] = increase
			if increase >= g.previous[key] {
				increase -= g.previous[key]
			}
		}
		peer, known := members.Node(m.Label[i].GetValue())
		if down := name == namespace+"_link_up" && m.GetGauge().GetValue() == 0; down || !known {
			out = append(out, m) // an alert names the peer
			continue
		}
		m.Label = slices.Clone(m.Label) // the collector may own the original
		m.Label[i] = &dto.LabelPair{Name: m.Label[i].Name, Value: new(peer.Region + "/*")}
		key := seriesKey(name, m)
		group, seen := groups[key]
		if !seen {
			group, groups[key], out = m, m, append(out, m)
		}
		switch {
		case m.Counter != nil:
			g.totals[key] += increase
			group.Counter = &dto.Counter{Value: new(g.totals[key])}
		case seen:
			group.Gauge = &dto.Gauge{Value: new(mergeGauges(name, group.GetGauge().GetValue(), m.GetGauge().GetValue()))}
		}
	}
	return out
}

// mergeGauges returns the higher of two durations, ratios or flags, and the sum of two amounts.
func mergeGauges(name string, a, b float64) float64 {
	if strings.HasSuffix(name, "_seconds") || strings.HasSuffix(name, "_ratio") || strings.HasSuffix(name, "_up") {
		return max(a, b)
	}
	return a + b
}

func seriesKey(name string, m *dto.Metric) string {
	parts := []string{name}
	for _, l := range m.Label {
		parts = append(parts, l.GetValue())
	}
	return strings.Join(parts, "\x00")
}
