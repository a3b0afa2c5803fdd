package report

import (
	"embed"
	"fmt"
	"html/template"
	"io"
	"math"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"maille/bench/load/result"
)

//go:embed page.html page.js capacity.html capacity.js uplot
var files embed.FS

// pageData is the input of the page.html template. The template escapes everything except the scripts and the style
// sheet, which are embedded in this package.
type pageData struct {
	*Summary
	Overview overview
	Mesh     *meshMap
	Shares   []result.Share
	Rows     []row
	Plots    plots
	assets
}

// assets holds the plotting library and the script of a page.
type assets struct {
	Style         template.CSS
	Library, Code template.JS
}

func assetsWith(script string) assets {
	licence := "/*\n" + strings.ReplaceAll(embedded("uplot/LICENSE"), "*/", "* /") + "*/\n"
	return assets{
		Style:   template.CSS(embedded("uplot/uPlot.min.css")),
		Library: template.JS(licence + embedded("uplot/uPlot.iife.min.js")),
		Code:    template.JS(embedded(script)),
	}
}

func embedded(name string) string {
	b, _ := files.ReadFile(name) // embedded, so it cannot fail
	return string(b)
}

// row is one distribution in the page's results table.
type row struct {
	Name, Help string
	Times
}

// plots are the series that page.js draws.
type plots struct {
	Seconds  []int64     `json:"seconds"` // since the start
	P50      []float64   `json:"p50"`
	P95      []float64   `json:"p95"`
	P99      []float64   `json:"p99"`
	Packets  []int64     `json:"packets"`
	Lost     []int64     `json:"lost"`
	People   []int       `json:"people"`
	Still    []int       `json:"still"`
	Marks    []plotMark  `json:"marks"`
	Ramp     float64     `json:"ramp"`
	Percents []float64   `json:"percents"` // as a number of nines: 1 is 90%, 2 is 99%
	Curves   []plotCurve `json:"curves"`
}

type plotMark struct {
	At   float64 `json:"at"`
	Text string  `json:"text"`
}

// plotCurve holds a distribution's value at each percentile in plots.Percents.
type plotCurve struct {
	Name   string    `json:"name"`
	Values []float64 `json:"values"`
}

var functions = template.FuncMap{
	"comma":   func(n int64) string { return humanize.Comma(n) },
	"bytes":   func(n int64) string { return humanize.Bytes(uint64(max(n, 0))) },
	"percent": func(f float64) string { return fmt.Sprintf("%.2f%%", 100*f) },
	"ms":      formatMS,
	"seconds": func(ms float64) string { return fmt.Sprintf("%.0f s", ms/1000) },
	"time":    func(t time.Time) string { return t.UTC().Format("2 January 2006, 15:04 UTC") },
}

// formatMS formats a duration in milliseconds to about three significant digits.
func formatMS(v float64) string {
	switch {
	case v >= 10_000:
		return fmt.Sprintf("%.1f s", v/1000)
	case v >= 1000:
		return fmt.Sprintf("%.2f s", v/1000)
	case v >= 100:
		return fmt.Sprintf("%.0f ms", v)
	case v >= 10:
		return fmt.Sprintf("%.1f ms", v)
	}
	return fmt.Sprintf("%.2f ms", v)
}

func page(w io.Writer, r *result.Result, s *Summary) error {
	t, err := template.New("page").Funcs(functions).Parse(embedded("page.html"))
	if err != nil {
		return err
	}
	lines := r.Lines.Total()
	return t.Execute(w, pageData{
		Summary: s, Overview: overviewOf(r, s), Mesh: drawMesh(r), Shares: r.Shares(), Plots: plotsOf(r),
		Rows: []row{
			{"Join time", "from the first attempt until media can flow", s.JoinMS},
			{"First frame", "from the first attempt until the first complete keyframe", s.PictureMS},
			{"Latency", "one-way, per packet, from sender to receiver", s.E2EMS},
			{"Added latency within a region", "added by one node", s.AddedWithinMS},
			{"Added latency between regions", "added by two nodes and their link, excluding the latency of the idle network", s.AddedBetweenMS},
			{"Lip sync", "between the latencies of a speaker's audio and video", times(&lines.SyncOffset)},
			{"Turn latency", "from when a turn's speech is due until its first packet arrives", s.TurnLatencyMS},
			{"Chat latency", "per message", times(&lines.ChatLatency)},
			{"Jitter", "per stream, sampled once a second", s.JitterMS},
			{"Audio gap", "each participant's longest audio dropout", s.GapMS.Sound},
			{"Video gap", "each participant's longest video freeze", s.GapMS.Picture},
		},
		assets: assetsWith("page.js"),
	})
}

// nines is the highest percentile of the distribution plot, as a number of nines: 99.99%.
const nines = 4

func plotsOf(r *result.Result) (p plots) {
	for i := range r.Seconds {
		s := &r.Seconds[i]
		p.Seconds = append(p.Seconds, s.Unix-r.Begun.Unix())
		p.P50, p.P95, p.P99 = append(p.P50, ms(s.Delay.At(50))), append(p.P95, ms(s.Delay.At(95))), append(p.P99, ms(s.Delay.At(99)))
		p.Packets, p.Lost = append(p.Packets, s.Received), append(p.Lost, s.Lost)
		p.People, p.Still = append(p.People, s.People), append(p.Still, s.Frozen)
	}
	for _, m := range r.Marks {
		p.Marks = append(p.Marks, plotMark{m.At.Sub(r.Begun).Seconds(), m.Text})
	}
	p.Ramp = r.Ramp.Seconds()
	for n := 0.; n <= nines; n += .05 {
		p.Percents = append(p.Percents, math.Round(100*n)/100)
	}
	curve := func(name string, h *result.Hist) {
		if h.Count() == 0 {
			return
		}
		c := plotCurve{Name: name}
		for _, n := range p.Percents {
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
