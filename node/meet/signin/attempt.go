package signin

import (
	"net/url"
	"strings"
	"time"
)

const (
	// attemptTimeout leaves time to reset a password or to wait for a code by email.
	attemptTimeout = 30 * time.Minute
	// attemptLimit caps a browser's unfinished attempts, whose cookies accompany every request.
	attemptLimit = 4
	// nextLimit is the maximum size of the path to return to, in bytes. A host link takes about 100.
	nextLimit = 512
)

// attempt is a sign-in that a browser has started. The parameters of the flow are hashes of its secret, so a stolen code
// or ID token does not reveal the cookie that it needs (OpenID Connect Core, 15.5.2). They are longer than the 32
// characters that ProConnect requires.
type attempt struct {
	Secret string `json:"secret"`
	Next   string `json:"next"`
	Trial  string `json:"trial,omitempty"`
	Origin string `json:"origin,omitempty"` // of the redirect URI
}

func (a attempt) state() string    { return hash("state", a.Secret) }
func (a attempt) nonce() string    { return hash("nonce", a.Secret) }
func (a attempt) verifier() string { return hash("verifier", a.Secret) }

func (c cookies) saveAttempt(a attempt) {
	var states []string // oldest first (RFC 6265, 5.4)
	for _, cookie := range c.r.Cookies() {
		if state, ok := strings.CutPrefix(cookie.Name, c.prefix+attemptCookie); ok {
			states = append(states, state)
		}
	}
	if len(states) >= attemptLimit {
		c.delete(attemptCookie + states[0])
	}
	c.set(attemptCookie+a.state(), encode(a), attemptTimeout)
}

// takeAttempt returns the browser's attempt with the given state, and deletes its cookie.
func (c cookies) takeAttempt(state string) (attempt, bool) {
	a, ok := decode[attempt](c.get(attemptCookie + state))
	if !ok || a.state() != state {
		return attempt{}, false
	}
	c.delete(attemptCookie + state)
	a.Next = localPath(a.Next)
	return a, true
}

// localPath returns next if it is a path on this origin, and otherwise homePath. Browsers read a backslash as a slash,
// and skip tabs and line breaks.
func localPath(next string) string {
	unsafe := func(r rune) bool { return r <= ' ' || r > '~' || r == '\\' }
	if len(next) > nextLimit || !strings.HasPrefix(next, "/") || strings.ContainsFunc(next, unsafe) {
		return homePath
	}
	u, err := url.Parse(next)
	if err != nil || strings.HasPrefix(next, "//") || strings.Contains(u.Path, "//") || strings.Contains(u.Path, "/auth/") {
		return homePath
	}
	return next
}

// withError adds the reason for a failure to a result of localPath.
func withError(next string, why reason) string {
	u, _ := url.Parse(next) // localPath has parsed it
	q := u.Query()
	q.Set("signin_error", string(why))
	u.RawQuery = q.Encode()
	return u.String()
}
