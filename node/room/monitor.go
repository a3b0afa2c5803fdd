package room

import (
	"sync"
	"time"

	"maille/node/quality/connevent"
	"maille/node/rtc"
	"maille/node/signal"
	"maille/proto/livekit"
	sessionspb "maille/proto/sessions"
)

// initialPings is the number of ticks after connecting at which the RTT is measured. The minimum of a few measurements
// excludes the delays of a client that is still starting up.
const initialPings = 4

// observation is what a participant keeps for its monitor.Events.
type observation struct {
	participant *Participant

	join      *signal.Join // Participant.join changes with each resume
	open      bool         // Joined has been published, and Ended has not
	pings     int
	sampledAt time.Time // or when media connected
	downLoss  rtc.Ratio // in the last sample

	mu    sync.Mutex // guards steps
	steps connevent.Steps
}

// reached implements rtc.Options.Reached.
func (o *observation) reached(role, step string) {
	if trace := o.join.Reached; trace != nil {
		trace(role, step)
	}
	switch step {
	case rtc.StepICE:
		o.complete(&o.steps.ICE)
	case rtc.StepDTLS:
		o.complete(&o.steps.DTLS)
	case rtc.StepReceived:
		o.complete(&o.steps.FirstReceived)
	case rtc.StepSent:
		o.complete(&o.steps.FirstSent)
	}
}

// complete sets a field of steps, unless it is already set.
func (o *observation) complete(step *time.Time) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if step.IsZero() {
		*step = time.Now()
	}
}

func (o *observation) completed() connevent.Steps {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.steps
}

// publish publishes an event about the client's connection.
func (o *observation) publish(kind connevent.Kind, reason string, sample *sessionspb.Sample) {
	p := o.participant
	r := p.room
	if !o.open && kind != connevent.Joined {
		return
	}
	o.open = kind != connevent.Ended
	steps := o.completed()
	var crash connevent.Crash
	if kind == connevent.Ended && reason == livekit.DisconnectReason_STATE_MISMATCH.String() {
		crash = p.crash()
	}
	r.env.Observe(connevent.Event{
		Kind: kind, At: time.Now(), Started: steps.Placed, Join: o.join, Sid: p.info.Sid, RoomSid: r.Sid(), Regions: r.regions(),
		Negotiated: p.sub.Negotiated(), Connected: p.session.Active, Stalled: p.attempt.Stalled,
		Path: p.sub.Path(), KeyExchange: p.keyExchange(), Steps: steps, Sample: sample, Reason: reason, Crash: crash,
	})
}

// crash returns what has crashed, if anything.
func (p *Participant) crash() connevent.Crash {
	switch {
	case p.unit.Failed() || p.room.faults.crashed():
		return connevent.Panic
	case !p.session.ClosedAt.IsZero():
		return connevent.ClientGone
	}
	return ""
}

// keyExchange returns the weaker result of the participant's DTLS handshakes.
func (p *Participant) keyExchange() rtc.KeyExchange {
	return p.sub.KeyExchange().Weaker(p.pub.KeyExchange())
}

func (o *observation) sendInitialPing() {
	p := o.participant
	if p.session.Active && o.pings < initialPings {
		o.pings++
		p.Do(p.sub.Ping)
	}
}
