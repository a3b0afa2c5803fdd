package plan

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

type answers func() string

func (f answers) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(f()))}, nil
}

// What nodes use is counted from the end of the ramp to the end, and no longer.
func TestNodesAreMeasuredAsLongAsPeople(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		n := &member{ended: make(chan struct{}), http: &http.Client{Transport: answers(func() string {
			return fmt.Sprintf("# TYPE process_cpu_seconds_total counter\nprocess_cpu_seconds_total %f\n", time.Since(start).Seconds())
		})}}
		m := &mesh{nodes: []*member{n}}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		begun := start.Add(5 * time.Second)
		m.sample(ctx, begun, begun.Add(15*time.Second))
		if used := n.after.cpu - n.before.cpu; (used - 15*time.Second).Abs() > 10*time.Millisecond {
			t.Errorf("%s of processor time in 15s", used)
		}
	})
}
