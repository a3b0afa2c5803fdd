package meet

import (
	"strings"
	"time"

	"maille/node/meet/directory"
	"maille/node/meet/polls"
	"maille/node/meet/recordings"
	"maille/node/meet/signin"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

// Revived counts what a snapshot would make valid again, even if it was revoked after the snapshot was saved.
type Revived struct{ Invitations, Organisers, SignIns, Shares int }

// RevivedBy inspects a snapshot.
func RevivedBy(s *state.State, now time.Time) (r Revived) {
	for e := range s.Entries() {
		if e.Deleted || e.ExpiresMs <= now.UnixMilli() {
			continue
		}
		for _, m := range directory.MeetingsIn(e, now) {
			r.Invitations, r.Organisers = r.Invitations+1, r.Organisers+len(m.Organisers)
		}
		if signin.IsSession(e) {
			r.SignIns++
		} else if strings.HasPrefix(e.Key, recordings.SharePrefix) {
			r.Shares++
		}
	}
	return r
}

// EndSignIns returns a snapshot in which everyone is signed out, including their passes and tokens.
func EndSignIns(s *state.State, now time.Time) *state.State {
	ended := []*meshpb.Entry{signin.SignOutEveryone(now)}
	for e := range s.Entries() {
		if signin.IsSession(e) {
			ended = append(ended, successor(e, now))
		}
	}
	return s.WithEntries(ended)
}

// EndShares returns a snapshot without links to shared files.
func EndShares(s *state.State, now time.Time) *state.State {
	var ended []*meshpb.Entry
	for e := range s.Entries() {
		if strings.HasPrefix(e.Key, recordings.SharePrefix) {
			tombstone := successor(e, now)
			tombstone.Deleted = true
			ended = append(ended, tombstone)
		}
	}
	return s.WithEntries(ended)
}

// CancelVotes returns a snapshot in which the polls and votes that were running are cancelled.
func CancelVotes(s *state.State, now time.Time) *state.State {
	var cancelled []*meshpb.Entry
	for e := range s.Entries() {
		if value := polls.CancelRunning(e, now); value != nil {
			next := successor(e, now)
			next.Value, cancelled = value, append(cancelled, next)
		}
	}
	return s.WithEntries(cancelled)
}

// successor returns an empty entry that supersedes e, and any version that a node's journal may have kept.
func successor(e *meshpb.Entry, now time.Time) *meshpb.Entry {
	return &meshpb.Entry{Key: e.Key, Node: e.Node, Version: max(e.Version+1, now.UnixNano()), ExpiresMs: e.ExpiresMs}
}
