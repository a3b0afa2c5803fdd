// Package signin signs users in with OpenID Connect's authorization code flow, and keeps their sessions.
//
// An attempt to sign in lives in a cookie (attempt.go), so any node can complete it and anonymous requests store
// nothing. A session is a cookie whose hash is in the cluster's store (session.go), so it depends on no signing key and
// can be revoked. The provider (provider.go) is contacted only to sign in and out.
package signin

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"time"

	"maille/node/clientaddr"
	"maille/node/config"
	"maille/node/feature"
)

// Operators register callbackPath and signedOutPath with their provider, so these must not change.
const (
	signInPath    = "/auth/signin"
	callbackPath  = "/auth/callback"
	signOutPath   = "/auth/signout"
	signedOutPath = "/auth/signedout"
	homePath      = "/m/"
)

// codeLimit is the maximum size of an authorization code, in bytes. Microsoft Entra's take about 2 kB.
const codeLimit = 8 << 10

// reason is why an attempt failed. The page receives it as the query parameter signin_error.
type reason string

func (r reason) Error() string { return string(r) }

const (
	errUnavailable reason = "unavailable" // retrying later may help
	errDenied      reason = "denied"      // the user canceled, or the provider refused
	errExpired     reason = "expired"     // this browser has no such attempt
	errInvalid     reason = "invalid"     // the provider's answer is not acceptable
	errLevel       reason = "level"       // the authentication level is not one of oidc.acr
)

// Service is safe for concurrent use. A nil *Service has no users.
type Service struct {
	deps     feature.Deps
	cfg      config.OIDC
	origin   func(*http.Request) string
	provider *provider
	sessions sessions
	limiter  limiter
}

// New registers the routes under /auth/, or returns nil if cfg has no issuer. origin returns the scheme and host at which
// a browser reaches the service.
func New(d feature.Deps, cfg config.OIDC, origin func(*http.Request) string) *Service {
	if cfg.Issuer == "" {
		return nil
	}
	s := &Service{deps: d, cfg: cfg, origin: origin, provider: newProvider(d, cfg), sessions: openSessions(d.Store, cfg), limiter: newLimiter()}
	d.HTTP.Handle("GET "+signInPath, private(s.signIn))
	d.HTTP.Handle("GET "+callbackPath, private(s.callback))
	d.HTTP.Handle("POST "+signOutPath, http.NewCrossOriginProtection().Handler(private(s.signOut)))
	d.HTTP.Handle("GET "+signedOutPath, http.RedirectHandler(homePath, http.StatusSeeOther))
	d.Problems(s.provider.problems)
	return s
}

// private keeps responses out of caches, and meeting links out of the provider's logs.
func private(next http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("Referrer-Policy", "no-referrer")
		next(w, r)
	}
}

// User returns the user who is signed in, or nil. It needs neither the provider nor a quorum.
func (s *Service) User(r *http.Request) *User {
	if s == nil {
		return nil
	}
	if found := s.sessions.find(r.Context(), s.cookies(nil, r).get(sessionCookie)); found != nil {
		return &found.User
	}
	return nil
}

func (s *Service) signIn(w http.ResponseWriter, r *http.Request) {
	a := attempt{Secret: rand.Text(), Next: localPath(r.URL.Query().Get("next"))}
	target, err := s.provider.signInURL(a, s.origin(r)+callbackPath)
	if err != nil {
		s.fail(w, a.Next, err)
		return
	}
	s.cookies(w, r).saveAttempt(a)
	redirect(w, target)
}

func (s *Service) callback(w http.ResponseWriter, r *http.Request) {
	a, ok := s.cookies(w, r).takeAttempt(r.URL.Query().Get("state"))
	if !ok {
		s.fail(w, homePath, fmt.Errorf("%w: the browser has no cookie for this attempt", errExpired))
		return
	}
	if err := s.complete(w, r, a); err != nil {
		s.fail(w, a.Next, err)
		return
	}
	redirect(w, a.Next)
}

// complete redeems the authorization code and starts a session.
func (s *Service) complete(w http.ResponseWriter, r *http.Request, a attempt) error {
	q := r.URL.Query()
	switch refusal := q.Get("error"); {
	case refusal == "server_error" || refusal == "temporarily_unavailable":
		return fmt.Errorf("%w: %s", errUnavailable, refusal)
	case refusal != "":
		return fmt.Errorf("%w: %s: %s", errDenied, refusal, q.Get("error_description"))
	case q.Has("iss") && q.Get("iss") != s.cfg.Issuer: // RFC 9207
		return errors.New("the response comes from another issuer")
	case q.Get("code") == "" || len(q.Get("code")) > codeLimit:
		return errors.New("the response has no usable code")
	}
	if !s.limiter.acquire(clientaddr.Of(r).Client(s.deps.Config.TrustsProxy), time.Now()) {
		return fmt.Errorf("%w: too many attempts", errUnavailable)
	}
	defer s.limiter.release()
	id, err := s.provider.redeem(r.Context(), a, q.Get("code"), s.origin(r)+callbackPath)
	if err != nil {
		return err
	}
	value, err := s.sessions.start(userOf(s.cfg, id.claims), id.issued, a.nonce())
	if err != nil {
		return err
	}
	jar := s.cookies(w, r)
	s.sessions.end(r.Context(), jar.get(sessionCookie))
	jar.set(sessionCookie, value, s.sessions.life)
	if len(id.token) <= hintLimit {
		jar.set(hintCookie, id.token, s.sessions.life)
	} else {
		jar.delete(hintCookie)
	}
	return nil
}

// signOut returns the URL instead of redirecting to it, because the page's CSP allows no form to leave its origin.
func (s *Service) signOut(w http.ResponseWriter, r *http.Request) {
	jar, target := s.cookies(w, r), homePath
	if s.sessions.end(r.Context(), jar.get(sessionCookie)) {
		if logout := s.provider.signOutURL(jar.get(hintCookie), s.origin(r)+signedOutPath); logout != "" {
			target = logout
		}
	}
	jar.delete(sessionCookie)
	jar.delete(hintCookie)
	w.Header().Set("Content-Type", "application/json")
	_ = json.NewEncoder(w).Encode(map[string]string{"redirect": target})
}

func (s *Service) fail(w http.ResponseWriter, next string, err error) {
	why, ok := errors.AsType[reason](err)
	if !ok {
		why = errInvalid
	}
	if s.limiter.mayLog(time.Now()) {
		s.deps.Log.Info("sign-in failed", "err", excerpt(err))
	}
	redirect(w, withError(next, why))
}

// excerpt shortens an error, which can quote a whole response.
func excerpt(err error) string { return displayText(err.Error(), 300) }

// redirect sends exactly the target that was validated. http.Redirect would normalise it first.
func redirect(w http.ResponseWriter, target string) {
	w.Header().Set("Location", target)
	w.WriteHeader(http.StatusSeeOther)
}
