package https

import (
	"fmt"
	"net/http"
	"net/url"

	"maille/node/config"
)

// Redirect serves https.redirect_port. It ignores the Host header, so that it cannot lead to another site.
func Redirect(h config.HTTPS) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		target := url.URL{Scheme: "https", Host: h.Authority(), Path: r.URL.Path, RawPath: r.URL.RawPath, RawQuery: r.URL.RawQuery}
		w.Header().Set("Connection", "close")
		http.Redirect(w, r, target.String(), http.StatusMovedPermanently)
	})
}

// Strict adds the header of https.hsts_days. Browsers ignore it over plain HTTP (RFC 6797, 8.1), so it also works behind a
// proxy that terminates TLS.
func Strict(h config.HTTPS, next http.Handler) http.Handler {
	if h.HSTSDays == 0 {
		return next
	}
	value := fmt.Sprint("max-age=", int64(h.HSTSDays)*24*3600)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Strict-Transport-Security", value)
		next.ServeHTTP(w, r)
	})
}
