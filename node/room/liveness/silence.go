package liveness

import "time"

const (
	// A client is sent heartbeats on its media path after heartbeatAfter of silence. One that only listens may
	// otherwise send nothing for 5 s. One that receives video reports every second, and needs none.
	heartbeatAfter = 1200 * time.Millisecond
	// A client is streaming if its silence was below streamGap at streamUpdates consecutive updates. Its heartbeats
	// start at streamGap, because its next ping can take another 2 s. Opus sends comfort noise every 400 ms.
	streamGap     = 500 * time.Millisecond
	streamUpdates = 3
	// Media is blocked after blockedAfter of silence, if signalling has worked meanwhile. It gets recoveryTime after
	// that sign of life, for one heartbeat's round trip, in case the whole network has just come back.
	blockedAfter = 2500 * time.Millisecond
	recoveryTime = 800 * time.Millisecond
)

// Silence detects that a client's media has stopped while its signalling works, as when a firewall closes the node's
// media ports. If both stop, the client's own network is down, and another node would not help.
type Silence struct {
	streamed    int       // consecutive updates below streamGap
	heartbeats  int       // sent during this silence
	signalledAt time.Time // the first sign of life since AskSignalling
}

// Step is what to do about a Silence.
type Step uint8

// Every step but Wait includes a heartbeat.
const (
	Wait Step = iota
	Heartbeat
	AskSignalling
	Move
)

// Update is called at regular intervals with the time since the client's last media packet.
func (s *Silence) Update(now time.Time, silent time.Duration) Step {
	switch {
	case silent < streamGap && s.heartbeats == 0:
		s.streamed++
		return Wait
	case silent < streamGap, silent < heartbeatAfter && s.streamed < streamUpdates:
		*s = Silence{}
		return Wait
	}
	switch s.heartbeats++; {
	case s.heartbeats == 1:
		return AskSignalling
	case silent >= blockedAfter && !s.signalledAt.IsZero() && now.Sub(s.signalledAt) >= recoveryTime:
		*s = Silence{}
		return Move
	}
	return Heartbeat
}

// Signalled records that the client's signalling works.
func (s *Silence) Signalled(now time.Time) {
	if s.heartbeats > 0 && s.signalledAt.IsZero() {
		s.signalledAt = now
	}
}
