package webapi

import (
	"cmp"
	"crypto/rand"
	"net/http"
	"time"

	"maille/node/meet/directory"
	meetpb "maille/proto/meet"
)

const (
	// BrowserCookie is a random value by which the service recognizes a guest after a reload.
	BrowserCookie = "maille-browser"
	// HostCookie holds the key of a host link. Its path is that of the meeting's routes.
	HostCookie = "maille-host"
	// CookieLife counts from the last use, and covers a monthly meeting across the summer.
	CookieLife = 90 * 24 * time.Hour
)

// browser returns the value of BrowserCookie, which it sets if necessary.
func (rt *Router) browser(c *Call) string {
	name := BrowserCookie
	if rt.secure(c.R) { // the prefix keeps other hosts of the same domain from planting a known value
		name = "__Host-" + name
	}
	c.browser = cmp.Or(c.browser, cookie(c.R, name))
	if c.browser == "" {
		c.browser = rand.Text()
		rt.setCookie(c, name, c.browser, "/", CookieLife)
	}
	return c.browser
}

// RememberHost stores the key of a host link in the browser.
func (rt *Router) RememberHost(c *Call, m *meetpb.Meeting) {
	rt.setCookie(c, HostCookie, directory.HostKey(m), MeetingsPath+"/"+m.Id, CookieLife)
}

// ForgetHost is the Handler that undoes RememberHost, on a shared computer.
func (rt *Router) ForgetHost(c *Call) (any, error) {
	id := c.R.PathValue("id")
	if !directory.ValidID(id) {
		return nil, ErrNotFound
	}
	rt.setCookie(c, HostCookie, "", MeetingsPath+"/"+id, -time.Second)
	return nil, nil
}

func cookie(r *http.Request, name string) string {
	if c, err := r.Cookie(name); err == nil {
		return c.Value
	}
	return ""
}

func (rt *Router) setCookie(c *Call, name, value, path string, life time.Duration) {
	http.SetCookie(c.W, &http.Cookie{
		Name: name, Value: value, Path: path, MaxAge: int(life.Seconds()),
		HttpOnly: true, Secure: rt.secure(c.R), SameSite: http.SameSiteStrictMode,
	})
}
