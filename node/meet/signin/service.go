// Package signin signs users in with OpenID Connect's authorization code flow, and keeps their sessions.
//
// An attempt to sign in lives in a cookie (attempt.go), so any node can complete it and anonymous requests store
// nothing. A session is a cookie whose hash is in the cluster's store (session.go), so it depends on no signing key and
// can be revoked, also by the provider (logout.go). The provider (provider.go) is contacted only to sign in and out.
//
// A logout at the provider, a user's sign-out and an operator's need no quorum. They succeed once every reachable node
// has disconnected the calls, and fail if one has not confirmed that within 4 s. A node that is cut off disconnects
// them when the partition heals.
package signin

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync/atomic"
	"time"

	"maille/node/clientaddr"
	"maille/node/config"
	"maille/node/limits/destination"
	"maille/node/store"
	adminpb "maille/proto/admin"
	meshpb "maille/proto/mesh"
)

// Operators register callbackPath, signedOutPath and logoutPath with their provider, so these must not change.
const (
	signInPath    = "/auth/signin"
	callbackPath  = "/auth/callback"
	signOutPath   = "/auth/signout"
	signedOutPath = "/auth/signedout"
	logoutPath    = "/auth/backchannel-logout"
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
	errNotAllowed  reason = "not_allowed" // by oidc.allowed_domains and allowed_claims
)

// Options holds what sign-in needs from the node.
type Options struct {
	Config *config.Config
	Log    *slog.Logger
	Store  *store.Store
	HTTP   *http.ServeMux
	// Now returns this node's time.
	Now func() time.Time
	// Dial connects to the provider.
	Dial destination.Dial
	// Origin returns the scheme and host at which a browser reaches the service.
	Origin func(*http.Request) string
}

// Service is safe for concurrent use. A nil *Service has no users.
type Service struct {
	opts     Options
	provider *provider
	sessions sessions
	limiter  limiter
	trials   *store.Table[*adminpb.SignInTest]
	endCalls func(context.Context, []*meshpb.Entry) error // see OnEnd

	failedLogout atomic.Pointer[failedLogout] // the latest
}

// New registers the routes under /auth/, or returns nil if there is no issuer.
func New(o Options) *Service {
	cfg := o.Config.Meetings.OIDC
	if cfg.Issuer == "" {
		return nil
	}
	s := &Service{
		opts: o, sessions: openSessions(o.Store, cfg, o.Config.SignInLife()), limiter: newLimiter(),
		endCalls: func(context.Context, []*meshpb.Entry) error { return nil },
		trials:   store.NewTable[*adminpb.SignInTest](o.Store, trialKind, nil),
		provider: newProvider(cfg, o.Config.Name, o.Config.OutboundProxy, o.Dial),
	}
	o.HTTP.Handle("GET "+signInPath, private(s.signIn))
	o.HTTP.Handle("GET "+callbackPath, private(s.callback))
	o.HTTP.Handle("POST "+signOutPath, http.NewCrossOriginProtection().Handler(private(s.signOut)))
	o.HTTP.Handle("GET "+signedOutPath, http.RedirectHandler(homePath, http.StatusSeeOther))
	o.HTTP.Handle("POST "+logoutPath, private(s.backChannelLogout))
	return s
}

func (s *Service) rules() config.OIDC { return s.opts.Config.Current().Meetings.OIDC }

// Problems returns what `maille status` must report.
func (s *Service) Problems() []*adminpb.Problem {
	if s == nil {
		return nil
	}
	out := append(s.provider.problems(), s.logoutProblems()...)
	for _, rule := range s.rules().DeadRules() {
		out = append(out, &adminpb.Problem{Node: s.opts.Config.Name, Text: rule.Problem, Next: rule.Correction})
	}
	return out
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
		return found.current(s.rules())
	}
	return nil
}

func (s *Service) signIn(w http.ResponseWriter, r *http.Request) {
	q, origin := r.URL.Query(), s.opts.Origin(r)
	if target := detour(r, origin); target != "" {
		redirect(w, target)
		return
	}
	a := attempt{Secret: rand.Text(), Next: localPath(q.Get("next")), Trial: s.trial(q.Get("test")), Origin: origin}
	target, err := s.provider.signInURL(a, origin+callbackPath, s.rules().ACR)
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
	id, err := s.authenticate(r, a)
	if s.trial(a.Trial) != "" {
		s.finishTrial(w, a.Trial, id, err)
		return
	}
	if err == nil {
		err = s.startSession(w, r, a, id)
	}
	if err != nil {
		s.fail(w, a.Next, err)
		return
	}
	redirect(w, a.Next)
}

// authenticate redeems the authorization code.
func (s *Service) authenticate(r *http.Request, a attempt) (*identity, error) {
	q := r.URL.Query()
	switch refusal := q.Get("error"); {
	case refusal == "server_error" || refusal == "temporarily_unavailable":
		return nil, fmt.Errorf("%w: %s", errUnavailable, refusal)
	case refusal != "":
		return nil, fmt.Errorf("%w: %s%s: %s", errDenied, refusal, s.provider.suspectPKCE(refusal),
			q.Get("error_description"))
	case q.Has("iss") && q.Get("iss") != s.rules().Issuer: // RFC 9207
		return nil, errors.New("the response comes from another issuer")
	case q.Get("code") == "" || len(q.Get("code")) > codeLimit:
		return nil, errors.New("the response has no usable code")
	}
	if !s.limiter.acquire(clientaddr.Of(r).Client(s.opts.Config.TrustsProxy), time.Now()) {
		return nil, fmt.Errorf("%w: too many attempts", errUnavailable)
	}
	defer s.limiter.release()
	return s.provider.redeem(r.Context(), a, q.Get("code"), a.Origin+callbackPath)
}

func (s *Service) startSession(w http.ResponseWriter, r *http.Request, a attempt, id *identity) error {
	cfg := s.rules()
	f := factsOf(cfg, id.claims)
	switch may := f.rights(cfg); {
	case !f.hasLevel(cfg):
		return fmt.Errorf("%w: %s", errLevel, may.signIn.why)
	case !may.signIn.ok:
		return fmt.Errorf("%w: %s", errNotAllowed, may.signIn.why)
	case !may.create.ok && s.limiter.mayLog(time.Now()):
		s.opts.Log.Info("a user has signed in, but cannot create meetings",
			"why", may.create.why, "next", "maille meeting test-sign-in")
	}
	jar := s.cookies(w, r)
	previous := s.sessions.find(r.Context(), jar.get(sessionCookie))
	user := userOf(cfg, id.claims)
	key := sessionKey(user.ID, id.issued, a.nonce(), id.providerSession)
	value, err := s.sessions.start(key, user, f, previous)
	if err != nil {
		return err
	}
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
	w.Header().Set("Content-Type", "application/json")
	if key, repeated := s.sessions.end(r.Context(), jar.get(sessionCookie)); key != "" {
		if err := s.endCallsOf(r, key, repeated); err != nil { // the browser keeps its cookies, so that it can retry
			w.WriteHeader(http.StatusServiceUnavailable)
			_ = json.NewEncoder(w).Encode(map[string]string{"code": "unavailable", "message": "you are signed out, but a call may continue; retry"})
			return
		}
		if logout := s.provider.signOutURL(jar.get(hintCookie), s.opts.Origin(r)+signedOutPath); logout != "" {
			target = logout
		}
	}
	jar.delete(sessionCookie)
	jar.delete(hintCookie)
	_ = json.NewEncoder(w).Encode(map[string]string{"redirect": target})
}

// endCallsOf limits the rate of repeated sign-outs, because each causes a call to every node.
func (s *Service) endCallsOf(r *http.Request, session string, repeated bool) error {
	if repeated && !s.limiter.mayRepeat(UserOf(session), time.Now()) {
		return errUnavailable
	}
	err := s.endCalls(r.Context(), s.sessions.hashes.EntriesOf(session))
	if err != nil && s.limiter.mayLog(time.Now()) {
		s.opts.Log.Warn("a call may continue after a sign-out", "err", err)
	}
	return err
}

func (s *Service) fail(w http.ResponseWriter, next string, err error) {
	why, ok := errors.AsType[reason](err)
	if !ok {
		why = errInvalid
	}
	if s.limiter.mayLog(time.Now()) {
		s.opts.Log.Info("sign-in failed", "err", excerpt(err))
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
