package web

import (
	"net/http"
	"net/url"
	"strings"
)

// policy returns the Content-Security-Policy. It allows only this node's files, and connections to and media from this
// node and the nodes in the region list. Icons are inlined in the page, so no external images are allowed.
func (p *page) policy(r *http.Request) string {
	connect := append([]string{"'self'"}, sockets(r.Host)...)
	media := []string{"'self'", "blob:"}
	if p.anyNode {
		connect, media = append(connect, "http:", "https:", "ws:", "wss:"), append(media, "http:", "https:")
	}
	for _, region := range p.regions() {
		u, err := url.Parse(region.URL)
		if err != nil || u.Host == "" || !plainHost(u.Host) {
			continue
		}
		if u.Scheme == "http" || u.Scheme == "https" {
			connect = append(connect, u.Scheme+"://"+u.Host)
			media = append(media, u.Scheme+"://"+u.Host)
			connect = append(connect, sockets(u.Host)...)
		}
	}
	return strings.Join([]string{
		"default-src 'none'",
		"script-src 'self' 'wasm-unsafe-eval'" + p.index.ScriptHashes, // WebAssembly, for package effects
		"style-src 'self'",
		"img-src 'self'",
		"media-src " + strings.Join(media, " "),
		"connect-src " + strings.Join(connect, " "),
		"base-uri 'none'",
		"form-action 'none'",
		"frame-ancestors 'none'",
	}, "; ")
}

// sockets returns both WebSocket origins of a host, because 'self' does not include them in older
// browsers.
func sockets(host string) []string {
	if !plainHost(host) {
		return nil
	}
	return []string{"ws://" + host, "wss://" + host}
}

// plainHost reports whether host is safe to put in the header, that is, whether it has no characters that could end the
// directive.
func plainHost(host string) bool {
	return host != "" && !strings.ContainsFunc(host, func(r rune) bool {
		return !(r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune(".-:[]_", r))
	})
}
