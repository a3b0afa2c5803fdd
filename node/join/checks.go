package join

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"time"

	"maille/node/auth"
	"maille/node/limits/rejection"
	"maille/node/limits/sizelimit"
	"maille/node/signal"
)

const (
	// replicationTimeout is how long a join waits for this node to catch up with the Raft leader. For example, an agent
	// can join through a node that does not know about its room yet.
	replicationTimeout = 2 * time.Second
	// replicationInterval is the polling interval during that wait.
	replicationInterval = 100 * time.Millisecond
)

// checkToken rejects a token that has a valid signature but may no longer be used.
func (s *Service) checkToken(ctx context.Context, j *signal.Join) error {
	if err := s.cfg.Revocations.Check(j.Claims); err != nil {
		return err
	}
	if err := s.checkScope(j); err != nil {
		return err
	}
	if err := s.checkLimits(j); err != nil {
		return err
	}
	if err := s.checkMeeting(j); err != nil {
		return err
	}
	if err := s.checkJob(ctx, j); err != nil {
		return err
	}
	if err := s.checkRevokedKey(ctx, j); err != nil {
		return err
	}
	s.cfg.Revocations.NoteUse(j.Claims)
	return nil
}

// checkScope rejects a token for a room that its API key may not use. A refreshed token names the same key.
func (s *Service) checkScope(j *signal.Join) error {
	scopes := s.cfg.Config.Current().Scopes
	if scopes.Allows(j.Claims.Key, j.Room) {
		return nil
	}
	s.cfg.Refused.Add(rejection.Token)
	return &signal.Error{
		Status: http.StatusForbidden,
		Text:   fmt.Sprintf("room %q is outside scope %q, to which the token's API key is limited", j.Room, scopes.OfKey(j.Claims.Key).Name),
	}
}

// checkLimits applies the configured size limits. A refreshed token is exempt unless the request adds to it, so that a
// rolling restart with lower limits disconnects no one.
func (s *Service) checkLimits(j *signal.Join) error {
	c := j.Claims
	if c.Session != nil && j.Request.GetMetadata() == "" && len(j.Request.GetParticipantAttributes()) == 0 {
		return nil
	}
	limits := sizelimit.Set(s.cfg.Config.Current().Limit)
	if err := cmp.Or(limits.CheckJoin(j.Room, j.Identity, c.Metadata, c.Attributes), limits.CheckName(c.Name)); err != nil {
		return &signal.Error{Status: http.StatusBadRequest, Text: err.Error()}
	}
	return nil
}

// checkMeeting applies the decisions of a meeting's hosts. A client of a deleted room is left to answerDeleted, which
// tells it that the meeting is over.
func (s *Service) checkMeeting(j *signal.Join) error {
	if s.rooms.Deleted(formerRoom(j)) {
		return nil
	}
	return s.cfg.Meetings.CheckJoin(j)
}

// checkJob rejects an agent whose job has ended. Such an agent would otherwise reopen its room, or join a later room
// with the same name, which has its own agents. Agent SDKs stop retrying when they get the HTTP status of an
// auth.Error.
func (s *Service) checkJob(ctx context.Context, j *signal.Join) error {
	if j.Claims.Job == nil {
		return nil
	}
	sid, ok := s.cfg.Agents.RoomOf(j.Claims)
	if !ok {
		return &auth.Error{Kind: auth.JobOver}
	}
	return s.requireRoom(ctx, j.Room, sid, auth.JobOver)
}

// checkRevokedKey rejects a client whose API key was revoked, unless the meeting that it was in is still running.
func (s *Service) checkRevokedKey(ctx context.Context, j *signal.Join) error {
	// A token without a session belongs to a client that the server API has moved to another room.
	session := j.Claims.Session
	if !j.Claims.Staying || session == nil {
		return nil
	}
	index, ok := s.mesh.LeaderIndex(ctx)
	if !ok {
		return nil
	}
	err := s.requireRoom(ctx, j.Room, session.Room, auth.WithdrawnKey)
	if s.mesh.Raft().Applied() < index {
		return nil // this node has just started and has not caught up with the leader's rooms
	}
	return err
}

// requireRoom returns an *auth.Error unless the named room has the given sid. It waits up to replicationTimeout for
// that to become true.
func (s *Service) requireRoom(ctx context.Context, name, sid string, otherwise auth.Kind) error {
	for wait := replicationTimeout; wait > 0; wait -= replicationInterval {
		if cmp.Or(s.mesh.State().Room(name), s.rooms.Unrecorded(name)).GetSid() == sid {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(replicationInterval):
		}
	}
	return &auth.Error{Kind: otherwise}
}
