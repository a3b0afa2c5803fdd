package webhook

import (
	"strings"
	"testing"
	"time"
)

func TestClassify(t *testing.T) {
	for code, want := range map[int]struct {
		outcome
		hint string
	}{
		200: {accepted, ""}, 204: {accepted, ""}, 307: {refused, "webhook.urls"}, 400: {unknown, "webhook.events"}, 401: {refused, "webhook.api_key"},
		403: {refused, "webhook.api_key"}, 404: {unknown, "webhook.urls"}, 405: {refused, ""}, 408: {failed, ""},
		409: {unknown, "target's log"}, 422: {unknown, "webhook.events"}, 425: {unknown, "target's log"}, 429: {unavailable, ""},
		500: {failed, ""}, 503: {unavailable, ""},
	} {
		if got, hint := classify(code); got != want.outcome || !strings.Contains(hint, want.hint) {
			t.Errorf("%d: %v, %q", code, got, hint)
		}
	}
}

func TestBackoffGrows(t *testing.T) {
	last := time.Duration(0)
	for tries := range 10 {
		shortest, longest := backoff(tries, 0), backoff(tries, 1)
		if shortest < last || longest != 2*shortest || longest > maxBackoff {
			t.Errorf("after %d attempts: %s to %s", tries+1, shortest, longest)
		}
		last = shortest
	}
	if backoff(0, 1) != initialBackoff || last != maxBackoff/2 || backoff(1000, 1) != maxBackoff {
		t.Errorf("pauses go from %s to %s", backoff(0, 1), 2*last)
	}
}
