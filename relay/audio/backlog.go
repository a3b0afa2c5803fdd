package audio

import (
	"slices"

	"maille/relay"
)

const (
	// backlogLength is how much of a turn's start is kept, not counting pauses.
	backlogLength = 3 * second
	// backlogPackets is backlogLength in 10 ms frames, the shortest that clients send.
	backlogPackets = 300
	// backlogAge is when a waiting packet is dropped, because the conversation has moved on.
	backlogAge = 8 * second
	// The first unhurriedTime of a backlog is sent in real time, so that the first word is not distorted. The rest is
	// sent as fast as necessary to end within catchUpTime, and the client's jitter buffer compresses it.
	unhurriedTime = second
	catchUpTime   = 5 * second
	// Of a pause, a backlog keeps the first hangover and the last leadPackets, because soft consonants are quieter than
	// the threshold of speech.
	hangover    = 100 * second / 1000
	leadPackets = 3
	// maxStep is the duration of the longest Opus packet (RFC 6716 section 3.2.5). A longer gap is shortened to it.
	maxStep = 120 * second / 1000
	// playoutTime is how long a client's jitter buffer may hold a packet.
	playoutTime = 300 * second / 1000
)

// Backlog keeps the start of a turn for one subscriber that cannot play it yet, and then paces it until the subscriber
// has caught up. It skips pauses, but never speech that it has accepted. Times are in nanoseconds on the clock of
// relay.Packet.Arrived. A Backlog is not safe for concurrent use.
type Backlog struct {
	rate  int64 // RTP clock rate
	drops *relay.Drops
	queue []Late
	spare int  // entries at the end of queue that are only needed if speech follows
	gap   bool // packets were dropped after the newest entry

	heard  bool // spoken is set
	spoken mark // the newest packet with speech

	sending   bool // the fields below are set
	startedAt int64
	sentAt    int64 // when the last packet was due
	sent      mark
	caughtUp  bool
}

// mark is a packet's position in its stream.
type mark struct{ ssrc, timestamp uint32 }

func markOf(p *relay.Packet) mark { return mark{p.SSRC, p.Timestamp} }

// Late is a packet from a Backlog. The caller must release it.
type Late struct {
	*relay.Packet
	// Resumed is set if the packets before this one were withheld, and must not count as lost.
	Resumed bool
	// Shift is the number of clock ticks to add to the timestamps from this packet onwards. It implies Resumed.
	Shift int32
}

// NewBacklog returns a backlog for a codec with the given RTP clock rate. It counts skipped pauses as
// relay.DropSilent, and speech that it cannot deliver as relay.DropLate.
func NewBacklog(rate uint32, drops *relay.Drops) *Backlog {
	return &Backlog{rate: int64(rate), drops: drops, queue: make([]Late, 0, backlogPackets)}
}

// between returns the media time from a to b. Packets of different streams count as maxStep apart.
func (b *Backlog) between(from, to mark) int64 {
	if from.ssrc != to.ssrc {
		return maxStep
	}
	return int64(int32(to.timestamp-from.timestamp)) * second / b.rate
}

// length returns the playing time from the first queued packet to the last.
func (b *Backlog) length() (total int64) {
	for i := 1; i < len(b.queue); i++ {
		total += min(b.between(markOf(b.queue[i-1].Packet), markOf(b.queue[i].Packet)), maxStep)
	}
	return total
}

// Add retains a packet, or drops it if the backlog is full. resumed is as in Filter.Pass. Add returns false for a
// packet that is older than one that was sent, which the caller handles like any reordered packet.
func (b *Backlog) Add(p *relay.Packet, resumed bool) bool {
	if b.sending && b.between(b.sent, markOf(p)) <= 0 {
		return false
	}
	b.expire(p.Arrived)
	at := len(b.queue)
	for at > 0 && b.between(markOf(b.queue[at-1].Packet), markOf(p)) < 0 {
		at--
	}
	newest := at == len(b.queue)
	if len(b.queue) == backlogPackets || newest && !b.sending && b.length() >= backlogLength {
		b.gap = true
		b.drops.Add(relay.DropLate)
		return true
	}
	p.Retain()
	b.queue = slices.Insert(b.queue, at, Late{Packet: p, Resumed: resumed})
	if newest {
		b.queue[at].Resumed, b.gap = resumed || b.gap, false
		b.trimPause(p)
	} else {
		b.spare = min(b.spare, len(b.queue)-1-at)
	}
	return true
}

// trimPause classifies the newest entry. A packet without an audio level counts as speech.
func (b *Backlog) trimPause(p *relay.Packet) {
	switch {
	case !p.HasLevel || loudness(p.Level) >= speech:
		b.heard, b.spoken, b.spare = true, markOf(p), 0
	case b.spare == 0 && b.heard && b.between(b.spoken, markOf(p)) <= hangover:
	case b.spare == leadPackets:
		b.spare++
		b.drop(len(b.queue) - b.spare)
	default:
		b.spare++
	}
}

func (b *Backlog) drop(i int) {
	why := relay.DropLate
	if i >= len(b.queue)-b.spare {
		why = relay.DropSilent
	}
	b.drops.Add(why)
	b.remove(i).Release()
	if i < len(b.queue) {
		b.queue[i].Resumed = true
	} else {
		b.gap = true
	}
}

func (b *Backlog) remove(i int) Late {
	if i >= len(b.queue)-b.spare {
		b.spare--
	}
	l := b.queue[i]
	b.queue = slices.Delete(b.queue, i, i+1)
	return l
}

func (b *Backlog) expire(now int64) {
	for !b.sending && len(b.queue) > 0 && now-b.queue[0].Arrived > backlogAge {
		b.drop(0)
	}
}

// Next returns the next packet if it is due. Otherwise the packet is nil, and retryAt is when to call Next again.
func (b *Backlog) Next(now int64) (l Late, retryAt int64) {
	b.expire(now)
	for b.spare > 0 && b.spare == len(b.queue) && (b.spare > 1 || now-b.queue[0].Arrived > maxStep) {
		b.drop(0) // only a pause is left
	}
	if len(b.queue) == 0 {
		return Late{}, b.sentAt + playoutTime
	}
	first, due, shift := b.queue[0], now, int64(0)
	if lag := now - first.Arrived; !b.sending {
		b.sending, b.startedAt = true, now
		if lag > maxStep {
			shift = lag
		}
	} else {
		apart := b.between(b.sent, markOf(first.Packet))
		step := min(apart, maxStep)
		// A packet that follows a pause in the stream restarts the schedule.
		due = max(b.sentAt+b.hurry(step), first.Arrived)
		if due > now {
			return Late{}, due
		}
		shift = max(step, min(due-b.sentAt, apart)) - apart
	}
	l = b.remove(0)
	l.Shift = int32(shift * b.rate / second)
	l.Resumed = l.Resumed || l.Shift != 0
	b.sent, b.sentAt = markOf(l.Packet), due
	b.caughtUp = len(b.queue) == 0 && now-l.Arrived <= maxStep
	return l, 0
}

// hurry returns how long to wait for a packet that follows the last one by step. It assumes that the turn continues.
func (b *Backlog) hurry(step int64) int64 {
	elapsed := b.sentAt - b.startedAt
	if elapsed < unhurriedTime {
		return step
	}
	left := max(catchUpTime-maxStep-elapsed, 0)
	return int64(float64(step) * float64(left) / float64(left+b.length()+step))
}

// Behind reports whether the subscriber has yet to hear speech from the backlog.
func (b *Backlog) Behind(now int64) bool {
	b.expire(now)
	return len(b.queue) > b.spare || b.sending && !b.caughtUp && now < b.sentAt+playoutTime
}

// Close releases the remaining packets. It reports whether the next packet follows some that were never sent.
func (b *Backlog) Close() (resumed bool) {
	for len(b.queue) > 0 {
		b.drop(0)
	}
	return b.gap
}
