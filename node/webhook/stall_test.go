package webhook

import (
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"
)

// A target must not be able to hold an event for longer than the node's own timeout and backoff.
func TestTargetCannotStallDelivery(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		listener, err := w.net.Host("meet", "", "10.1.0.9").Listen("tcp", ":80")
		if err != nil {
			t.Fatal(err)
		}
		var attempts atomic.Int32
		target := &httptest.Server{Listener: listener, Config: &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if attempts.Add(1) > 1 {
				return
			}
			w.Header().Set("Retry-After", "86400")
			w.WriteHeader(http.StatusServiceUnavailable)
			_, _ = io.Copy(io.Discard, r.Body)
			_ = http.NewResponseController(w).Flush()
			<-r.Context().Done() // the body never ends
		})}}
		target.Start()
		t.Cleanup(target.Close)
		n := w.start("paris", "http://meet:80/hook")
		n.event(event("standup", "EV_1"))
		time.Sleep(attemptTimeout + 5*initialBackoff)
		if s := n.Stats(); s.Delivered != 1 || attempts.Load() != 2 {
			t.Errorf("%d attempts: %+v", attempts.Load(), s)
		}
	})
}
