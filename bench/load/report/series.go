package report

import (
	"encoding/csv"
	"io"
	"strconv"
	"strings"
	"time"

	"maille/bench/load/result"
)

// header names the columns of series.csv. "packets" is the number received in that second, "watched" is the number of
// displayed videos, and "still" is how many of those were frozen.
var header = []string{
	"time", "second", "people", "packets", "lost", "mbit_s", "still", "watched", "e2e_p50_ms", "e2e_p95_ms", "e2e_p99_ms", "generator_cpu_ms", "events",
}

func series(w io.Writer, r *result.Result) error {
	out := csv.NewWriter(w)
	_ = out.Write(header) // errors are reported by Error after Flush
	for i := range r.Seconds {
		s := &r.Seconds[i]
		var events []string
		for _, m := range r.Marks {
			if m.At.Unix() == s.Unix {
				events = append(events, m.Text)
			}
		}
		number := func(v float64) string { return strconv.FormatFloat(v, 'f', 3, 64) }
		_ = out.Write([]string{
			time.Unix(s.Unix, 0).UTC().Format(time.RFC3339), strconv.FormatInt(s.Unix-r.Begun.Unix(), 10), strconv.Itoa(s.People),
			strconv.FormatInt(s.Received, 10), strconv.FormatInt(s.Lost, 10), number(float64(s.Bytes) * 8 / 1e6),
			strconv.Itoa(s.Frozen), strconv.Itoa(s.Watched),
			number(ms(s.Delay.At(50))), number(ms(s.Delay.At(95))), number(ms(s.Delay.At(99))), number(ms(s.Generator)),
			escapeFormula(strings.Join(events, "; ")),
		})
	}
	out.Flush()
	return out.Error()
}

// escapeFormula prevents a spreadsheet from interpreting text as a formula.
func escapeFormula(text string) string {
	if strings.IndexAny(text, "=+-@\t\r") == 0 {
		return "'" + text
	}
	return text
}
