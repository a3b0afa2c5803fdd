// Package pageserver serves the meeting service's page from a machine that is not a node, and holds no credential of
// the cluster. Whoever serves the page can read an end-to-end encrypted meeting by changing it. With this server, a
// compromised node cannot.
//
// The page and all its scripts come from this binary. The API, sign-in and signalling are forwarded to a node
// (nodes.go), so that cookies stay on one origin. A node's responses are treated as hostile (response.go).
package pageserver

import (
	"cmp"
	"crypto/tls"
	"log/slog"
	"net/http"
	"net/http/httputil"
	"net/url"

	"maille/node/limits/intake"
	"maille/node/meet"
	"maille/node/meet/brand"
	"maille/node/meet/signin"
	"maille/node/web"
)

// Options configure a Handler.
type Options struct {
	// Nodes are the origins of nodes or of their load balancers. The first that accepts a connection is used.
	Nodes []*url.URL
	// TLS verifies their certificates. It may be nil.
	TLS *tls.Config
	// Providers are the origins to which signing in may redirect.
	Providers []*url.URL
	Log       *slog.Logger
}

// Server is an http.Handler.
type Server struct {
	*http.ServeMux
	transport *http.Transport
}

// forwardedRoutes are all that the page requests besides its own files, and security.txt.
var forwardedRoutes = []string{
	"GET /m/api/", "POST /m/api/", "PATCH /m/api/", "DELETE /m/api/", "GET /m/logo", signInPrefix,
	"GET " + brand.BackgroundsPath + "{index}", "GET " + brand.SecurityTxtPath,
	"GET /rtc", "/rtc/", "GET /regions.json", "GET /links.json", "GET /unresponsive.json",
}

const signInPrefix = "/auth/"

// New returns a Server, which the caller must close.
func New(o Options) *Server {
	s := &Server{http.NewServeMux(), newTransport(o.Nodes, o.TLS)}
	meet.ServePages(s.ServeMux, web.DetachedPage(meet.Bundle))
	web.ServeAssets(s.ServeMux, nil)
	s.Handle("GET /{$}", http.RedirectHandler(meet.HomePath, http.StatusSeeOther))
	proxy := &httputil.ReverseProxy{
		Transport: s.transport, Rewrite: rewrite,
		ModifyResponse: func(response *http.Response) error { return disarm(response, o.Providers) },
		ErrorLog:       slog.NewLogLogger(o.Log.Handler(), slog.LevelDebug),
		ErrorHandler: func(w http.ResponseWriter, r *http.Request, err error) {
			if r.Context().Err() == nil { // the path and the query can contain credentials
				o.Log.Warn("a request was not forwarded", "route", r.Pattern, "err", err)
			}
			w.Header().Set("Cache-Control", "no-store")
			http.Error(w, "the meeting service has not answered as expected; retry, or notify your administrator",
				http.StatusBadGateway)
		},
	}
	for _, route := range forwardedRoutes {
		s.HandleFunc(route, func(w http.ResponseWriter, r *http.Request) {
			intake.Identified(r) // the proxy keeps no body
			proxy.ServeHTTP(finalOnly{w}, r)
		})
	}
	return s
}

// Close closes the idle connections to the nodes.
func (s *Server) Close() { s.transport.CloseIdleConnections() }

// rewrite keeps the Host header, from which a node derives the origin of cookies and of sign-in.
func rewrite(r *httputil.ProxyRequest) {
	r.Out.URL.Scheme, r.Out.URL.Host, r.Out.Host = "http", anyNode, cmp.Or(r.In.Host, anyNode)
	r.Out.Header["X-Forwarded-For"] = r.In.Header["X-Forwarded-For"] // a node trusts only the hops in trusted_proxies
	r.SetXForwarded()
	if signin.OverTLS(r.In) {
		r.Out.Header.Set("X-Forwarded-Proto", "https")
	}
}
