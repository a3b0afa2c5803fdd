package main

import (
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"maille/bench/load"
	"maille/bench/load/capacity"
	"maille/bench/load/loadtest"
	adminpb "maille/proto/admin"
)

// The checks hold at any speed of the machine. Package capacity tests the verdicts.
func TestBenchCapacity(t *testing.T) {
	t.Parallel()
	all := newServers(t, 1)
	node := all.add("paris")
	node.environ = []string{"MAILLE_KEYS=" + processKey + ": " + processSecret, "MAILLE_ADVERTISE=127.0.0.1"}
	node.environ = append(node.environ, "MAILLE_ROOM_AUTO_CREATE=false") // the load generator must create its rooms
	all.run(node, "serve")
	all.await(node, "a cluster", func(*adminpb.StatusResponse) bool { return true })

	t.Run("the load grows and shrinks", func(t *testing.T) {
		f := capacityFlags{targets: []string{node.url}, meetingSize: 2, max: 4}
		f.room, f.layout, f.perSecond, f.duration = "resized", "all", 1, 100*time.Millisecond
		s, err := f.scenario("office")
		if err != nil {
			t.Fatal(err)
		}
		target := loadtest.Target{URL: node.url, Key: load.Key{ID: processKey, Secret: processSecret}, Metrics: node.admin}
		meetings, err := loadtest.NewResizable(t.Context(), *s, []loadtest.Target{target}, 0)
		if err != nil {
			t.Fatal(err)
		}
		defer meetings.Close()
		for _, n := range []int{1, 2, 1} {
			if err := meetings.Resize(t.Context(), n); err != nil {
				t.Fatal(err)
			}
			poll(t, "video in the meetings", func() bool {
				w, err := meetings.Measure(t.Context())
				if err != nil || w.People.Planned != 2*n || w.Videos != 2*n || w.Lines < 180*w.Frames || w.Lines > 540*w.Frames {
					t.Fatalf("%d meetings: %+v, %v", n, w, err)
				}
				return w.People.Joined == 2*n && w.Frames > 0 && len(w.Servers) == 1
			})
		}
	})

	t.Run("the command reports a missed goal", func(t *testing.T) {
		dir := t.TempDir()
		out, exit := maille(t.Context(), "bench", "capacity", "--target", node.url, "--api-key", processKey, "--api-secret", processSecret,
			"--meeting-size=2", "--slo=joined>100%", "--ramp=0s", "--settle=0s", "--duration=100ms", "--json", "--out", dir).Output()
		var r capacity.Report
		if err := json.Unmarshal(out, &r); err != nil || exit == nil || r.FailedAt != 2 || !strings.Contains(r.Cause(), "joined>100%") {
			t.Errorf("%v, %v: %s", exit, err, out)
		}
		page, err := os.ReadFile(filepath.Join(dir, "capacity.html"))
		if err != nil || !strings.Contains(string(page), `"failed_at":2`) || strings.Contains(string(page), processSecret) {
			t.Errorf("the page must contain the data, but not the secret: %v", err)
		}
	})
}

func TestBenchCapacityExitCodes(t *testing.T) {
	for r, want := range map[*capacity.Report]error{
		{Meetings: 3, Limit: capacity.Shed}:      nil,
		{Meetings: 3, Limit: capacity.Generator}: exitTainted,
		{Meetings: 0, Limit: capacity.Goal}:      exitGoalsMissed,
	} {
		if got := new(capacityFlags).report(io.Discard, io.Discard, r); got != want {
			t.Errorf("%+v: %v, want %v", r, got, want)
		}
	}
}

func TestBenchCapacityUsage(t *testing.T) {
	for line, want := range map[string]string{
		"":                             "--target ws://",
		"--target=x --meeting-size 1":  "at least 2",
		"--target=x --max 3":           "between 4",
		"--target=x --max 8 --start 9": "between 0 and --max",
		"--target=x --slo fast":        "e2e.p99<250ms",
	} {
		if _, err := run(strings.Fields("bench capacity " + line)...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want it to say %q", line, err, want)
		}
	}
}
