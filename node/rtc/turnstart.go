package rtc

import (
	"time"

	"maille/node/rtc/rtpio"
	"maille/relay"
	"maille/relay/audio"
)

// A client cannot play a microphone before it has negotiated the track, and SDKs silence a track until they are told
// that it is unmuted. What a subscription would have sent in the meantime waits in an audio.Backlog. It has passed the
// same checks as live audio, so it contains nothing that the client was not entitled to when it was spoken.

const (
	// attachTime is how long an application is given to play a track that its SDK has reported.
	attachTime = 100 * time.Millisecond
	// A client does not report when it has applied an answer. It is given answerTimeRatio times as long as it took to
	// make the offer, at least answerTimePerSection for each m-line, and at most maxAnswerTime. With 150 m-lines,
	// Chromium needs about half as long for the answer as for the offer.
	answerTimeRatio      = 0.75
	answerTimePerSection = 2 * time.Millisecond
	maxAnswerTime        = 2 * time.Second
	// muteOvertakeTime is how long packets from before a mute may arrive after it. They travel separately between
	// nodes.
	muteOvertakeTime = int64(250 * time.Millisecond)
	// unmuteTime is how long packets wait after an unmute. Speech that has overtaken the message follows it in one
	// burst, which the backlog then paces.
	unmuteTime = int64(20 * time.Millisecond)
)

// turnStart is the state of a subscription to a microphone. It is guarded by Subscriber.mu.
type turnStart struct {
	backlog    *audio.Backlog // nil while packets are sent as they arrive
	playableAt int64          // when the client has presumably attached or unmuted the track
	mutedFrom  int64          // from when packets wait for an unmute; 0 while the client has the track unmuted
	awaited    bool           // packets wait until the subscription has started, and for playableAt
}

// newTurnStart returns nil for video, and for audio that must arrive at its true time, such as an agent's.
func newTurnStart(d Down) *turnStart {
	switch {
	case d.Loudest == nil:
		return nil
	case d.Muted:
		return &turnStart{mutedFrom: never}
	}
	return new(turnStart)
}

func (t *turnStart) hasBacklog() bool { return t != nil && t.backlog != nil }

// Turn describes a microphone that has just been published or unmuted.
type Turn uint8

const (
	// NoTurn lets the subscription start with live audio.
	NoTurn Turn = iota
	// BatchedTurn keeps the audio until the client can play it.
	BatchedTurn
	// UrgentTurn also negotiates the track without waiting for other changes.
	UrgentTurn
)

// answerDelay estimates how long the client of a Duplex needs to apply an answer. offerTime is how long it took to make
// the offer, or 0 if the node had not asked for one.
func answerDelay(offerTime time.Duration, sections int) time.Duration {
	measured := time.Duration(answerTimeRatio * float64(offerTime))
	return min(max(measured, time.Duration(sections)*answerTimePerSection), maxAnswerTime)
}

// expectPlayable records when the client can play the tracks of the exchange that has just ended.
func (d *downlink) expectPlayable(delay time.Duration) {
	d.playableAt.Store(d.peer.engine.now() + int64(delay+attachTime))
}

// Muted reports that the client has been told that a track is muted. It drops the backlog.
func (p *Peer) Muted(sid relay.TrackID) {
	var s *Subscriber
	locked(&p.mu, func() { s = p.down.subs[sid] })
	if s == nil || s.turn == nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.turn.mutedFrom == 0 {
		s.turn.mutedFrom = p.engine.now() + muteOvertakeTime
	}
	s.closeBacklog()
}

// Unmuted reports that the client has been told that a track is unmuted. It ends the longer wait of a track that was
// subscribed with Down.Muted.
func (p *Peer) Unmuted(sid relay.TrackID, turn Turn) {
	var s *Subscriber
	locked(&p.mu, func() {
		s = p.down.subs[sid]
		if s != nil && s.section == nil {
			p.down.onlyMuted = false
			p.down.schedule()
			p.down.hurry(turn)
		}
	})
	if s != nil {
		p.do(func() { s.startTurn(turn) })
	}
}

// hurry ends the pause between the negotiations of a large meeting for an urgent turn. The caller holds mu.
func (d *downlink) hurry(turn Turn) {
	if turn == UrgentTurn && d.negotiationPause() > 0 {
		signal(d.offers.urgent)
	}
}

// startTurn lets the backlog go as far as the mute was holding it. With a turn, a subscription that has not started
// receives the track's packets from now on.
func (s *Subscriber) startTurn(turn Turn) {
	if s.turn == nil {
		return
	}
	keeps := turn != NoTurn && !s.peer.options.OneOffer && s.peer.State() == Connected
	now := s.peer.engine.now()
	s.mu.Lock()
	s.turn.mutedFrom, s.turn.awaited = 0, s.turn.awaited || keeps
	s.turn.playableAt = max(s.turn.playableAt, now+unmuteTime)
	attaches := keeps && !s.attached && !s.ended
	if attaches {
		s.attached = true
		s.joinRanking()
		s.demanded, s.watched = s.out.demand()
	}
	t, demand, watched := s.track, s.demanded, s.watched
	s.sendBacklog(now)
	s.mu.Unlock()
	if attaches {
		s.attach(t, demand, watched)
	}
}

// waits reports whether the client cannot play the track yet. The caller holds mu.
func (s *Subscriber) waits(now int64) bool {
	t := s.turn
	t.awaited = t.awaited && (!s.started || now < t.playableAt)
	return t.awaited || t.mutedFrom != 0 && now >= t.mutedFrom
}

// delays adds p to the backlog and returns true, unless p can be sent now. The caller holds mu.
func (s *Subscriber) delays(p *relay.Packet, resumed bool) bool {
	t := s.turn
	if t.backlog == nil && !t.awaited && t.mutedFrom == 0 || s.out.want.Paused {
		return false
	}
	now := s.peer.engine.now()
	if t.backlog == nil {
		if !s.waits(now) {
			return false
		}
		t.backlog = audio.NewBacklog(s.out.codec.ClockRate(), &s.drops)
		s.peer.backlogs.Add(1)
	}
	s.wake(now)
	if len(p.Payload) == 0 || !t.backlog.Add(p, resumed) {
		return !s.started || len(p.Payload) == 0
	}
	s.sendBacklog(now)
	return true
}

// sendBacklog sends the packets that are due, and schedules the next one. The caller holds mu.
func (s *Subscriber) sendBacklog(now int64) {
	t, b := s.turn, s.bound.Load()
	if !t.hasBacklog() {
		return
	}
	if s.waits(now) || b == nil {
		switch {
		case !t.backlog.Behind(now) && now-s.wokenAt > longPause:
			s.closeBacklog()
		case s.started && now < t.playableAt:
			s.peer.jobs.backlog.RunAt(t.playableAt)
		}
		return
	}
	l, retryAt := t.backlog.Next(now)
	for ; l.Packet != nil; l, retryAt = t.backlog.Next(now) {
		if l.Resumed {
			s.out.numbers.Shift(l.Encoding, l.Shift)
		}
		s.forward(b, l.Packet)
		l.Release()
	}
	if t.backlog.Behind(now) {
		s.peer.jobs.backlog.RunAt(retryAt)
	} else {
		s.closeBacklog()
	}
}

// closeBacklog drops what is left of the backlog. The caller holds mu.
func (s *Subscriber) closeBacklog() {
	if !s.turn.hasBacklog() {
		return
	}
	if s.turn.backlog.Close() {
		s.out.numbers.Switch(0)
	}
	s.turn.backlog = nil
	s.peer.backlogs.Add(-1)
}

// sendBacklogs runs sendBacklog for all subscriptions, each of which schedules the next run.
func (p *Peer) sendBacklogs(now int64) (next int64) {
	for _, s := range p.Awake {
		locked(&s.mu, func() { s.sendBacklog(now) })
	}
	return rtpio.Never
}

// CatchingUp reports whether any subscription may be Behind.
func (p *Peer) CatchingUp() bool { return p.backlogs.Load() > 0 }

// Behind reports whether the client has yet to hear speech that has already arrived.
func (s *Subscriber) Behind() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.turn.hasBacklog() && s.turn.backlog.Behind(s.peer.engine.now())
}
