package webhook

import (
	"net/http"
	"strings"
	"testing"
	"time"
)

func TestStatusError(t *testing.T) {
	for code, want := range map[int]struct {
		outcome
		text string
	}{
		200: {accepted, ""}, 204: {accepted, ""}, 307: {refused, "webhook.urls"}, 400: {unknown, "webhook.events"}, 401: {refused, "webhook.api_key"},
		403: {refused, "webhook.api_key"}, 404: {unknown, "webhook.urls"}, 405: {refused, "Not Allowed"}, 408: {failed, "Timeout"},
		409: {unknown, "Conflict"}, 422: {unknown, "webhook.events"}, 425: {unknown, "Too Early"}, 429: {failed, "Too Many"},
		500: {failed, "Internal"}, 503: {failed, "Unavailable"},
	} {
		err := statusError(code, http.StatusText(code))
		if got := outcomeOf(err); got != want.outcome || err != nil && !strings.Contains(err.Error(), want.text) {
			t.Errorf("%d: %v, %v", code, got, err)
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
