package report

import (
	"math"
	"time"

	"maille/bench/load/result"
)

// plots is the input of page/timeline.js and page/distribution.js. Times are in milliseconds since the start of the run.
type plots struct {
	Seconds []plotSecond `json:"seconds,omitempty"`
	Marks   []plotMark   `json:"marks,omitempty"`
	Nines   []float64    `json:"nines"` // percentiles as a number of nines: 1 is 90%, 2 is 99%
	Curves  []plotCurve  `json:"curves,omitempty"`
}

type plotSecond struct {
	End      int64 `json:"time_ms"`
	Duration int64 `json:"duration_ms"`
	// A second without packets has no latency, which interrupts the lines.
	P50          float64 `json:"p50,omitzero"`
	P95          float64 `json:"p95,omitzero"`
	P99          float64 `json:"p99,omitzero"`
	Received     int64   `json:"received"`
	Lost         int64   `json:"lost"`
	Participants int     `json:"participants"`
	Frozen       int     `json:"frozen"`
}

type plotMark struct {
	At    int64  `json:"at"`
	Text  string `json:"text"`
	Quiet bool   `json:"quiet,omitzero"` // it is not a fault
}

// plotCurve holds a distribution's value at each percentile in plots.Nines.
type plotCurve struct {
	Name   string    `json:"name"`
	Values []float64 `json:"values"`
}

// nines is the highest percentile of the distribution plot, as a number of nines: 99.99%.
const nines = 4

func plotsOf(r *result.Result) (p plots) {
	// The samples cover whole seconds of the clock, and a mark must fall into the one that shows its effect.
	since := func(t time.Time) int64 { return t.Sub(r.Begun.Truncate(time.Second)).Milliseconds() }
	for i := range r.Seconds {
		s := &r.Seconds[i]
		p.Seconds = append(p.Seconds, plotSecond{
			End: since(time.Unix(s.Unix+1, 0)), Duration: time.Second.Milliseconds(),
			P50: ms(s.Delay.At(50)), P95: ms(s.Delay.At(95)), P99: ms(s.Delay.At(99)),
			Received: s.Received, Lost: s.Lost, Participants: s.People, Frozen: s.Frozen,
		})
	}
	if r.Ramp > 0 {
		p.Marks = append(p.Marks, plotMark{At: since(r.Begun.Add(r.Ramp)), Text: "all joined", Quiet: true})
	}
	for _, m := range r.Marks {
		p.Marks = append(p.Marks, plotMark{At: since(m.At), Text: m.Text})
	}
	for n := 0.; n <= nines; n += .05 {
		p.Nines = append(p.Nines, math.Round(100*n)/100)
	}
	curve := func(name string, h *result.Hist) {
		if h.Count() == 0 {
			return
		}
		c := plotCurve{Name: name}
		for _, n := range p.Nines {
			c.Values = append(c.Values, ms(h.At(100*(1-math.Pow(10, -n)))))
		}
		p.Curves = append(p.Curves, c)
	}
	near, far := result.Hist{}, result.Hist{}
	for i := range r.Paths {
		if r.Paths[i].From == r.Paths[i].To {
			near.Merge(&r.Paths[i].Delay)
		} else {
			far.Merge(&r.Paths[i].Delay)
		}
	}
	curve("latency within regions", &near)
	curve("latency between regions", &far)
	curve("join time", &r.Join)
	curve("first frame", &r.Picture)
	curve("audio gaps", &r.SoundGaps)
	curve("video gaps", &r.PictureGaps)
	return p
}
