package room

import (
	"time"

	"maille/node/quality/connevent"
	"maille/node/room/liveness"
	"maille/node/signal"
	"maille/proto/livekit"
)

// checkAttempt reports media that fails to connect while the client is still waiting for it, because its next attempt
// can start before this session ends.
func (p *Participant) checkAttempt() {
	connecting, connected := p.sub.Progress()
	switch changed := p.attempt.Update(p.room.env.Now(), connecting && p.session.Socket, connected); {
	case changed && connected:
		p.observation.publish(connevent.Recovered, "", nil)
	case changed:
		p.room.log.Info("media is not connecting", "identity", p.identity, "sid", p.info.Sid, "trace_id", p.join.TraceID)
		p.observation.publish(connevent.Unreachable, "", nil)
	}
}

// checkSilence moves a client to another node if its media has stopped while its signalling works.
func (p *Participant) checkSilence() {
	silent := time.Duration(0)
	// An overloaded node may not have read the client's packets yet.
	if load := p.room.env.Overload(); p.movable() && load.Shedding().Level == 0 && load.Stall() < tickInterval {
		silent = p.sub.SilentFor()
	}
	step := p.silence.Update(p.room.env.Now(), silent)
	if step != liveness.Wait {
		p.Do(p.sub.Ping)
	}
	switch {
	case step == liveness.AskSignalling:
		p.write(signal.AskForPing())
	case step == liveness.Move && p.room.env.OthersServing():
		p.room.log.Info("media has stopped, but signalling works; moving the participant",
			"identity", p.identity, "sid", p.info.Sid, "trace_id", p.join.TraceID)
		p.observation.publish(connevent.Unreachable, "", nil)
		p.room.Sessions.migrate(p)
	}
}

// RestartJoin asks a client to join again, unless a connectivity check has arrived from it.
func (ss *Sessions) RestartJoin(identity, sid string) {
	_ = ss.room.call(func() {
		if p := ss.room.local[identity]; p != nil && p.info.Sid == sid && p.observation.completed().ICE.IsZero() {
			ss.room.remove(p, livekit.DisconnectReason_CONNECTION_TIMEOUT, livekit.LeaveRequest_RECONNECT)
		}
	})
}
