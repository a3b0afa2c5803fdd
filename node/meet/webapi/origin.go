package webapi

import (
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"

	"maille/node/meet/signin"
)

// secure reports whether the browser uses HTTPS.
func (rt *Router) secure(r *http.Request) bool { return strings.HasPrefix(rt.Origin(r), "https:") }

// Origin returns the service's origin as the browser sees it. A client that forges headers affects only itself.
func (rt *Router) Origin(r *http.Request) string {
	cfg := rt.node.Config
	overTLS := signin.OverTLS(r) || cfg.SignalURL() == "wss://"+r.Host
	confirmed := r.Header.Get("Origin") == "https://"+r.Host || r.URL.Query().Get(signin.HostParameter) == r.Host
	switch public := cfg.Meetings.URL; {
	case overTLS && (public == "" || confirmed || isAlias(r.Host, public, cfg.Ports.Signal)):
		return "https://" + r.Host
	case public != "":
		return cfg.MeetingsURL()
	}
	return "http://" + r.Host
}

// isAlias reports whether a Host header is clearly another public name of the service. A proxy may instead have dropped
// the port, or have put the node's address or the name of its upstream there.
func isAlias(host, public string, signalPort int) bool {
	u, _ := url.Parse(public) // validated
	seen := url.URL{Host: host}
	_, notAddress := netip.ParseAddr(seen.Hostname())
	return notAddress != nil && strings.Contains(host, ".") && !strings.EqualFold(seen.Hostname(), u.Hostname()) &&
		seen.Port() != strconv.Itoa(signalPort)
}
