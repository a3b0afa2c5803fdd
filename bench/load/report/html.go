package report

import (
	"embed"
	"fmt"
	"html/template"
	"io"
	"time"

	"github.com/dustin/go-humanize"

	"maille/bench/load/result"
	"maille/node/web/assets"
)

//go:embed page.html capacity.html
var files embed.FS

// pageData is the input of the page.html template. The template escapes everything except the bundles.
type pageData struct {
	*Summary
	Overview overview
	Mesh     *meshMap
	Shares   []result.Share
	Rows     []row
	Plots    plots
	bundles
}

// bundles are the style sheet and the script that are built from the directory "page". Each report contains them, so
// that it opens without a server.
type bundles struct {
	Style  template.CSS
	Script template.JS
}

func pageBundles() bundles {
	return bundles{template.CSS(assets.Bundle("report.css")), template.JS(assets.Bundle("report.js"))}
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
		bundles: pageBundles(),
	})
}
