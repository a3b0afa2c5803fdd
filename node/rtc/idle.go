package rtc

import (
	"maille/node/rtc/playout"
	"maille/relay"
	"maille/relay/leaky"
)

// activeState is the part of a Subscriber that exists only while it sends packets. In a large meeting most
// subscriptions are idle: paused, muted, or not among the loudest speakers.
type activeState struct {
	writer       writer
	repair       leaky.Bucket // retransmission budget in bytes; refills as bytes are sent, see resend
	pending      pendingList
	recentlySent recentSends
	playout      playout.Delay
	keyframeAt   int64 // arrival time of the latest keyframe that was sent

	reported int64         // when the last sender report was sent
	reports  [4]sentReport // the most recent sender reports
	reportAt int

	gapUntil      int64 // until when the client's feedback may concern packets that were lost upstream
	nacksAnswered int64 // since the last receiver report
}

// state returns the active state, and allocates it when an idle subscriber starts to send. The caller holds mu.
func (s *Subscriber) state() *activeState {
	if s.active == nil {
		s.activate()
	}
	return s.active
}

func (s *Subscriber) activate() {
	s.wake(s.peer.engine.now())
	s.active = new(activeState)
	s.active.writer.header.PlayoutDelay = s.peer.options.initialPlayout()
	s.active.repair.Add(repairBurst-repairStart, int64(s.bytes.Load()), repairRate)
	for encoding := range uint8(relay.MaxSpatial) {
		if c, ok := s.track.LastClock(encoding); ok {
			s.out.numbers.Clock(c)
		}
	}
}

// releaseIfIdle frees the active state once the client can no longer NACK any packet that was sent. The caller holds
// mu.
func (s *Subscriber) releaseIfIdle(now int64) {
	if s.out.idle(now) {
		s.active = nil
		s.out.release()
	}
}

// Clock is called by the track with each new NTP/RTP timestamp pair.
func (s *Subscriber) Clock(c relay.Clock) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.active != nil {
		s.out.numbers.Clock(c)
	}
}
