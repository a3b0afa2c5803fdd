package trends

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/mesh/view"
	adminpb "maille/proto/admin"
)

const (
	// retention covers a meeting that has just ended. Longer periods are for Prometheus.
	retention = time.Hour
	// sampleInterval gives a chart about one sample for two pixels.
	sampleInterval = 30 * time.Second
	// sampleLimit includes the interval that has not ended yet.
	sampleLimit = int64(retention/sampleInterval) + 1
)

// history is a ring of samples. Their intervals start at multiples of sampleInterval, so they are the same on all nodes.
type history struct {
	mu      sync.Mutex // guards samples
	samples [sampleLimit]*adminpb.TrendSample
}

// endOf returns the end of the interval that contains t, in Unix milliseconds.
func endOf(t time.Time) int64 { return t.Truncate(sampleInterval).Add(sampleInterval).UnixMilli() }

// update lets change edit the sample of the interval that contains now.
func (h *history) update(now time.Time, change func(*adminpb.TrendSample)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	end := endOf(now)
	slot := &h.samples[uint64(end/sampleInterval.Milliseconds())%uint64(sampleLimit)]
	if (*slot).GetTimeMs() != end {
		*slot = &adminpb.TrendSample{TimeMs: end}
	}
	change(*slot)
}

// report returns copies of the samples, in no order.
func (h *history) report(withLoad bool) (out []*adminpb.TrendSample) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, s := range h.samples {
		if s == nil || !withLoad && s.RefusedJoins+s.UnconnectedJoins == 0 {
			continue
		}
		if s = proto.CloneOf(s); !withLoad {
			s.Load = nil
		}
		out = append(out, s)
	}
	return out
}

// merge combines the reports of nodes into the samples of the retention period before now. Failed joins are added up,
// and an interval's load comes from the first report that has it.
func merge(now time.Time, reports ...[]*adminpb.TrendSample) []*adminpb.TrendSample {
	last, byEnd := endOf(now), make(map[int64]*adminpb.TrendSample)
	for _, s := range slices.Concat(reports...) {
		if s.TimeMs > last || s.TimeMs < last-retention.Milliseconds() || s.TimeMs%sampleInterval.Milliseconds() != 0 {
			continue
		}
		sum := byEnd[s.TimeMs]
		if sum == nil {
			end, start := min(s.TimeMs, now.UnixMilli()), s.TimeMs-sampleInterval.Milliseconds()
			sum = &adminpb.TrendSample{TimeMs: end, DurationMs: uint32(end - start)}
			byEnd[s.TimeMs] = sum
		}
		sum.Load = cmp.Or(sum.Load, s.Load)
		sum.RefusedJoins += s.RefusedJoins
		sum.UnconnectedJoins += s.UnconnectedJoins
	}
	var out []*adminpb.TrendSample
	for _, end := range slices.Sorted(maps.Keys(byEnd)) {
		out = append(out, byEnd[end])
	}
	return out
}

// loadOf sums up what running nodes advertise.
func loadOf(nodes []view.Node, rooms int) *adminpb.ClusterLoad {
	sum := &adminpb.ClusterLoad{Rooms: uint32(rooms)}
	for _, n := range nodes {
		sum.Participants += uint32(n.Load.Participants)
		sum.BitsIn += n.Load.BitsIn
		sum.BitsOut += n.Load.BitsOut
		sum.MeanCpu += n.Load.CPU / float64(len(nodes))
		sum.MaxCpu = max(sum.MaxCpu, n.Load.CPU)
	}
	return sum
}
