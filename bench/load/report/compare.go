package report

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"maille/bench/load/result"
)

// Ratio compares one metric between two servers.
type Ratio struct {
	Name string `json:"name"`
	// A and B are the medians for each server, in milliseconds if Name ends in _ms.
	A float64 `json:"a"`
	B float64 `json:"b"`
	// Ratio is the median of B/A over all pairs of runs. Low and High are its minimum and maximum. The ratio
	// of a pair is +Inf if only B lost packets.
	Ratio float64 `json:"ratio"`
	Low   float64 `json:"low"`
	High  float64 `json:"high"`
}

// compared lists the metrics that Compare compares.
var compared = []struct {
	name string
	of   func(*Summary) float64
}{
	{"join_p50_ms", func(s *Summary) float64 { return s.JoinMS.P50 }},
	{"picture_p50_ms", func(s *Summary) float64 { return s.PictureMS.P50 }},
	{"e2e_p50_ms", func(s *Summary) float64 { return s.E2EMS.P50 }},
	{"e2e_p99_ms", func(s *Summary) float64 { return s.E2EMS.P99 }},
	{"added_p50_ms", func(s *Summary) float64 { return s.AddedMS.P50 }},
	{"added_p99_ms", func(s *Summary) float64 { return s.AddedMS.P99 }},
	{"sound_gap_p95_ms", func(s *Summary) float64 { return s.GapMS.Sound.P95 }},
	{"picture_gap_p95_ms", func(s *Summary) float64 { return s.GapMS.Picture.P95 }},
	{"turn_latency_p95_ms", func(s *Summary) float64 { return s.TurnLatencyMS.P95 }},
	{"first_word", func(s *Summary) float64 { return cmp.Or(s.Delivery, new(Delivery)).Total.FirstWord.Share() }},
	{"sound_loss", func(s *Summary) float64 { return s.Loss.Sound }},
	{"video_loss", func(s *Summary) float64 { return s.Loss.Video }},
	{"packets", func(s *Summary) float64 { return float64(s.Sound.Received + s.Video.Received) }},
	{"packets_per_cpu_second", func(s *Summary) float64 {
		cpu := 0.
		for _, v := range s.Servers {
			cpu += v.CPUSeconds
		}
		if cpu == 0 {
			return 0
		}
		return float64(s.Sound.Received+s.Video.Received) / cpu
	}},
	{"memory_bytes", func(s *Summary) (sum float64) {
		for _, v := range s.Servers {
			sum += float64(v.Memory)
		}
		return sum
	}},
}

// Compare compares runs of two servers under the same load. Runs with the same index are paired, which reduces the
// effect of machine performance drifting over time. With a single pair, Low and High are equal. Metrics that were not
// measured on both sides are omitted, and so is a loss that is zero in every run.
func Compare(a, b []*result.Result) ([]Ratio, error) {
	if len(a) == 0 || len(a) != len(b) {
		return nil, fmt.Errorf("compare: cannot pair %d runs with %d; both sides need the same number of runs, at least one", len(a), len(b))
	}
	var left, right []*Summary
	for i := range a {
		if a[i].People.Planned != b[i].People.Planned {
			return nil, errors.New("compare: the runs have different numbers of participants; run both with the same scenario")
		}
		left, right = append(left, Summarize(a[i], nil)), append(right, Summarize(b[i], nil))
	}
	var out []Ratio
	for _, c := range compared {
		var as, bs, ratios []float64
		for i := range left {
			x, y := c.of(left[i]), c.of(right[i])
			as, bs = append(as, x), append(bs, y)
			switch isLoss := strings.HasSuffix(c.name, "_loss"); { // for other metrics, 0 means not measured
			case isLoss && x == y:
				ratios = append(ratios, 1)
			case isLoss, x > 0 && y > 0:
				ratios = append(ratios, y/x)
			}
		}
		if len(ratios) > 0 && max(slices.Max(as), slices.Max(bs)) > 0 {
			out = append(out, Ratio{c.name, median(as), median(bs), median(ratios), slices.Min(ratios), slices.Max(ratios)})
		}
	}
	return out, nil
}

// median returns the median of values. For an even count it returns the mean of the two middle values.
func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[(len(sorted)-1)/2] + sorted[len(sorted)/2]) / 2
}
