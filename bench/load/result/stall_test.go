package result

import (
	"slices"
	"strings"
	"testing"
	"time"
)

func TestStalledGeneratorIsAccountedFor(t *testing.T) {
	r := Result{Machines: []Machine{{All: 40 * time.Second, Generator: 16 * time.Second}}, Servers: []Server{{CPU: 16 * time.Second}}}
	r.Merge(&Result{
		Machines: []Machine{{All: 80 * time.Second, Generator: 32 * time.Second}}, GeneratorBehind: true,
		People: People{Dropped: 2, Disconnections: map[string]int{"no pong": 2}},
	})
	if text := r.cause() + strings.Join(r.findings(), " "); !strings.HasPrefix(text, "The load generator gave way") ||
		strings.Contains(text, "Stop them") || !strings.Contains(text, `Disconnections (2): "no pong"`) {
		t.Error(text)
	}
	r.AppendSecond(Second{Unix: 1, Bytes: 100})
	r.AppendSecond(Second{Unix: 11, Bytes: 1000})
	if len(r.Seconds) != 11 || slices.ContainsFunc(r.Seconds, func(s Second) bool { return s.Bytes != 100 }) {
		t.Errorf("after a stall of 10 s: %v", r.Seconds)
	}
}
