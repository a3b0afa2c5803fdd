package agent

import (
	"maille/node/auth"
	"maille/node/config"
)

// revokedReason is sent to a worker in the close frame.
const revokedReason = "the worker's API key was revoked"

// requireWorkerGrant rejects a participant's token. There, video.agent only marks the participant as an agent, whereas a
// worker receives tokens for other rooms.
func requireWorkerGrant(c *auth.Claims) error {
	switch {
	case c.Video == nil || !c.Video.Agent:
		return &auth.Error{Kind: auth.NoGrant, Detail: "it lacks the grant video.agent"}
	case c.Video.RoomJoin || c.Video.Room != "" || c.Job != nil:
		return &auth.Error{Kind: auth.NoGrant, Detail: "it is restricted to a room; a worker needs video.agent without video.room and video.roomJoin"}
	}
	return nil
}

func scopeName(scope *config.Scope) string {
	if scope == nil {
		return ""
	}
	return scope.Name
}

// mayServe reports whether the worker's API key currently allows it to take a job in a room.
func (w *worker) mayServe(room string) bool {
	d := &w.service.deps
	return d.Keys.Has(w.apiKey) && d.Config.Current().Scopes.Allows(w.apiKey, room)
}

// disconnectRevoked disconnects the workers whose API key was revoked with immediate effect. Workers with any other
// revoked key stay connected to finish their jobs.
func (s *Service) disconnectRevoked() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, w := range s.workers {
		if s.deps.Keys.Ended(w.apiKey) {
			w.conn.Close(closeRefused, revokedReason)
		}
	}
}
