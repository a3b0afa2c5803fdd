package console

import (
	"net"
	"net/http"
	"net/netip"
	"strings"
)

// This file protects the console from other web sites. Any page in the operator's browser can send requests to the
// console's port (CSRF). The owner of a domain can also point it at 127.0.0.1, so that the browser treats the console
// as part of that site (DNS rebinding).

// Header is required on state-changing requests. Another site can set it only if the console allows that in a CORS
// preflight response, which it never does.
const Header = "Maille-Console"

// Guard rejects requests for a host name that another site could control. After DNS rebinding that site can set any
// header but Host.
func Guard(next http.HandlerFunc) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !isIPOrLocalhost(r.Host) {
			http.Error(w, "connect to this node by its IP address, not by a host name", http.StatusMisdirectedRequest)
			return
		}
		next(w, r)
	})
}

// checkHost sets the security headers and rejects requests for a host name that a third party could control.
func checkHost(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		h := w.Header()
		h.Set("Content-Security-Policy", policy)
		h.Set("X-Content-Type-Options", "nosniff")
		h.Set("Referrer-Policy", "no-referrer") // the URL may contain a room name
		h.Set("Cross-Origin-Resource-Policy", "same-origin")
		h.Set("Cache-Control", "no-store")
		if !isIPOrLocalhost(r.Host) {
			refuse(w, http.StatusMisdirectedRequest, "the console answers only at localhost or an IP address; from another machine, use:  ssh -L 6789:127.0.0.1:6789 HOST")
			return
		}
		next.ServeHTTP(w, r)
	})
}

// isIPOrLocalhost reports whether a request's host is localhost or an IP address.
func isIPOrLocalhost(host string) bool {
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	_, err := netip.ParseAddr(strings.Trim(host, "[]"))
	return err == nil || strings.EqualFold(host, "localhost")
}

// requireSameOrigin rejects requests from pages other than the console.
func requireSameOrigin(next http.HandlerFunc) http.Handler {
	same := http.NewCrossOriginProtection()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := same.Check(r); err != nil || r.Header.Get(Header) == "" {
			refuse(w, http.StatusForbidden, "only the console may send this request; from the command line, use:  maille node drain")
			return
		}
		next(w, r)
	})
}
