package webhook

import (
	"strings"
	"testing"
)

func TestClassify(t *testing.T) {
	for code, want := range map[int]struct {
		outcome
		hint string
	}{
		200: {accepted, ""}, 204: {accepted, ""}, 307: {refused, "webhook.urls"}, 400: {unknown, "webhook.api_key"}, 401: {refused, "webhook.api_key"},
		403: {refused, "webhook.api_key"}, 404: {unknown, "webhook.urls"}, 405: {refused, ""}, 408: {failed, ""},
		409: {unknown, "target's log"}, 422: {unknown, "webhook.events"}, 425: {unknown, "target's log"}, 429: {unavailable, ""},
		500: {failed, ""}, 503: {unavailable, ""},
	} {
		if got, hint := classify(code); got != want.outcome || !strings.Contains(hint, want.hint) {
			t.Errorf("%d: %v, %q", code, got, hint)
		}
	}
}
