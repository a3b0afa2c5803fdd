package loadtest

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/report"
	"maille/bench/load/result"
)

// busyServers serves the metrics of servers that use a quarter of a core each. The host "hung" never answers.
type busyServers struct{ start time.Time }

func (b busyServers) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.URL.Host == "hung" {
		<-req.Context().Done()
		return nil, req.Context().Err()
	}
	w := httptest.NewRecorder()
	fmt.Fprintf(w, "process_cpu_seconds_total %g\n", 100+time.Since(b.start).Seconds()/4)
	return w.Result(), nil
}

func TestProgressShowsCoresOfTargets(t *testing.T) {
	defer func(c *http.Client) { http.DefaultClient = c }(http.DefaultClient)
	for metrics, want := range map[string]string{"a": "0.25", "a,b": "0.50", "a,a": "0.25", "": "-", "a,hung": "-"} {
		synctest.Test(t, func(t *testing.T) {
			http.DefaultClient = &http.Client{Transport: busyServers{time.Now()}}
			var out strings.Builder
			r := &run{o: Options{Live: &out}}
			for address := range strings.SplitSeq(metrics, ",") {
				r.o.Targets = append(r.o.Targets, Target{Metrics: address})
			}
			time.AfterFunc(2500*time.Millisecond, func() {
				r.mu.Lock()
				defer r.mu.Unlock()
				var paris report.Live
				paris.Add(&result.Snapshot{Second: result.Second{Unix: 1}})
				r.live = map[string]report.Live{"paris": paris}
			})
			ctx, cancel := context.WithTimeout(t.Context(), 3500*time.Millisecond)
			defer cancel()
			r.showProgress(ctx)
			if !strings.HasSuffix(out.String(), " "+want+"\n") {
				t.Errorf("metrics %q: want %s in the last column:\n%s", metrics, want, &out)
			}
		})
	}
}
