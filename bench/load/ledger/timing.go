package ledger

import (
	"time"

	"maille/bench/load/result"
	"maille/bench/load/script"
)

// What people accept, before the allowance for an emulated network.
const (
	// latencyLimit is the most that ITU-T G.114 accepts for a conversation.
	latencyLimit = 400 * time.Millisecond
	// syncLimit is just above the 185 ms by which audio may follow video in ITU-R BT.1359.
	syncLimit = 200 * time.Millisecond
	// chatLimit includes the time in which a listener connects its data channel.
	chatLimit = 2 * time.Second
	// frameCreditLimit is how far frames that arrive together can make up for later samples without one.
	frameCreditLimit = 400 * time.Millisecond
	// speechMemory is how long a speech packet's latency is compared with that of the speaker's video.
	speechMemory = 100 * time.Millisecond
)

// speech describes the latest speech packet from a member.
type speech struct{ at, latency time.Duration }

// allowance returns the latency that the emulated network between two participants may add, with one retransmission.
func (l *Ledger) allowance(publisher int, s *Subscriber) time.Duration {
	from, to := &l.script.Members[publisher], &l.script.Members[s.member]
	oneWay := from.LineDelay + to.LineDelay
	if from.Region != to.Region {
		oneWay += l.options.WANDelay
	}
	return 3 * oneWay
}

// SetClocks gives by how much the clock of each region's load agent is ahead of a common one.
func (l *Ledger) SetClocks(offsets map[int]time.Duration) { l.clocks = offsets }

// latency removes the offset between two clocks from the time that a packet seems to have taken.
func (l *Ledger) latency(publisher int, s *Subscriber, transit time.Duration) time.Duration {
	return transit + l.clocks[l.script.Members[publisher].Region] - l.clocks[l.script.Members[s.member].Region]
}

// due reports whether what a member sent at a time counts for a subscriber.
func (l *Ledger) due(member int, s *Subscriber, at time.Duration) bool {
	return at >= l.from && at < l.until && member != s.member && l.settled(member, at) && l.settled(s.member, at)
}

// Hear records that a speech packet has arrived, however late.
func (l *Ledger) Hear(s *Subscriber, speaker int, at, transit time.Duration) {
	latency := l.latency(speaker, s, transit)
	if !l.due(speaker, s, at-latency) {
		return
	}
	for i := range s.tiles {
		if t := &s.tiles[i]; t.Member == speaker && !t.Screen {
			t.speech = speech{at, latency}
		}
	}
	s.line.AudioLatency.Add(latency)
	inTime := latency <= latencyLimit+l.allowance(speaker, s)
	l.count(result.TimelyAudio, speaker, s, script.SlotLength.Milliseconds(), inTime)
}

// auditTiming judges a tile that is playing.
func (l *Ledger) auditTiming(s *Subscriber, t *tile, p Playback, now, elapsed time.Duration) {
	latency, allowance := l.latency(t.Member, s, p.Transit), l.allowance(t.Member, s)
	s.line.VideoLatency.Add(latency)
	l.count(result.TimelyVideo, t.Member, s, elapsed.Milliseconds(), latency <= latencyLimit+allowance)
	if now-t.speech.at <= speechMemory {
		offset := (latency - t.speech.latency).Abs()
		s.line.SyncOffset.Add(offset)
		l.count(result.LipSync, t.Member, s, elapsed.Milliseconds(), offset <= syncLimit+allowance)
	}
}

// auditFrames judges the frames of a tile that is playing. Each covers the time until the next one is due.
func (l *Ledger) auditFrames(s *Subscriber, t *tile, frames int64, now, elapsed time.Duration) {
	credit := t.frameCredit + time.Duration(frames)*l.frameInterval(s, t, now)
	covered := min(credit, elapsed)
	t.frameCredit = min(credit-covered, frameCreditLimit)
	expected, missing := elapsed.Milliseconds(), (elapsed - covered).Milliseconds()
	l.add(result.FrameRate, t.Member, s, result.Amount{Expected: expected, Received: expected - missing})
}

// frameInterval allows for the built-in page, which asks for half of a muted participant's frames if the videos fill
// several pages.
func (l *Ledger) frameInterval(s *Subscriber, t *tile, now time.Duration) time.Duration {
	since, open := l.script.MicrophoneOpen(t.Member, now)
	paged := s.others > len(s.tiles) || l.options.Strangers
	if l.options.BuiltInPage && paged && !t.Screen && (!open || now-since < tileGrace) {
		return 2 * l.options.FrameInterval
	}
	return l.options.FrameInterval
}

// auditArrival judges when a chat message has arrived, and whether its author's previous one was older.
func (l *Ledger) auditArrival(s *Subscriber, m script.Message, at time.Duration) {
	in := &s.chat
	if in.newest == nil {
		in.newest = make(map[int]int)
	}
	previous, wroteBefore := in.newest[m.Author]
	in.newest[m.Author] = max(previous, m.ID)
	if !l.due(m.Author, s, m.At) {
		return
	}
	inOrder := !wroteBefore || m.ID > previous
	l.count(result.OrderedChat, m.Author, s, 1, inOrder)
	if inOrder {
		s.line.ChatLatency.Add(at - m.At)
		l.count(result.TimelyChat, m.Author, s, 1, at-m.At <= chatLimit+l.allowance(m.Author, s))
	}
}
