package feed

import (
	"net/http"
	"net/http/cookiejar"
	"net/url"
	urlpath "path"
	"strings"
	"sync"

	"golang.org/x/net/publicsuffix"
)

// maxCookies and maxCookieSize (in bytes, with the host and the path) exceed what RFC 6265 section 6.1 asks for one domain.
const (
	maxCookies    = 256
	maxCookieSize = 8 << 10
)

// cookieJar adds limits to the standard library's, which has none.
type cookieJar struct {
	*cookiejar.Jar

	mu    sync.Mutex // guards known
	known map[string]bool
}

func newCookieJar() *cookieJar {
	unlimited, _ := cookiejar.New(&cookiejar.Options{PublicSuffixList: publicsuffix.List}) // it never fails
	return &cookieJar{Jar: unlimited, known: make(map[string]bool)}
}

func (j *cookieJar) SetCookies(u *url.URL, cookies []*http.Cookie) {
	j.mu.Lock()
	defer j.mu.Unlock()
	for _, c := range cookies {
		scope := c.Path
		if !strings.HasPrefix(scope, "/") { // RFC 6265 section 5.2.4
			scope, _ = urlpath.Split(u.Path)
		}
		id := strings.Join([]string{u.Host, c.Domain, scope, c.Name}, ";")
		if len(id)+len(c.Raw) <= maxCookieSize && (j.known[id] || len(j.known) < maxCookies) {
			j.known[id] = true
			j.Jar.SetCookies(u, []*http.Cookie{c})
		}
	}
}
