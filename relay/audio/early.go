package audio

import (
	"sync/atomic"

	"maille/relay"
	"maille/relay/fifo"
)

// A client unmutes its microphone and then sends a message, which can arrive long after the first word if signalling
// stalls. The SDKs send digital silence or nothing while they are muted, so audio that follows such a period was spoken
// after the unmute. A Gate holds it until the message confirms that, and discards it otherwise.

const (
	// digitalSilence is the audio level of a muted source (RFC 6464 section 3).
	digitalSilence = 127
	// mutedSilence is how long a client must have been silent for that to show a working mute. It is longer than the
	// 400 ms between the packets of discontinuous transmission.
	mutedSilence = 500 * second / 1000
	// maxStragglers is how many audible packets may follow a mute message, which can overtake them.
	maxStragglers = 10
)

// earlyAudio is the audio of a muted track that is expected to be unmuted.
type earlyAudio struct {
	held       fifo.Queue[*relay.Packet]
	audibleAt  int64 // arrival of the last packet that was not digital silence; 0 if there was none
	stragglers int   // audible packets since the mute that are not held
	// disproved is set once the client has kept sending audio while it was muted.
	disproved bool
	// afterSilence counts the audible packets since the muted track's silence ended, whether they are held or not.
	afterSilence  int
	soundsUnmuted atomic.Bool // see Gate.SoundsUnmuted
}

// hold retains p and returns true if it may have been sent after an unmute.
func (e *earlyAudio) hold(p *relay.Packet, muted bool) bool {
	audible, previous := !p.HasLevel || p.Level != digitalSilence, e.audibleAt
	if audible {
		e.audibleAt = p.Arrived
	}
	e.expire(p.Arrived)
	starts := audible && p.HasLevel && (previous == 0 || p.Arrived-previous >= mutedSilence)
	switch {
	case !muted:
		e.afterSilence = 0
	case starts || audible && e.afterSilence > 0:
		if e.afterSilence = min(e.afterSilence+1, maxStragglers+1); e.afterSilence > maxStragglers {
			e.soundsUnmuted.Store(true)
		}
	}
	switch {
	case !muted || e.disproved:
		e.stragglers = 0
		return false
	case e.held.Len() == 0 && !starts:
		if audible {
			e.stragglers++
			e.disproved = e.stragglers > maxStragglers
		}
		return false
	}
	p.Retain()
	e.held.Push(p)
	return true
}

// expire discards the held packets if the unmute is overdue.
func (e *earlyAudio) expire(now int64) {
	n := e.held.Len()
	if n == 0 || n < backlogPackets && now-(*e.held.At(0)).Arrived <= backlogLength {
		return
	}
	e.disproved = true
	e.discard()
}

func (e *earlyAudio) discard() {
	for e.held.Len() > 0 {
		e.held.Pop().Release()
	}
}

// ExpectSilence declares that the publisher's client silences its microphone when it mutes, which enables Hold. It must
// be called before the gate is used.
func (g *Gate) ExpectSilence() { g.early = new(earlyAudio) }

// SoundsUnmuted reports whether a muted track has ended its silence, and has carried audio since the last call. It needs
// ExpectSilence, and may be called from any goroutine.
func (g *Gate) SoundsUnmuted() bool { return g.early != nil && g.early.soundsUnmuted.Swap(false) }

// Hold implements track.Holder.
func (g *Gate) Hold(p *relay.Packet) bool { return g.early != nil && g.early.hold(p, g.muted.Load()) }

// Held implements track.Holder.
func (g *Gate) Held(now int64) *relay.Packet {
	if g.early == nil || g.early.held.Len() == 0 || g.muted.Load() {
		return nil
	}
	if g.early.expire(now); g.early.held.Len() == 0 {
		return nil
	}
	return g.early.held.Pop()
}

// Discard implements track.Holder.
func (g *Gate) Discard() {
	if g.early != nil {
		g.early.discard()
	}
}
