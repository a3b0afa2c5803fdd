package signin

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"time"

	"google.golang.org/protobuf/types/known/wrapperspb"

	"maille/node/config"
	"maille/node/meet/names"
	"maille/node/store"
)

const (
	// sessionLimit caps the sessions of one user. A further sign-in ends the oldest.
	sessionLimit = 50
	// replicationTimeout is how long after its start a session may still be on its way from another node. It includes
	// the clock skew between nodes.
	replicationTimeout = 2 * time.Second
	// nonceKeySize is enough of a nonce to tell apart one user's sign-ins within a second.
	nonceKeySize = 8
	// sessionPrefix starts the store keys of sessions.
	sessionPrefix = "signin/"
)

// session is the content of the session cookie. The store has only its hash, which proves that a node issued it.
type session struct {
	User
	Key       string `json:"key"`
	Secret    string `json:"secret"`
	StartedMs int64  `json:"started"`
	Facts     *facts `json:"facts,omitempty"` // a stored session may lack them
}

// current returns the user under the rules as they are now, or nil if these no longer allow the session.
func (s *session) current(cfg config.OIDC) *User {
	u, f := s.User, cmp.Or(s.Facts, &facts{Address: s.Email, Verified: true})
	if s.Facts == nil { // its level and claims were checked at sign-in
		cfg.ACR = nil
		if s.MayCreate {
			cfg.CreatorDomains = []string{"*"}
		}
	}
	if !u.apply(cfg, *f) {
		return nil
	}
	u.Name = names.WithoutAddress(cmp.Or(u.Name, u.Address)) // v1.4.0 and earlier put addresses there
	u.Session, u.SignedIn = s.Key, time.UnixMilli(s.StartedMs)
	return &u
}

type sessions struct {
	// hashes is keyed by sessionKey. A replayed ID token therefore finds its entry, which outlives the token's
	// acceptance. The hash is empty after sign-out; see also replacedBy.
	hashes   *store.Table[*wrapperspb.StringValue]
	signOuts *store.Table[*wrapperspb.Int64Value]
	logouts  *store.Table[*wrapperspb.Int64Value]
	cfg      config.OIDC
	life     time.Duration
}

func openSessions(s *store.Store, cfg config.OIDC, life time.Duration) sessions {
	kind := store.Kind{ // an entry takes up to 82 bytes
		Name: "sign-in sessions", Prefix: sessionPrefix, MaxEntries: 600_000, MaxBytes: 48 << 20,
		Life: max(life, 2*tokenAgeLimit),
	}
	return sessions{
		cfg: cfg, life: life, hashes: store.NewTable[*wrapperspb.StringValue](s, kind, nil),
		signOuts: store.NewTable[*wrapperspb.Int64Value](s, signOutKind, nil),
		logouts:  store.NewTable[*wrapperspb.Int64Value](s, logoutKind(life), nil),
	}
}

// hash covers the provider and the client, so that replacing either ends all sessions.
func (s sessions) hash(cookie string) string {
	return hash(s.cfg.Issuer, s.cfg.ClientID, cookie)[:shortHashSize]
}

// keyAt sorts a user's sessions by age.
func keyAt(user string, issued time.Time) string {
	return fmt.Sprintf("%s/%010d", user, issued.Unix())
}

// sessionKey derives a session's key from its ID token. providerSession may be "".
func sessionKey(user string, issued time.Time, nonce, providerSession string) string {
	return keyAt(user, issued) + nonce[:nonceKeySize] + providerSession
}

// start returns the cookie of a new session, and ends the browser's previous one, which may be nil. It needs no quorum.
func (s sessions) start(key string, user User, f facts, previous *session) (cookie string, err error) {
	now := time.Now()
	if s.loggedOut(key) {
		return "", fmt.Errorf("%w: the user has logged out at the provider meanwhile", errExpired)
	}
	if _, used := s.hashes.Get(key); used {
		return "", errors.New("the ID token has been used before")
	}
	if others := s.hashes.List(user.ID + "/"); len(others) >= sessionLimit {
		if others[0].ID >= keyAt(user.ID, now.Add(-tokenAgeLimit)) { // this also limits the rate of one user's writes
			return "", fmt.Errorf("%w: the user has signed in %d times within %v", errUnavailable, sessionLimit, tokenAgeLimit)
		}
		s.hashes.Delete(others[0].ID)
	}
	cookie = encode(session{User: user, Facts: &f, Key: key, Secret: rand.Text(), StartedMs: now.UnixMilli()})
	if err := s.hashes.Put(key, wrapperspb.String(s.hash(cookie))); err != nil {
		return "", fmt.Errorf("%w: %w", errUnavailable, err)
	}
	if previous != nil && previous.ID == user.ID {
		// Its calls can outlast both sessions. The quota applies only to new entries.
		_ = s.hashes.PutFor(previous.Key, wrapperspb.String(replacedBy+key), logoutKind(s.life).Life)
	} else if previous != nil {
		s.revoke(previous.Key)
	}
	return cookie, nil
}

// find returns nil unless cookie belongs to a current session.
func (s sessions) find(ctx context.Context, cookie string) *session {
	found, ok := decode[session](cookie)
	age := time.Since(time.UnixMilli(found.StartedMs))
	if !ok || age >= s.life {
		return nil
	}
	stored, ok := s.hashes.Get(found.Key)
	if !ok && age.Abs() < replicationTimeout {
		ctx, cancel := context.WithTimeout(ctx, replicationTimeout)
		defer cancel()
		stored, _ = s.hashes.Await(ctx, found.Key)
	}
	if subtle.ConstantTimeCompare([]byte(stored.GetValue()), []byte(s.hash(cookie))) != 1 || s.loggedOut(found.Key) {
		return nil
	}
	return &found
}

// end revokes a session on all nodes, and returns its key, or "". repeated is true if it had been revoked before, in
// which case nothing proves that the cookie is genuine.
func (s sessions) end(ctx context.Context, cookie string) (key string, repeated bool) {
	if found := s.find(ctx, cookie); found != nil {
		s.revoke(found.Key)
		return found.Key, false
	}
	claimed, _ := decode[session](cookie)
	if stored, ok := s.hashes.Get(claimed.Key); ok && stored.Value == "" {
		return claimed.Key, true
	}
	return "", false
}
