package loadtest

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"maille/bench/load/result"
)

// input records what an agent is sent.
type input struct{ bytes.Buffer }

func (*input) Close() error { return nil }

// exitedAgent returns an agent that has exited after writing out to its standard output and log to its log file.
func exitedAgent(t *testing.T, out, log string) *agent {
	t.Helper()
	a := &agent{name: "lyon", log: filepath.Join(t.TempDir(), "log"), in: new(input)}
	a.out = newOutput(strings.NewReader(out))
	if err := os.WriteFile(a.log, []byte(log), 0o600); err != nil {
		t.Fatal(err)
	}
	a.wait = func() error { return nil }
	return a
}

func TestAgentOutput(t *testing.T) {
	for out, want := range map[string]string{
		`{"snapshot":{"people":3}}{"result":{"seed":7}}`: "",
		`{"snapshot":{"people":3}}{"error":"no server"}`: "load agent for lyon: no server",
		`{"snapshot":{"people":3}}`:                      "exited without a result: out of memory",
		`panic`:                                          "exited without a result: out of memory",
	} {
		participants := 0
		r, err := exitedAgent(t, out, "goroutine 1\nout of memory\n").read(func(s *result.Snapshot) { participants = s.People })
		switch {
		case want == "" && (err != nil || r.Seed != 7):
			t.Errorf("%s: %+v, %v", out, r, err)
		case want != "" && (err == nil || !strings.Contains(err.Error(), want)):
			t.Errorf("%s: %v, want %q", out, err, want)
		case participants != 3 && out != "panic":
			t.Errorf("%s: %d participants in the last second", out, participants)
		}
	}
}

// A crash is reported with its panic message, not with the last line of the stack trace.
func TestCrashIsExplained(t *testing.T) {
	_, err := exitedAgent(t, "", "panic: close of closed channel [recovered, repanicked]\n\ngoroutine 529 [running]:\n\tsync/waitgroup.go:238 +0x73\n").read(nil)
	if err == nil || !strings.HasSuffix(err.Error(), "panic: close of closed channel [recovered, repanicked]") {
		t.Error(err)
	}
}

// The agents of two regions finish in different wall-clock seconds.
func TestTimelineEndsWithFirstAgent(t *testing.T) {
	r := new(run)
	out, err := r.collect(t.Context(), []*agent{
		exitedAgent(t, `{"result":{"seconds":[{"unix":5,"people":1},{"unix":6,"people":1}]}}`, ""),
		exitedAgent(t, `{"result":{"seconds":[{"unix":4,"people":2},{"unix":5,"people":2}]}}`, ""),
	})
	if err != nil || len(out.Seconds) != 2 || out.Seconds[1].People != 3 {
		t.Errorf("%+v, %v", out, err)
	}
}

func TestAgentsStartTogether(t *testing.T) {
	const ready = `{"ready":true,"version":2}`
	for second, want := range map[string]string{
		ready: "<nil>", `{"error":"no clip"}`: "no clip", `{"ready":true,"version":1}`: "too old",
	} {
		first := exitedAgent(t, ready, "")
		err := startTogether(t.Context(), []*agent{first, exitedAgent(t, second, "")})
		if started := first.in.(*input).Len() > 0; !strings.Contains(fmt.Sprint(err), want) || started != (err == nil) {
			t.Errorf("%s: %v, and the first agent was sent %q", second, err, first.in)
		}
	}
}

func TestAgentWaitsForTheStart(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("participants are simulated only on Linux")
	}
	in := `{"await_start": true, "key": {"id": "a", "secret": "b"}, "duration": 1,
		"groups": [{"region": "lyon", "url": "ws://127.0.0.1:1", "people": 1}]}`
	var out strings.Builder
	err := Agent(t.Context(), strings.NewReader(in), &out)
	const want = `{"ready":true,"version":2}` + "\n" + `{"error":"waiting for the start: EOF"}` + "\n"
	if err != nil || out.String() != want {
		t.Errorf("%v, and it wrote %s", err, &out)
	}
}

func TestAgentRejectsInvalidPlan(t *testing.T) {
	for _, in := range []string{"", "hello", `{"seed":"x"}`, `{"codec":"` + strings.Repeat("x", maxPlanSize) + `"}`} {
		var out bytes.Buffer
		if err := Agent(t.Context(), strings.NewReader(in), &out); err == nil || out.Len() > 0 {
			t.Errorf("%.20q: %v, and it wrote %q", in, err, &out)
		}
	}
}

// A run deletes the directories of killed runs, but not those of runs still in progress.
func TestLeftovers(t *testing.T) {
	tmp := t.TempDir()
	t.Setenv("TMPDIR", tmp)
	ended := exec.Command(os.Args[0], "-test.run", "^$")
	if err := ended.Run(); err != nil {
		t.Fatal(err)
	}
	names := map[string]bool{ // true if the directory must be kept
		tempDirPrefix + strconv.Itoa(ended.Process.Pid) + "-1": false,
		tempDirPrefix + strconv.Itoa(os.Getpid()) + "-1":       true,
		tempDirPrefix + "results":                              true,
		"other-" + strconv.Itoa(ended.Process.Pid):             true,
	}
	for name := range names {
		if err := os.Mkdir(filepath.Join(tmp, name), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	removeLeftovers()
	for name, stays := range names {
		if _, err := os.Stat(filepath.Join(tmp, name)); (err == nil) != stays {
			t.Errorf("%s: %v, and it should stay: %v", name, err, stays)
		}
	}
}
