package whip

import (
	"encoding/json"
	"fmt"
	"log/slog"
	"net/http"

	"maille/node/signal"
)

// retryAfter is the Retry-After value, in seconds, for requests that may succeed later.
const retryAfter = "5"

// refuse returns an error with an HTTP status and a message for the client.
func refuse(status int, format string, a ...any) error {
	return &signal.Error{Status: status, Text: fmt.Sprintf(format, a...)}
}

// writeError responds with problem details (RFC 9457), as RFC 9725 section 4.1 suggests.
func (h *Handler) writeError(w http.ResponseWriter, r *http.Request, err error) {
	status, text := signal.Status(err)
	level := slog.LevelDebug
	if status == http.StatusInternalServerError {
		level = slog.LevelError
	}
	h.cfg.Log.Log(r.Context(), level, "whip request refused", "method", r.Method, "status", status, "err", err)
	writeProblem(w, status, text)
}

func writeProblem(w http.ResponseWriter, status int, text string) {
	switch status {
	case http.StatusUnauthorized:
		w.Header().Set("WWW-Authenticate", "Bearer") // RFC 6750 section 3
	case http.StatusTooManyRequests, http.StatusServiceUnavailable:
		w.Header().Set("Retry-After", retryAfter)
	}
	w.Header().Set("Content-Type", "application/problem+json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(map[string]any{"status": status, "title": http.StatusText(status), "detail": text})
}
