package load

import (
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/result"
)

// When no server responds, the results report the errors and no goroutines leak. The test runs in synctest's virtual
// time.
func TestUnreachableServers(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	address := l.Addr().String()
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		p := plan()
		p.Duration = 5 * time.Second
		for i := range p.Groups {
			p.Groups[i].URL = "ws://" + address
		}
		seconds := 0
		r, err := Run(t.Context(), p, Hooks{Progress: func(result.Snapshot) { seconds++ }})
		if err != nil {
			t.Fatal(err)
		}
		if r.People.Planned != 3 || r.People.Joined != 0 || seconds < 4 || len(r.Seconds) != seconds {
			t.Errorf("%+v in %d seconds", r.People, seconds)
		}
		for why, n := range r.People.Errors {
			if !strings.Contains(why, "connection refused") || strings.Contains(why, "join_request") || n < 3 {
				t.Errorf("%d times %s", n, why)
			}
		}
		if len(r.People.Errors) != 1 {
			t.Errorf("%d reasons", len(r.People.Errors))
		}
		if v := r.Verdict(nil); len(v.Checks) == 0 || v.Checks[0].Met || r.PictureGaps.Max() < time.Second {
			t.Errorf("nothing arrived, but the longest gap is %v and the verdict %+v", r.PictureGaps.Max(), v)
		}
	})
}

func TestWaitingRoomIsNamed(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"pass": "waiting"}`)
	}))
	defer service.Close()
	p := plan()
	p.Link, p.Duration = service.URL+"/m/1234abcdefghij/key", time.Hour
	r, err := Run(ctx, p, Hooks{Progress: func(s result.Snapshot) {
		if s.Waiting == 3 || s.Errors > 0 {
			stop()
		}
	}})
	if err != nil {
		t.Fatal(err)
	}
	if got := strings.Join(r.Verdict(nil).Findings, "\n"); !strings.Contains(got, `(3): "in the waiting room`) {
		t.Errorf("the findings do not name the waiting room:\n%s", got)
	}
}

// The timeline contains each second exactly once, even if the process was starved of CPU.
func TestTimelineHasNoMissingSeconds(t *testing.T) {
	now := time.Unix(1000, 0)
	r := &run{collector: newCollector(0, epoch(now)), sender: new(sender), phase: time.Second / 2}
	for _, late := range []time.Duration{0, 1400 * time.Millisecond, 1900 * time.Millisecond, 6 * time.Second} {
		if _, err := r.second(now.Add(late)); err != nil {
			t.Fatal(err)
		}
	}
	for i, s := range r.results.Seconds {
		if s.Unix != 1000+int64(i) {
			t.Errorf("second %d is %d", i, s.Unix)
		}
	}
	if n := len(r.results.Seconds); n != 7 {
		t.Errorf("%d seconds, want 7", n)
	}
}
