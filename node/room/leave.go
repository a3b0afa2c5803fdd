package room

import (
	"time"

	"maille/node/quality/connevent"
	"maille/node/room/changelog"
	"maille/node/room/liveness"
	"maille/node/room/quirks"
	"maille/node/signal"
	"maille/proto/livekit"
)

func (r *Room) remove(p *Participant, reason livekit.DisconnectReason, action livekit.LeaveRequest_Action) {
	if p.ended() {
		return
	}
	if !p.unit.Failed() && reason != livekit.DisconnectReason_MIGRATION {
		_ = p.unit.Do(func() { p.observation.publishSample(p.observation.measure()) })
	}
	p.session.State = liveness.Over
	defer p.release(reason)
	p.observation.publish(connevent.Ended, reason.String(), nil)
	last := p.tombstone(reason)
	if len(last) > 0 && changelog.Expelled(last[0]) {
		r.Sessions.share(last[0])
	}
	if !p.reported && p.takeover == nil {
		r.activity.Aborted(p.member(), reason, r.info())
	}
	r.env.Left(r.name, p.info)
	r.Sessions.departed.add(p.identity, departure{claims: p.claims.ForRevoke(), at: r.env.Now()})
	if reason != livekit.DisconnectReason_CLIENT_INITIATED {
		p.Tell(leaveRequest(reason, action))
	}
	p.closeSocket(signal.CloseSessionEnded, reason.String()) // clients ignore close code 1000
	delete(r.updates.resumed, p)
	p.forwards.end()
	p.subscriber.Close()
	p.publisher.Close()
	switch reason {
	case livekit.DisconnectReason_CLIENT_INITIATED:
		p.data.Flush()
	case livekit.DisconnectReason_STATE_MISMATCH: // the client's next session resends nothing
		p.data.SignallingLost()
	}
	p.data.Close()
	if r.local[p.identity] == p {
		delete(r.local, p.identity)
		r.reportGone(p.identity, reason, last...)
	}
	r.noteEmpty()
	r.log.Info("participant left", "identity", p.identity, "sid", p.info.Sid, "reason", reason)
}

// lingerDuration is how long the old peer connections of a migrated client are kept open. Closing them too early would
// make the client end its session.
const lingerDuration = 5 * time.Second

func (r *Room) linger() {
	late := time.NewTimer(lingerDuration)
	defer late.Stop()
	select {
	case <-late.C:
	case <-r.done:
	}
}

// release closes the participant's peer connections in the background. Only the first call has an effect.
func (p *Participant) release(reason livekit.DisconnectReason) {
	p.work.Close(true, func() {
		if reason == livekit.DisconnectReason_MIGRATION {
			p.room.linger()
		}
		if mayContinue(reason) && !p.quirks.Has(quirks.FixedCertificate) {
			p.pub.Silence()
			p.sub.Silence()
		}
		defer p.sub.Close()
		p.pub.Close()
	})
}

func (p *Participant) closeSocket(code int, reason string) {
	if p.conn != nil {
		p.conn.Close(code, reason)
		p.conn, p.session.Socket = nil, false
	}
}

// move ends the session. Its tombstone keeps the token for a client that does not receive it now.
func (p *Participant) move(token string) {
	p.moveToken = token
	p.write(&livekit.SignalResponse{Message: &livekit.SignalResponse_RefreshToken{RefreshToken: token}})
	p.room.remove(p, livekit.DisconnectReason_MIGRATION, livekit.LeaveRequest_RECONNECT)
}
