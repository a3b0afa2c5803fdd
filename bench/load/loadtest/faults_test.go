package loadtest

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

type fakeTransport func() string

func (f fakeTransport) RoundTrip(*http.Request) (*http.Response, error) {
	return &http.Response{StatusCode: http.StatusOK, Body: io.NopCloser(strings.NewReader(f()))}, nil
}

// Node resource usage is measured only from the end of the ramp to the end of the run.
func TestSampleCoversMeasurementPeriod(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		n := &member{exited: make(chan struct{}), http: &http.Client{Transport: fakeTransport(func() string {
			return fmt.Sprintf("# TYPE process_cpu_seconds_total counter\nprocess_cpu_seconds_total %f\n", time.Since(start).Seconds())
		})}}
		m := &mesh{nodes: []*member{n}}
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		rampEnd := start.Add(5 * time.Second)
		m.sample(ctx, rampEnd, rampEnd.Add(15*time.Second))
		if used := n.after.cpu - n.before.cpu; (used - 15*time.Second).Abs() > 10*time.Millisecond {
			t.Errorf("%s of CPU time in 15s", used)
		}
	})
}
