package loadtest

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"maille/bench/load"
	"maille/bench/load/result"
	"maille/node/auth"
)

func TestTargets(t *testing.T) {
	defaultKey := load.Key{ID: "k", Secret: "s"}
	for text, want := range map[string]Target{
		"ws://h:1":            {URL: "ws://h:1", Key: defaultKey},
		"https://h/":          {URL: "wss://h", Key: defaultKey},
		"http://h/livekit":    {URL: "ws://h/livekit", Key: defaultKey},
		"ws://a:b@h:1":        {URL: "ws://h:1", Key: load.Key{ID: "a", Secret: "b"}},
		"h:1":                 {},
		"ftp://h":             {},
		"":                    {},
		"ws://":               {},
		"ws://h:port":         {},
		"\x00":                {},
		"file:///etc/passwd ": {},
	} {
		got, err := ParseTarget(text, defaultKey)
		if got != want || (err != nil) != (want == Target{}) {
			t.Errorf("%q: %+v, %v; want %+v", text, got, err, want)
		}
	}
}

func TestInvalidTargetHidesSecret(t *testing.T) {
	for _, text := range []string{"ws://key:hunter/2@h:1", "ws://key:1/hunter@h", "key:hunter@h"} {
		_, err := ParseTarget(text, load.Key{})
		if err == nil || strings.Contains(err.Error(), "hunter") || !strings.Contains(err.Error(), "--api-secret") {
			t.Errorf("%s: %v", text, err)
		}
	}
}

// The error for an unusable server says what to change.
func TestUnusableTargets(t *testing.T) {
	status := http.StatusOK
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		verifier := &auth.Verifier{Keys: map[string]string{"mine": strings.Repeat("s", 32)}}
		claims, err := verifier.Verify(strings.TrimPrefix(r.Header.Get("Authorization"), "Bearer "))
		if r.URL.Path != "/rtc/validate" || err != nil || claims.Video.Room != "tax-load" { // a scoped key cannot use another room
			status = http.StatusTeapot
		}
		http.Error(w, "full", status)
	}))
	defer server.Close()
	target, err := ParseTarget(server.URL, load.Key{ID: "mine", Secret: strings.Repeat("s", 32)})
	if err != nil {
		t.Fatal(err)
	}
	if err := target.Reachable(t.Context(), "tax-load"); err != nil {
		t.Error(err)
	}
	for code, want := range map[int]string{http.StatusUnauthorized: "--api-key", http.StatusForbidden: "--room", http.StatusServiceUnavailable: "503 Service Unavailable full"} {
		status = code
		if err := target.Reachable(t.Context(), "tax-load"); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%d: %v, want %q", code, err, want)
		}
	}
	secure := Target{URL: strings.Replace(target.URL, "ws", "wss", 1), Key: target.Key}
	if err := secure.Reachable(t.Context(), "tax-load"); err == nil || !strings.Contains(err.Error(), "use ws://") {
		t.Errorf("without TLS: %v", err)
	}
	server.Close()
	if err := target.Reachable(t.Context(), "tax-load"); err == nil || !strings.Contains(err.Error(), "cannot reach the server at ws://127.0.0.1") {
		t.Errorf("closed: %v", err)
	}
}

// A target's resource usage is counted from the end of the ramp.
func TestTargetResourceUsage(t *testing.T) {
	requests := 0
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		requests++
		fmt.Fprintf(w, "process_cpu_seconds_total %d\nprocess_resident_memory_bytes %d\n", 10*requests*requests, 1000*requests)
	}))
	defer server.Close()
	r := &run{o: Options{Targets: []Target{{URL: "ws://a"}, {URL: "ws://127.0.0.1", Metrics: server.Listener.Addr().String()}}}}
	r.readTargets(t.Context(), time.Now(), time.Now())
	if want := (result.Server{Name: "ws://127.0.0.1", CPU: 30 * time.Second, Memory: 2000}); len(r.costs) != 1 || r.costs[0] != want || r.notes != nil {
		t.Errorf("%+v %q, want %+v", r.costs, r.notes, want)
	}
	r.o.Targets[1].URL = "ws://203.0.113.1" // never dialled: its metrics come through a tunnel
	if r.readTargets(t.Context(), time.Now(), time.Now()); len(r.costs) != 2 || !r.costs[1].Remote {
		t.Errorf("%+v, want a remote server", r.costs)
	}
	server.Close()
	if _, err := r.o.Targets[1].read(t.Context()); err == nil || !strings.Contains(err.Error(), "--metrics of ws://203.0.113.1") {
		t.Error(err)
	}
}
