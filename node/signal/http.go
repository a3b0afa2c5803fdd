package signal

import (
	"cmp"
	"net/http"
	"strings"
)

// allowOrigin sets the CORS headers, so that pages from any origin can call /rtc/validate and read why a join failed.
// If r is a preflight request, it responds to it and returns true.
func allowOrigin(w http.ResponseWriter, r *http.Request) bool {
	SetOrigin(w.Header(), r)
	if r.Method == http.MethodOptions {
		w.WriteHeader(http.StatusNoContent)
	}
	return r.Method == http.MethodOptions
}

// SetOrigin sets the CORS headers of a response, including the preflight headers if r is a preflight request.
func SetOrigin(h http.Header, r *http.Request) {
	// The origin is echoed, as by LiveKit's server, so that a proxy can add Access-Control-Allow-Credentials, which
	// browsers do not accept with "*".
	h.Set("Access-Control-Allow-Origin", cmp.Or(r.Header.Get("Origin"), "*"))
	h.Add("Vary", "Origin")
	h.Set("Access-Control-Expose-Headers", "*")
	if r.Method != http.MethodOptions {
		return
	}
	h.Set("Access-Control-Allow-Methods", "OPTIONS, HEAD, GET, POST, PATCH, DELETE")
	// "*" does not cover Authorization (Fetch standard, CORS-preflight fetch), so echo the header names that the
	// browser requested.
	if names := r.Header.Get("Access-Control-Request-Headers"); names != "" {
		h.Set("Access-Control-Allow-Headers", names)
	}
	h.Set("Access-Control-Max-Age", "86400")
}

// AllowOrigin wraps next so that pages from any origin can call it.
func AllowOrigin(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !allowOrigin(w, r) {
			next.ServeHTTP(w, r)
		}
	})
}

// CollapseSlashes replaces consecutive slashes in the path with a single one. Clients append /rtc to a base URL that
// may end in a slash. http.ServeMux would respond with a redirect, which browsers do not follow for a WebSocket.
func CollapseSlashes(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if path := collapse(r.URL.Path); path != r.URL.Path {
			u := *r.URL
			u.Path, u.RawPath = path, ""
			clean := *r
			clean.URL = &u
			r = &clean
		}
		next.ServeHTTP(w, r)
	})
}

func collapse(path string) string {
	if !strings.Contains(path, "//") {
		return path
	}
	var b strings.Builder
	for i := range len(path) {
		if path[i] != '/' || i == 0 || path[i-1] != '/' {
			b.WriteByte(path[i])
		}
	}
	return b.String()
}

// isUpgrade reports whether r is a valid WebSocket handshake (RFC 6455, 4.2.1). Handler
// checks it before it asks the host for a session.
func isUpgrade(r *http.Request) bool {
	return r.ProtoAtLeast(1, 1) &&
		hasToken(r.Header, "Connection", "upgrade") && hasToken(r.Header, "Upgrade", "websocket") &&
		r.Header.Get("Sec-WebSocket-Version") == "13" && r.Header.Get("Sec-WebSocket-Key") != ""
}

func hasToken(h http.Header, name, token string) bool {
	for _, line := range h.Values(name) {
		for v := range strings.SplitSeq(line, ",") {
			if strings.EqualFold(strings.TrimSpace(v), token) {
				return true
			}
		}
	}
	return false
}
