package signin

import (
	"net/http"
	"net/url"
	"strings"
)

// A Host header such as "visio" or "192.0.2.7" can be what the user typed, or what a reverse proxy has put there. The
// provider must send the browser back to the address that has the attempt's cookie.

// HostParameter is the query parameter in which the page says which host the browser uses.
const HostParameter = "host"

// OverTLS reports whether a request, or the proxy that forwarded it, says that the browser uses HTTPS.
func OverTLS(r *http.Request) bool {
	return r.TLS != nil || strings.HasPrefix(r.Header.Get("X-Forwarded-Proto"), "https")
}

// detour returns the same request at origin if the browser may be at another address, and otherwise "".
func detour(r *http.Request, origin string) string {
	target, err := url.Parse(origin)
	seen, q := url.URL{Host: r.Host}, r.URL.Query()
	if err != nil || !OverTLS(r) || q.Has(HostParameter) || strings.EqualFold(seen.Hostname(), target.Hostname()) ||
		r.Header.Get("X-Forwarded-Host") == target.Host {
		return ""
	}
	q.Set(HostParameter, target.Host)
	return origin + signInPath + "?" + q.Encode()
}
