package console

import (
	"net"
	"net/http"
	"net/netip"
	"strings"
)

// This file protects the admin port from other web sites. Any page in the operator's browser can send requests to
// that port (CSRF). The owner of a domain can also point it at 127.0.0.1, so that the browser treats the console
// as part of that site (DNS rebinding).

// Header is required on state-changing requests. Another site can set it only if the console allows that in a CORS
// preflight response, which it never does.
const Header = "Maille-Console"

// Guard sets the security headers and rejects requests that another site can have sent. After DNS rebinding that site
// can set any header but Host.
func Guard(next http.HandlerFunc) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer") // the URL may contain a room name
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Cache-Control", "no-store")
		host := r.Host
		if name, _, err := net.SplitHostPort(host); err == nil {
			host = name
		}
		switch {
		case !isIPOrLocalhost(host):
			refuse(w, http.StatusMisdirectedRequest, "the admin port answers only at localhost or an IP address; "+
				"from another machine, use:  ssh -L 6789:127.0.0.1:6789 root@HOST")
		case fromOtherOrigin(r):
			refuse(w, http.StatusForbidden,
				"the admin port does not answer other web pages; enter this URL in the address bar")
		default:
			next(w, r)
		}
	})
}

func isIPOrLocalhost(host string) bool {
	_, err := netip.ParseAddr(strings.Trim(host, "[]"))
	return err == nil || strings.EqualFold(host, "localhost")
}

// fromOtherOrigin reports whether a browser sent the request for another page. Links to the console's page are allowed.
// Unlike http.CrossOriginProtection it covers GET, which starts a CPU profile and downloads the snapshot.
func fromOtherOrigin(r *http.Request) bool {
	switch r.Header.Get("Sec-Fetch-Site") {
	case "same-origin", "none":
		return false
	case "": // not a browser, or an old one
		origin := r.Header.Get("Origin")
		return origin != "" && origin != "http://"+r.Host
	}
	return r.Method != http.MethodGet || r.Header.Get("Sec-Fetch-Mode") != "navigate" || r.URL.Path != "/" && r.URL.Path != "/console/"
}

// requireHeader rejects requests without Header, such as forms in browsers that do not name their origin.
func requireHeader(next http.HandlerFunc) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Header.Get(Header) == "" {
			refuse(w, http.StatusForbidden,
				"only the console may send this request; from the command line, use:  maille node drain")
			return
		}
		next(w, r)
	})
}
