package result

import (
	"encoding/json"
	"math"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
)

func hist(times ...time.Duration) (h Hist) {
	for _, d := range times {
		h.Add(d)
	}
	return h
}

// part returns a sample result for process number n.
func part(n int) *Result {
	at := time.Unix(int64(1000+n), 0).UTC()
	ms := time.Duration(n) * time.Millisecond
	r := &Result{
		Seed: 7, Begun: at, Ended: at.Add(time.Minute), People: People{Planned: n, Joined: n, Errors: map[string]int{"no answer": 1}, Regions: map[string]int{"paris": n}},
		Join: hist(ms), Jitter: hist(ms), Sound: Count{Sent: 1, Received: int64(n), Lost: 1}, Events: Events{PLI: 2},
		Machines: []Machine{{Name: "one", Cores: 2, All: time.Minute, Generator: time.Second}},
		Servers:  []Server{{Name: "node", CPU: time.Second}},
		Marks:    []Mark{{at, "kill node"}},
		Seconds:  []Second{{Unix: int64(1000 + n%2), People: 1, Delay: hist(ms)}},
		Tainted:  []string{"it was full"},
	}
	delay := hist(ms, 2*ms)
	r.AddPath("paris", "lyon", &delay)
	return r
}

func text(t *testing.T, r *Result) string {
	t.Helper()
	b, err := json.Marshal(r)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

func TestResultsMergeInAnyOrder(t *testing.T) {
	var a, b Result
	for _, n := range []int{1, 2, 3, 4} {
		a.Merge(part(n))
	}
	for _, n := range []int{4, 2, 1, 3} {
		b.Merge(part(n))
	}
	if diff := cmp.Diff(text(t, &a), text(t, &b)); diff != "" {
		t.Error(diff)
	}
	if a.People.Joined != 10 || a.Join.Count() != 4 || a.Sound.Received != 10 || a.People.Errors["no answer"] != 4 || len(a.Seconds) != 2 || a.Seconds[0].People != 2 {
		t.Errorf("%+v", a)
	}
	if len(a.Machines) != 1 || a.Machines[0].All != time.Minute || a.Machines[0].Generator != 4*time.Second {
		t.Errorf("the machine is counted more than once: %+v", a.Machines)
	}
	if len(a.Tainted) != 1 || a.Paths[0].Delay.Count() != 8 {
		t.Errorf("%q %d", a.Tainted, a.Paths[0].Delay.Count())
	}
}

func TestResultJSONRoundTrip(t *testing.T) {
	want := part(3)
	var got Result
	if err := json.Unmarshal([]byte(text(t, want)), &got); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(text(t, want), text(t, &got)); diff != "" {
		t.Error(diff)
	}
	if got.Join.Max() != want.Join.Max() {
		t.Errorf("%s, want %s", got.Join.Max(), want.Join.Max())
	}
	var h Hist
	for bad, want := range map[string]string{`7`: "cannot unmarshal", `"x"`: "base64", `"` + strings.Repeat("A", maxEncoded) + `"`: "over the limit"} {
		if err := h.UnmarshalJSON([]byte(bad)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.20s: %v, want %q", bad, err, want)
		}
	}
}

// A histogram records durations of up to 2 s with an accuracy of 1 ms.
func TestHistogramsArePrecise(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		want := time.Duration(rapid.Int64Range(0, int64(2*time.Second)).Draw(t, "time"))
		h := hist(want)
		if got := h.Max(); (got - want).Abs() > time.Millisecond {
			t.Fatalf("%s, want %s", got, want)
		}
	})
}

func TestPackedHistogramsStayWritable(t *testing.T) {
	h := hist(time.Second)
	if err := h.Pack(); err != nil {
		t.Fatal(err)
	}
	sum := hist(time.Minute)
	sum.Merge(&h)
	h.Add(time.Hour) // above the maximum
	if h.Count() != 2 || sum.Count() != 2 || h.At(50) > 1001*time.Millisecond || h.Max() < 599*time.Second {
		t.Errorf("%d, %d, %s, %s", h.Count(), sum.Count(), h.At(50), h.Max())
	}
	if h.Reset(); h.Count() != 0 || h.Max() != 0 || h.Mean() != 0 {
		t.Errorf("%d after Reset", h.Count())
	}
}

func TestGoals(t *testing.T) {
	r := &Result{People: People{Planned: 10, Joined: 9}, Video: Count{Received: 995, Lost: 5}, PictureGaps: hist(time.Second, 2*time.Second)}
	delay := hist(100*time.Millisecond, 200*time.Millisecond, 300*time.Millisecond)
	r.AddPath("paris", "lyon", &delay)
	r.Links = []Link{{From: "paris", To: "lyon", Delay: 80 * time.Millisecond}}
	for goal, met := range map[string]bool{
		"e2e.p99<250ms": false, "e2e.p50<250ms": true, "e2e.mean < 201ms": true, "e2e.max<=300ms": false, "e2e.max<=301ms": true,
		"added.max<221ms": true, "added.max<219ms": false, "gap.p50<=1.001s": true, "picture_gap.max<1.5s": false,
		"loss<1%": true, "loss<0.4%": false, "loss<=0.5%": true, "loss<0.5%": false, "joined>=90%": true, "joined>90%": false, "joined>=100%": false,
		"dropped<1": true, "dropped<=0": true, "dropped<0": false,
		"join.p99<1s": false, // no joins were measured
	} {
		goals, err := ParseSLO(goal)
		if err != nil {
			t.Errorf("%s: %v", goal, err)
			continue
		}
		if v := r.Verdict(goals); v.Passed != met || v.Checks[0].Met != met {
			t.Errorf("%s: %+v", goal, v)
		}
	}
	if goals, err := ParseSLO(" e2e.p99<250ms, loss<1% ,"); len(goals) != 2 || err != nil {
		t.Errorf("%v %v", goals, err)
	}
}

func TestInvalidGoalErrors(t *testing.T) {
	for goal, want := range map[string]string{
		"e2e.p99":                "missing < or >; use a goal such as e2e.p99<250ms",
		"e2e<250ms":              `"" must be p1 to p100, max or mean; use a name such as e2e.p99`,
		"e2e.p101<1s":            `"p101" must be p1 to p100, max or mean`,
		"e2e.p99<250":            `"250" is not a duration; use a value such as 250ms or 3s`,
		"loss<0.01":              `"0.01" is not a percentage; use a value such as 1%`,
		"loss.p99<1%":            "only durations have percentiles; the durations are added, audio_latency",
		"latency.p99<1s":         `unknown metric "latency"; use a duration (added, audio_latency`,
		"dropped<few":            `"few" is not a number`,
		strings.Repeat("x", 1e4): "the limit is 4096",
	} {
		if _, err := ParseSLO(goal); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%.30s: %v, want %q", goal, err, want)
		}
	}
}

func TestFindingsReportCPUUsage(t *testing.T) {
	r := &Result{
		People:   People{Planned: 150, Joined: 144},
		Machines: []Machine{{All: 100 * time.Second, Idle: 2 * time.Second, Generator: 20 * time.Second}},
		Servers:  []Server{{CPU: 73 * time.Second}},
		Links:    []Link{{From: "paris", To: "lyon", Delay: 10 * time.Millisecond, RTT: 225 * time.Millisecond}},
	}
	got := strings.Join(r.Verdict(nil).Findings, "\n")
	for _, want := range []string{
		"participants used 20% of the CPU, servers 73% and other processes 5%", "about 102 participants", "from paris to lyon was 225ms, compared with 20ms when idle",
		"6 of 150 participants failed to join",
	} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in:\n%s", want, got)
		}
	}
	r.Machines[0].Generator, r.Servers[0].CPU = 30*time.Second, 20*time.Second
	got = strings.Join(r.Verdict(nil).Findings, "\n")
	for _, want := range []string{"Other processes used 48% of the CPU", "participants used 60% of the run's CPU time"} {
		if !strings.Contains(got, want) {
			t.Errorf("no %q in:\n%s", want, got)
		}
	}
	sum := 0.
	for _, s := range r.Shares() {
		sum += s.Part
	}
	if math.Abs(sum-1) > 1e-9 {
		t.Errorf("the shares add up to %f", sum)
	}
}
