package signin

import (
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"net/http"
	"strings"
	"time"
)

const (
	sessionCookie = "maille-session"
	// hintCookie holds the ID token, which the provider wants back at sign-out.
	hintCookie = "maille-hint"
	// attemptCookie is followed by the attempt's state, so that two tabs can sign in concurrently.
	attemptCookie = "maille-signin-"

	// cookieLimit is the size that browsers support, in bytes (RFC 6265, 6.1).
	cookieLimit = 4096
	// hintLimit keeps the headers of the callback's response within nginx's default buffer of 4 KiB.
	hintLimit = 2400
)

// cookies reads the cookies of a request and sets those of its response.
type cookies struct {
	w http.ResponseWriter
	r *http.Request
	// prefix is "__Host-" over HTTPS, which keeps other hosts of the same domain from planting a cookie.
	prefix string
}

func (s *Service) cookies(w http.ResponseWriter, r *http.Request) cookies {
	if strings.HasPrefix(s.opts.Origin(r), "https:") {
		return cookies{w, r, "__Host-"}
	}
	return cookies{w, r, ""}
}

func (c cookies) get(name string) string {
	if cookie, err := c.r.Cookie(c.prefix + name); err == nil && len(cookie.Value) <= cookieLimit {
		return cookie.Value
	}
	return ""
}

// set uses SameSite=Lax, because the provider's redirect and an invitation in an email are cross-site navigations.
func (c cookies) set(name, value string, life time.Duration) {
	http.SetCookie(c.w, &http.Cookie{
		Name: c.prefix + name, Value: value, Path: "/", MaxAge: int(life.Seconds()),
		HttpOnly: true, Secure: c.prefix != "", SameSite: http.SameSiteLaxMode,
	})
}

func (c cookies) delete(name string) { c.set(name, "", -time.Second) }

func encode[T attempt | session](v T) string {
	b, _ := json.Marshal(v) // cannot fail for these types
	return base64.RawURLEncoding.EncodeToString(b)
}

func decode[T attempt | session](value string) (v T, ok bool) {
	b, err := base64.RawURLEncoding.DecodeString(value)
	ok = err == nil && json.Unmarshal(b, &v) == nil
	return v, ok
}

// shortHashSize is the number of characters of a hash that hold 128 bits.
const shortHashSize = 22

// hash returns 43 URL-safe characters. Only the last part may contain NUL.
func hash(parts ...string) string {
	sum := sha256.Sum256([]byte(strings.Join(parts, "\x00")))
	return base64.RawURLEncoding.EncodeToString(sum[:])
}
