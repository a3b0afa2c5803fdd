package report

import (
	"encoding/csv"
	"encoding/json"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"maille/bench/load/result"
)

// hostile is untrusted input that the report must escape.
const hostile = `</script><script>alert("1")</script>`

// sample returns a two-minute run in which a node fails. Run the tests with -artifacts to view its report.
func sample(delay float64) *result.Result {
	start := time.Date(2026, 12, 22, 6, 0, 0, 0, time.UTC)
	r := &result.Result{
		Name: "meeting-150 " + hostile, Seed: 7, Command: "maille bench run meeting-150 --wan france", Begun: start, Ended: start.Add(2 * time.Minute), Ramp: 20 * time.Second,
		People:   result.People{Planned: 150, Joined: 149, Dropped: 40, Rejoined: 40, Errors: map[string]int{hostile: 1}, Regions: map[string]int{"paris": 60, "lyon": 50, "marseille": 40}},
		Sound:    result.Count{Sent: 9000, Received: 1_200_000, Lost: 500, Repaired: 12},
		Video:    result.Count{Sent: 90_000, Received: 6_200_000, Lost: 9000, Repaired: 700},
		Events:   result.Events{Freezes: 45, Frozen: 90 * time.Second, Switches: 300, PLI: 80, NACK: 1000, Keyframes: 120},
		Machines: []result.Machine{{Name: "laptop", Cores: 2, All: 200 * time.Second, Idle: 60 * time.Second, Generator: 40 * time.Second}},
		Marks:    []result.Mark{{At: start.Add(60 * time.Second), Text: "kill node lyon-1 " + hostile}, {At: start.Add(90 * time.Second), Text: "=1+1"}},
	}
	regions := []string{"lyon", "marseille", "paris"}
	for i, from := range regions {
		r.Servers = append(r.Servers, result.Server{Name: from + "-1", Region: from, CPU: time.Duration(20+i) * time.Second, Memory: 90 << 20, Packets: 2_400_000})
		for k, to := range regions {
			var h result.Hist
			network := 5 * time.Millisecond * time.Duration((i-k)*(i-k))
			for n := range 1000 {
				h.AddN(network+time.Duration(delay*float64(time.Millisecond)*math.Exp(float64(n)/250)), 1000)
			}
			r.AddPath(from, to, &h)
			if i != k {
				r.Links = append(r.Links, result.Link{From: from, To: to, Bytes: int64(i+1) * 30e6, Packets: 400_000, Lost: int64(k * 100), Minimum: int64(i+1) * 28e6, Delay: network, RTT: 2*network + 3*time.Millisecond})
			}
		}
	}
	for n := range 149 {
		r.Join.Add(time.Duration(200+3*n) * time.Millisecond)
		r.Picture.Add(time.Duration(260+4*n) * time.Millisecond)
		r.SoundGaps.Add(time.Duration(20+n*n/20) * time.Millisecond)
		r.PictureGaps.Add(time.Duration(70+n*n/8) * time.Millisecond)
	}
	for n := range 120 {
		s := result.Second{Unix: start.Unix() + int64(n), People: min(8*n, 150), Received: int64(min(n, 20)) * 3000, Bytes: 1e7, Watched: 800}
		if n > 60 && n < 64 {
			s.People, s.Lost, s.Frozen, s.Received = 110, 400, 200, 40_000
		}
		for i := range 100 {
			s.Delay.Add(time.Duration(delay * float64(time.Millisecond) * (5 + float64(i*i)/500 + 10*math.Abs(math.Sin(float64(n)/7)))))
		}
		r.Seconds = append(r.Seconds, s)
	}
	return r
}

func write(t *testing.T, r *result.Result) string {
	t.Helper()
	goals, err := result.ParseSLO("e2e.p99<250ms,gap.p95<2s,joined>=99%")
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(t.ArtifactDir(), "new")
	if err := Write(dir, r, goals); err != nil {
		t.Fatal(err)
	}
	return dir
}

func read(t *testing.T, dir, name string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join(dir, name))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func TestSummaryFields(t *testing.T) {
	dir := write(t, sample(1))
	var s map[string]any
	if err := json.Unmarshal([]byte(read(t, dir, "summary.json")), &s); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"participants", "join_ms", "e2e_ms", "added_ms", "loss", "gap_ms", "links", "servers", "tainted", "verdict"} {
		if s[name] == nil {
			t.Errorf("no %s", name)
		}
	}
	if p50 := s["join_ms"].(map[string]any)["p50"].(float64); math.Abs(p50-422) > 1 {
		t.Errorf("median join time is %g ms, want 422", p50)
	}
	if v := s["verdict"].(map[string]any); v["passed"] != false || len(v["checks"].([]any)) != 3 {
		t.Errorf("%v", v)
	}
	// An empty run has the same fields, with empty lists instead of null.
	b, err := json.Marshal(Summarize(new(result.Result), nil))
	if err != nil || strings.Contains(string(b), "null") {
		t.Errorf("%s %v", b, err)
	}
}

func TestSeriesHasOneRowPerSecond(t *testing.T) {
	rows, err := csv.NewReader(strings.NewReader(read(t, write(t, sample(1)), "series.csv"))).ReadAll()
	if err != nil {
		t.Fatal(err)
	}
	if len(rows) != 121 || !slices.Equal(rows[0], header) || rows[61][1] != "60" || !strings.HasPrefix(rows[61][12], "kill node lyon-1") {
		t.Errorf("%d rows, %q", len(rows), rows[61])
	}
	if got := rows[91][12]; got != "'=1+1" {
		t.Errorf("a spreadsheet would interpret %q as a formula", got)
	}
}

func TestPageIsSelfContainedAndEscapesText(t *testing.T) {
	text := read(t, write(t, sample(1)), "report.html")
	if strings.Contains(text, hostile) || strings.Contains(text, "<script>alert") {
		t.Error("untrusted text was not escaped")
	}
	if found := regexp.MustCompile(`(?i)(src|href)\s*=|@import|url\(\s*['"]?(https?:|//)|ZgotmplZ`).FindString(text); found != "" {
		t.Errorf("the page has an external reference or a filtered value: %s", found)
	}
	for _, want := range []string{"149 of 150 participants", "Zoom in", ".plot .mark", "marseille", "90 MB", "kill node lyon-1"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q", want)
		}
	}
}

// The run starts late in a second of the clock, and no packet arrives in the second of its fault.
func TestPlotsPutMarkInItsSecond(t *testing.T) {
	start := time.Unix(100, 900e6)
	r := &result.Result{Begun: start, Seconds: []result.Second{{Unix: 101}}, Marks: []result.Mark{{At: start.Add(200 * time.Millisecond), Text: "cut"}}}
	b, err := json.Marshal(plotsOf(r))
	if want := `{"seconds":[{"time_ms":2000,"duration_ms":1000,"received":0,"lost":0,"participants":0,"frozen":0}],"marks":[{"at":1100,"text":"cut"}],`; err != nil || !strings.HasPrefix(string(b), want) {
		t.Errorf("got %s (%v), want %s", b, err, want)
	}
}

func TestReadResults(t *testing.T) {
	dir := write(t, sample(1))
	r, err := Read(dir)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := r.Join.At(50), sample(1).Join.At(50); got != want || len(r.Seconds) != 120 {
		t.Errorf("%s, want %s", got, want)
	}
	if _, err := Read(t.TempDir()); err == nil || !strings.Contains(err.Error(), "--out") {
		t.Errorf("the error for a wrong directory does not mention --out: %v", err)
	}
	if err := os.WriteFile(filepath.Join(dir, resultFile), []byte(`{"join": 5}`), 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Read(dir); err == nil {
		t.Error("a corrupt file was accepted")
	}
}

func TestComparePairsRuns(t *testing.T) {
	slow := func(factor float64) *result.Result { return sample(factor) }
	ratios, err := Compare([]*result.Result{slow(1), slow(2)}, []*result.Result{slow(2), slow(6)})
	if err != nil {
		t.Fatal(err)
	}
	i := slices.IndexFunc(ratios, func(r Ratio) bool { return r.Name == "added_p50_ms" })
	if r := ratios[i]; math.Abs(r.Low-2) > .01 || math.Abs(r.High-3) > .01 || math.Abs(r.Ratio-2.5) > .01 {
		t.Errorf("%+v, want 2 to 3", r)
	}
	other := sample(1)
	other.People.Planned = 12
	if _, err := Compare([]*result.Result{sample(1)}, []*result.Result{other}); err == nil || !strings.Contains(err.Error(), "same scenario") {
		t.Errorf("runs of different scenarios were compared: %v", err)
	}
	if _, err := Compare(nil, nil); err == nil {
		t.Error("comparing no runs succeeded")
	}
}
