package signin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/types/known/wrapperspb"

	"maille/node/store"
	adminpb "maille/proto/admin"
	meshpb "maille/proto/mesh"
)

// This file implements OpenID Connect Back-Channel Logout 1.0. A logout is stored as an entry of its own, because the
// node that receives it may not have the session yet, and a call can outlive its session's entry.

const (
	// logoutBodyLimit is several times a token with an RSA signature of 4096 bits, in bytes.
	logoutBodyLimit = 16 << 10
	// providerSessionSize is the number of characters that a session's key has of the hash of the provider's session
	// ID. They hold 60 bits, so a logout matches one of 600,000 other sessions once in 10^12 times.
	providerSessionSize = 10
)

// logoutKind has the issue time of the latest logout token in Unix seconds, by each of its subjects. It is the
// provider's time, like that in a session's key, so clock skew does not matter.
func logoutKind(sessionLife time.Duration) store.Kind {
	return store.Kind{
		Name: "logouts at the provider", Prefix: "logout/", MaxEntries: 800_000, MaxBytes: 32 << 20,
		Life: max(sessionLife, signOutKind.Life),
	}
}

// logout is a verified logout token. It ends the sessions whose ID token was issued no later than itself, so a replay
// does no harm.
type logout struct {
	// At most one of these is empty. Without a providerSession, the logout applies to all sessions of the user.
	user, providerSession string
	issued                time.Time
}

// providerSessionID shortens the claim sid, which may be "".
func providerSessionID(issuer, sid string) string {
	if sid == "" {
		return ""
	}
	return hash("sid", issuer, sid)[:providerSessionSize]
}

// subjectsOf returns the IDs under which a logout can apply to a session: its user's, and that of its session at the
// provider.
func subjectsOf(session string) []string {
	user := UserOf(session)
	start := min(len(keyAt(user, time.Unix(0, 0)))+nonceKeySize, len(session))
	return []string{user, cmp.Or(session[start:], unidentified(user))}
}

// unidentified stands for the sessions of a user whose key has no sid of the provider.
func unidentified(user string) string { return user + "/" }

// subjects is the counterpart of subjectsOf. In doubt a session ends, because the user can sign in again.
func (l logout) subjects() []string {
	if l.user == "" || l.providerSession == "" {
		return []string{cmp.Or(l.providerSession, l.user)}
	}
	return []string{l.providerSession, unidentified(l.user)}
}

// startedBy reports whether the ID token of a session was issued in a given second, or earlier.
func startedBy(session string, t time.Time) bool {
	return session < keyAt(UserOf(session), t.Add(time.Second))
}

func (l logout) ends(session string) bool {
	named := func(subject string) bool { return slices.Contains(l.subjects(), subject) }
	return startedBy(session, l.issued) && slices.ContainsFunc(subjectsOf(session), named)
}

// loggedOut reports whether a stored logout applies to a session.
func (s sessions) loggedOut(session string) bool {
	for _, subject := range subjectsOf(session) {
		issued, ok := s.logouts.Get(subject)
		if ok && startedBy(session, time.Unix(issued.Value, 0)) {
			return true
		}
	}
	return false
}

// logOut needs no quorum, and returns the entries that record the logout. It also revokes each session that it can find,
// which also works while the table of logouts is full.
func (s sessions) logOut(l logout) (entries []*meshpb.Entry, err error) {
	var keys []string
	if l.user != "" {
		for _, row := range s.hashes.List(l.user + "/") {
			if isLive(row.Value.Value) && l.ends(row.ID) {
				s.revoke(row.ID)
				keys = append(keys, row.ID)
			}
		}
	}
	for _, subject := range l.subjects() {
		if latest, _ := s.logouts.Get(subject); latest.GetValue() < l.issued.Unix() {
			err = cmp.Or(err, s.logouts.Put(subject, wrapperspb.Int64(l.issued.Unix())))
		}
	}
	return append(s.hashes.EntriesOf(keys...), s.logouts.EntriesOf(l.subjects()...)...), err
}

// backChannelLogout answers 400 to any failure, as section 2.8 requires. It has no limit per address, because behind a
// proxy a flood could then block the provider's requests.
func (s *Service) backChannelLogout(w http.ResponseWriter, r *http.Request) {
	r.Body = http.MaxBytesReader(w, r.Body, logoutBodyLimit)
	genuine, err := s.applyLogout(r.Context(), strings.TrimSpace(r.PostFormValue("logout_token")))
	if err == nil {
		return
	}
	if genuine || errors.Is(err, errUnavailable) {
		s.failedLogout.Store(&failedLogout{at: time.Now(), why: excerpt(err)})
	}
	if s.limiter.mayLog(time.Now()) {
		s.opts.Log.Info("a back-channel logout failed", "err", excerpt(err))
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(http.StatusBadRequest)
	_, _ = fmt.Fprintln(w, `{"error":"invalid_request"}`) // fails only if the client has gone
}

// applyLogout also reports whether the provider has signed the token as a logout, even if it is not acceptable.
func (s *Service) applyLogout(ctx context.Context, token string) (genuine bool, err error) {
	if token == "" {
		return false, errors.New("the request has no logout_token, or is too large")
	}
	l, genuine, err := s.provider.verifyLogout(ctx, token)
	if err != nil {
		return genuine, err
	}
	entries, err := s.sessions.logOut(l)
	return true, cmp.Or(err, s.endCalls(ctx, entries))
}

// failedLogout is one that the provider has sent, or may have. Without a retry, only an operator can end its sessions.
type failedLogout struct {
	at  time.Time
	why string
}

func (s *Service) logoutProblems() []*adminpb.Problem {
	failed := s.failedLogout.Load()
	if failed == nil || time.Since(failed.at) >= problemTTL {
		return nil
	}
	return []*adminpb.Problem{{
		Node: s.opts.Config.Name, Text: "a user may still be signed in after a logout at the provider: " + failed.why,
		Next: "check the provider's back-channel logout and its clock; maille user sign-out ends a user's sessions",
	}}
}
