package meet

import (
	"net/http"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
)

// secure reports whether the browser uses HTTPS.
func (s *Service) secure(r *http.Request) bool { return strings.HasPrefix(s.origin(r), "https:") }

// origin returns the service's origin as the browser sees it. A client that forges headers affects only itself.
func (s *Service) origin(r *http.Request) string {
	overTLS := r.TLS != nil || strings.HasPrefix(r.Header.Get("X-Forwarded-Proto"), "https") || s.deps.Config.SignalURL() == "wss://"+r.Host
	switch {
	case s.cfg.URL != "" && !(overTLS && isAlias(r.Host, s.cfg.URL, s.deps.Config.Ports.Signal)):
		return s.publicURL()
	case overTLS:
		return "https://" + r.Host
	}
	return "http://" + r.Host
}

// isAlias reports whether a Host header is another public name of the service. A proxy may instead have dropped the port,
// or have put the node's address or the name of its upstream there.
func isAlias(host, public string, signalPort int) bool {
	u, _ := url.Parse(public) // validated
	seen := url.URL{Host: host}
	_, notAddress := netip.ParseAddr(seen.Hostname())
	return notAddress != nil && strings.Contains(host, ".") && !strings.EqualFold(seen.Hostname(), u.Hostname()) && seen.Port() != strconv.Itoa(signalPort)
}

// publicURL returns the origin for links that are not requested by a browser.
func (s *Service) publicURL() string { return s.deps.Config.MeetingsURL() }
