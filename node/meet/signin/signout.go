package signin

import (
	"cmp"
	"context"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"maille/node/store"
	meshpb "maille/proto/mesh"
)

// Passes and room tokens derive from a session, and can outlive it. This file says whether they still count.

// signOutKind has the time at which an operator last signed out each user, in Unix milliseconds. It covers the sessions
// that had lapsed by then. An entry outlives every pass, and every token that is no longer renewed.
var signOutKind = store.Kind{
	Name: "sign-outs", Prefix: "signout/", MaxEntries: 200_000, MaxBytes: 16 << 20, Life: 24 * time.Hour,
	Operator: true,
}

const (
	// Everyone replaces the user's ID in the sign-out of a restored snapshot.
	Everyone = "*"
	// replacedBy starts the hash of a session whose browser has signed in again as the same user. The key of the new
	// session follows. Calls that derive from the old one continue until the new one ends.
	replacedBy = "="
	// lapseGrace is how long a call, or anything else that derives from a session, can outlast it. It is the longest life
	// of a pass, so that no meeting is interrupted. It also ends the calls of an account that was disabled without a logout.
	lapseGrace = 12 * time.Hour
)

// UserOf returns the ID of the user to whom a User.Session belongs.
func UserOf(session string) string {
	user, _, _ := strings.Cut(session, "/")
	return user
}

// latest follows a session to the one that has replaced it in its browser, if any. stored is nil if that has lapsed.
func (s sessions) latest(session string) (key string, stored *wrapperspb.StringValue) {
	for range sessionLimit {
		stored, ok := s.hashes.Get(session)
		if !ok {
			break
		}
		next, replaced := strings.CutPrefix(stored.Value, replacedBy)
		if !replaced {
			return session, stored
		}
		session = next
	}
	return session, nil
}

// Subjects returns the IDs with which WatchSignOuts can report the end of a User.Session, which may be "".
func (s *Service) Subjects(session string) []string {
	if s == nil || session == "" {
		return nil
	}
	session, _ = s.sessions.latest(session)
	return subjectsOf(session)
}

// Ended reports whether this node knows that a User.Session was signed out, or lapsed more than lapseGrace ago.
func (s *Service) Ended(session string) bool {
	if s == nil || session == "" {
		return false
	}
	session, stored := s.sessions.latest(session)
	if stored != nil {
		return stored.Value == "" || s.sessions.loggedOut(session)
	}
	if startedBy(session, s.opts.Now().Add(-s.sessions.life-lapseGrace-tokenAgeLimit)) {
		return true
	}
	for _, who := range []string{UserOf(session), Everyone} {
		at, ok := s.sessions.signOuts.Get(who)
		if ok && startedBy(session, time.UnixMilli(at.Value)) {
			return true
		}
	}
	return s.sessions.loggedOut(session)
}

// WatchSignOuts calls fn with one of the Subjects of a session that may have ended, or been replaced.
func (s *Service) WatchSignOuts(fn func(subject string)) {
	if s == nil {
		return
	}
	s.sessions.signOuts.Watch(fn)
	s.sessions.logouts.Watch(fn)
	s.sessions.hashes.Watch(func(session string) {
		if stored, ok := s.sessions.hashes.Get(session); !ok || !isLive(stored.Value) || s.Ended(session) {
			fn(UserOf(session))
		}
	})
}

func isLive(hash string) bool { return hash != "" && !strings.HasPrefix(hash, replacedBy) }

// Sessions lists a user's current sessions.
func (s *Service) Sessions(user string) (keys []string) {
	if s == nil {
		return nil
	}
	for _, row := range s.sessions.hashes.List(user + "/") {
		if isLive(row.Value.Value) && !s.sessions.loggedOut(row.ID) {
			keys = append(keys, row.ID)
		}
	}
	return keys
}

// SignOut ends all sessions of a user, and all that derives from them or from earlier ones. It returns once their calls
// have ended, and needs no quorum.
func (s *Service) SignOut(ctx context.Context, user string) error {
	if s == nil {
		return nil
	}
	keys := s.sessions.revokeAll(user)
	err := s.sessions.signOuts.Put(user, wrapperspb.Int64(s.opts.Now().UnixMilli()))
	return cmp.Or(err, s.endCalls(ctx, append(s.sessions.hashes.EntriesOf(keys...), s.sessions.signOuts.EntriesOf(user)...)))
}

// OnEnd sets the function that passes the entries of a sign-out to Adopt on the reachable nodes, and waits until these
// have ended its calls. Call it before the node starts.
func (s *Service) OnEnd(endCalls func(context.Context, []*meshpb.Entry) error) {
	if s != nil {
		s.endCalls = endCalls
	}
}

// Adopt stores the entries of a sign-out, unless they have arrived already, and returns the Subjects that they concern.
func (s *Service) Adopt(entries []*meshpb.Entry) (subjects []string) {
	if s == nil {
		return nil
	}
	s.sessions.hashes.Merge(entries)
	s.sessions.signOuts.Merge(entries)
	s.sessions.logouts.Merge(entries)
	for _, e := range entries {
		_, id, _ := strings.Cut(e.GetKey(), "/")
		subjects = append(subjects, UserOf(id))
		if strings.HasPrefix(e.GetKey(), signOutKind.Prefix) { // the other node may not have received every session
			s.sessions.revokeAll(id)
		}
	}
	return subjects
}

// revokeAll returns the keys of all sessions of a user.
func (s sessions) revokeAll(user string) (keys []string) {
	for _, row := range s.hashes.List(user + "/") {
		if keys = append(keys, row.ID); row.Value.Value != "" {
			s.revoke(row.ID)
		}
	}
	return keys
}

func (s sessions) revoke(key string) {
	_ = s.hashes.Put(key, new(wrapperspb.StringValue)) // an entry can always shrink
}

// IsSession reports whether an entry of a snapshot is a session that has not ended. An empty value ends it.
func IsSession(e *meshpb.Entry) bool {
	return strings.HasPrefix(e.Key, sessionPrefix) && len(e.Value) > 0
}

// SignOutEveryone returns the entry that ends what derives from the sessions that a snapshot does not contain.
func SignOutEveryone(now time.Time) *meshpb.Entry {
	value, _ := proto.Marshal(wrapperspb.Int64(now.UnixMilli())) // cannot fail for this type
	return &meshpb.Entry{
		Key: signOutKind.Prefix + Everyone, Value: value, Version: now.UnixNano(),
		ExpiresMs: now.Add(signOutKind.Life).UnixMilli(),
	}
}
