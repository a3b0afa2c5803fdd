package ledger

import (
	"slices"
	"time"

	"maille/bench/load/result"
	"maille/bench/load/script"
)

// How long a healthy server may take. What is still missing afterwards counts.
const (
	// joinGrace is the time for a participant to join, publish and subscribe. It is the built-in scenarios' join goal.
	joinGrace = 3 * time.Second
	// rosterGrace adds the 3 s for which maille and LiveKit batch updates about participants that publish nothing.
	rosterGrace = joinGrace + 3*time.Second
	// AudioDeadline is the age at which speech no longer counts as received. Audio is audited that long after it is
	// sent.
	AudioDeadline = time.Second
	// tileGrace is the time for a video to start, or to change its resolution: a subscription, a keyframe request that
	// servers limit to one or two a second, and a keyframe.
	tileGrace = 2 * time.Second
)

// Receiver reports what one participant has received.
type Receiver interface {
	// Heard reports whether a member's speech packet of a recent slot has arrived.
	Heard(member int, slot int64) bool
	// Playing samples a video.
	Playing(v script.Video) Playback
	// Lists reports whether a member is in the participant's roster.
	Lists(member int) bool
}

// Playback is the state of a video.
type Playback struct {
	Height int   // of its frames, or 0 if it is stalled or has not started
	Frames int64 // decoded so far
	// Transit is the time that the latest frame took, by the clocks of both ends.
	Transit time.Duration
}

// Options describes how the participants of a room subscribe.
type Options struct {
	Layout script.Layout
	// Heights are the frame heights that each video is published in, lowest first.
	Heights []int
	// ShortRoster is set if a participant need not be sent the members whose camera and microphone are off.
	ShortRoster bool
	// BuiltInPage is set if the participants behave like it, and Strangers if the room can have others too.
	BuiltInPage, Strangers bool
	FrameInterval          time.Duration // of the cameras
	WANDelay               time.Duration // the longest emulated one-way delay between regions
	End                    time.Duration // as in script.Spec
}

// Ledger keeps the accounts of one room, for the subscribers in one process. It is not safe for concurrent use.
type Ledger struct {
	script      *script.Script
	options     Options
	subscribers []*Subscriber
	clocks      map[int]time.Duration // see SetClocks

	from, until time.Duration // the measurement
	audited     time.Duration // the time of the last call of Audit
	nextSlot    int64         // the first audio slot that has not been audited
	turnStarts  []turnStart   // oldest first
	turnsOpened time.Duration // the time up to which turns have been added to turnStarts
	videos      []script.Video
	scratch     []script.Video
	publishers  []result.Tally    // by member
	regions     []int             // by member
	routes      [][]*result.Tally // by the regions of the publisher and the subscriber; nil if nothing was due
}

// Subscriber is the account of one participant.
type Subscriber struct {
	// Page is the page of its layout that the participant displays.
	Page int
	// Impaired is set if its line can force a server to send smaller or fewer frames. Only the line then counts those.
	Impaired bool

	member   int
	index    int // in Ledger.subscribers
	receiver Receiver
	changed  func()
	tally    result.Tally
	line     *result.Line

	tiles        []tile
	others, page int // the number of videos on all pages, and the page that tiles holds
	audio, video gaps
	silence      time.Duration // the current audio gap
	chat         inbox
}

// New returns a ledger that counts nothing until Measure is called.
func New(s *script.Script, o Options) *Ledger {
	l := &Ledger{script: s, options: o, publishers: make([]result.Tally, len(s.Members))}
	regions := 0
	for _, m := range s.Members {
		l.regions, regions = append(l.regions, m.Region), max(regions, m.Region+1)
	}
	for range regions {
		l.routes = append(l.routes, make([]*result.Tally, regions))
	}
	return l
}

// Add opens the account of a member, which also counts in line. Audit calls changed when its tiles have changed. All
// accounts must be opened before the first call of Audit.
func (l *Ledger) Add(member int, r Receiver, line *result.Line, changed func()) *Subscriber {
	s := &Subscriber{member: member, index: len(l.subscribers), receiver: r, line: line, changed: changed}
	l.subscribers = append(l.subscribers, s)
	return s
}

// Measure discards the counts, except for the lines', and counts what is due from one time until another.
func (l *Ledger) Measure(from, until time.Duration) {
	l.from, l.until = from, until
	if l.options.End > 0 {
		l.until = min(until, l.options.End-ChatDeadline)
	}
	clear(l.publishers)
	for _, to := range l.routes {
		clear(to)
	}
	for _, s := range l.subscribers {
		s.tally, s.audio, s.video, s.silence, s.chat.missing = result.Tally{}, gaps{}, gaps{}, 0, nil
		for i := range s.tiles {
			s.tiles[i].missing = 0
		}
	}
}

// Audit updates the subscribers' tiles, and counts what has fallen due since the last call. Video is sampled, so the
// interval between calls is the resolution of its gaps.
func (l *Ledger) Audit(now time.Duration) {
	if now <= l.audited {
		return
	}
	l.arrange(now)
	if elapsed := min(now, l.until) - max(l.audited, l.from); elapsed > 0 {
		l.auditVideo(now, elapsed)
	}
	l.auditAudio(now - AudioDeadline)
	l.auditTurnStarts(now)
	l.auditChat(l.audited-AudioDeadline, now-AudioDeadline)
	if l.options.End > 0 && l.audited < l.until && l.until <= now {
		l.AuditRosters(now)
	}
	l.audited = now
}

// count adds an amount that a subscriber should have received from a publisher.
func (l *Ledger) count(k result.Kind, publisher int, s *Subscriber, expected int64, arrived bool) {
	a := result.Amount{Expected: expected}
	if arrived {
		a.Received = expected
	}
	l.add(k, publisher, s, a)
}

func (l *Ledger) add(k result.Kind, publisher int, s *Subscriber, a result.Amount) {
	s.line.Add(k, a)
	if s.Impaired && (k == result.Resolution || k == result.FrameRate) {
		return
	}
	l.route(l.regions[publisher], l.regions[s.member]).Add(k, a)
	l.publishers[publisher].Add(k, a)
	s.tally.Add(k, a)
}

func (l *Ledger) route(from, to int) *result.Tally {
	tally := &l.routes[from][to]
	if *tally == nil {
		*tally = new(result.Tally)
	}
	return *tally
}

// settled reports whether a member has had time to join, and stays long enough for packets in flight to arrive.
func (l *Ledger) settled(member int, at time.Duration) bool {
	return l.script.PresentDuring(member, at-joinGrace, at+AudioDeadline)
}

// AuditRosters counts who is missing from each roster. Call it once, at the end of the measurement.
func (l *Ledger) AuditRosters(now time.Duration) {
	var present, listed []int
	for i, m := range l.script.Members {
		if !l.script.PresentDuring(i, now-rosterGrace, now+AudioDeadline) {
			continue
		}
		present = append(present, i)
		if !l.options.ShortRoster || m.Screen || l.publishes(i, now-rosterGrace) && l.publishes(i, now) {
			listed = append(listed, i)
		}
	}
	for _, s := range l.subscribers {
		if _, ok := slices.BinarySearch(present, s.member); !ok {
			continue
		}
		for _, other := range listed {
			if other != s.member {
				l.count(result.Participants, other, s, 1, s.receiver.Lists(other))
			}
		}
	}
}

// publishes reports whether a member's camera is on, or its microphone has been open for a while.
func (l *Ledger) publishes(member int, at time.Duration) bool {
	since, open := l.script.MicrophoneOpen(member, at)
	return l.script.CameraOn(member, at) || open && at-since >= tileGrace
}

// Delivery returns the accounts. regions names the regions of the members.
func (l *Ledger) Delivery(room string, regions []string) *result.Delivery {
	d := new(result.Delivery)
	for from := range l.routes {
		for to, tally := range l.routes[from] {
			if tally != nil {
				d.Routes = append(d.Routes, result.Route{From: regions[from], To: regions[to], Tally: *tally})
			}
		}
	}
	d.Rooms = []result.Account{{Identity: room, Tally: d.Total()}}
	for _, s := range l.subscribers {
		m := &l.script.Members[s.member]
		d.Subscribers = append(d.Subscribers, result.Account{Identity: m.Identity, Tally: s.tally})
		if m.Microphone != script.None {
			d.Microphones++
		}
	}
	for i, tally := range l.publishers {
		if tally != (result.Tally{}) {
			d.Publishers = append(d.Publishers, result.Account{Identity: l.script.Members[i].Identity, Tally: tally})
		}
	}
	return d
}

// gaps tracks the longest period in which what was due did not arrive.
type gaps struct {
	measured bool // something was due
	longest  time.Duration
}

// note ends or extends the current gap.
func (g *gaps) note(current *time.Duration, due time.Duration, arrived bool) {
	*current += due
	if arrived {
		*current = 0
	}
	g.measured, g.longest = true, max(g.longest, *current)
}

// Gaps returns the longest periods in which due audio, and one due video, did not arrive. They include a gap that is
// still open. hasAudio and hasVideo report whether anything of that kind was due.
func (s *Subscriber) Gaps() (audio, video time.Duration, hasAudio, hasVideo bool) {
	return s.audio.longest, s.video.longest, s.audio.measured, s.video.measured
}
