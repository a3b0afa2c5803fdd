package delivery

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"

	roompb "maille/proto/room"
)

const (
	// retention is how long packets are kept. livekit-client gives up resuming after about 45 s.
	retention = time.Minute
	// logBytes and logPackets limit what a node that opens the room late fetches before it can deliver anything new.
	logBytes   = 1 << 20
	logPackets = 4096
	// idleTimeout is how long origins without packets and sessions outside the roster are remembered. By then no other
	// node holds their packets.
	idleTimeout = 2 * retention
	// gapTimeout is how long packets wait for a missing predecessor. The node that sent them holds it, so this only has
	// to cover a link that fails and is re-established. Nodes that have declared each other dead take up to 15 s for that.
	gapTimeout = 20 * time.Second
	// expiredGapTimeout applies instead if that node has discarded the predecessor. The origin's Outbox may still hold
	// it, and takes a second to find another route.
	expiredGapTimeout = 2 * time.Second
)

// Log puts the reliable packets of a room in order, and retains them for other nodes.
//
// The node that accepts a packet is its origin, and numbers it. Every node releases the packets of one origin in that
// order. When a sender changes nodes, its next packet names its previous one, and waits for it.
type Log struct {
	// Duplicates counts the packets that arrived again or after their successors, and Skipped those that never arrived.
	Duplicates, Skipped atomic.Uint64

	self     uint64
	laneUsed [lanes]time.Time
	entries  []*Entry // in the order of their release
	bytes    int
	serial   uint64 // of the newest entry
	position Cursor // cached result of Position, or nil
	origins  map[uint64]*origin
	sessions map[string]*Session // by sid; the server API's is ""

	offers       map[string]*offer // by node
	offerChanged bool              // since the last report
}

// Entry is a packet in a Log.
type Entry struct {
	*roompb.Data
	// at is when the origin accepted the packet, on this node's clock. It is late by the transit time.
	at         time.Time
	serial     uint64
	size       int
	superseded bool   // its sender's sequence had already passed it
	gaps       uint64 // Session.gaps of its sender at its release

	// The remaining fields belong to the Backlog.

	holders  int32   // the history and the readers that have queued it
	stream   *stream // nil unless it is part of one
	identity string  // the sender as the packet names it
	part     part
	headless bool // the first packet of its stream that this node has seen, but not the header
	broken   bool // a packet of its stream before it never arrived
	marker   bool // tells one reader of a loss
	local    bool // see Local
}

// part is the place of a packet in its stream.
type part uint8

const (
	firstPart part = iota + 1
	lastPart
)

// Local returns an entry for a packet that is in no log, because it is lossy or concerns only this node's clients.
func Local(d *roompb.Data) *Entry { return &Entry{Data: d, size: len(d.Packet), local: true} }

// At returns when the packet was made, on this node's clock.
func (e *Entry) At() time.Time { return e.at }

type origin struct {
	released     uint64   // highest number released or skipped
	retained     int      // entries in the log
	waiting      []*Entry // sorted by number
	waitingBytes int

	blockedAt, advancedAt, fetchedAt, usedAt time.Time
}

// NewLog returns an empty Log. self is its first origin, which must be random and odd; see Lane.
func NewLog(self uint64) *Log {
	return &Log{self: self, origins: make(map[uint64]*origin), sessions: make(map[string]*Session), offers: make(map[string]*offer)}
}

func (l *Log) origin(id uint64, now time.Time) *origin {
	if l.origins[id] == nil {
		l.origins[id] = new(origin)
	}
	l.origins[id].usedAt = now
	return l.origins[id]
}

// Number assigns the next number to a packet that this node has accepted. The caller must pass it to Add.
func (l *Log) Number(d *roompb.Data, now time.Time) {
	sender := l.session(d.SenderSid, now)
	id := l.originOf(l.assignLane(sender, len(d.Packet), now))
	own := l.origin(id, now)
	d.Origin, d.Number, d.First = id, own.released+1, own.retained == 0
	if previous := sender.newest; previous != nil && previous.Origin != id {
		d.AfterOrigin, d.AfterNumber = previous.Origin, previous.Number
	}
}

// Label returns the sid and sequence number by which clients recognize a packet. The sequence number is 0 if they
// cannot.
func Label(d *roompb.Data) (sid string, sequence uint32) {
	if d.Labeled {
		return "DS_" + strconv.FormatUint(d.Origin, 36), uint32(d.Number)
	}
	return d.SenderSid, d.Sequence
}

// Add records a packet, and returns the packets that can now be delivered.
func (l *Log) Add(d *roompb.Data, now time.Time) []*Entry {
	e := &Entry{Data: d, at: before(now, d.AgeMs), size: proto.Size(d)}
	o := l.origin(d.Origin, now)
	i, found := slices.BinarySearchFunc(o.waiting, d.Number, func(w *Entry, n uint64) int { return cmp.Compare(w.Number, n) })
	switch {
	case d.Number <= o.released:
		l.Duplicates.Add(1)
		return nil
	case found: // the newer copy may say that its predecessor has expired
		l.Duplicates.Add(1)
		o.waiting[i].Data = d
	default:
		if len(o.waiting) == 0 {
			o.blockedAt = now
		}
		o.waiting = slices.Insert(o.waiting, i, e)
		o.waitingBytes += e.size
	}
	return l.release(now)
}

func before(now time.Time, ageMs uint64) time.Time {
	return now.Add(-time.Duration(ageMs) * time.Millisecond)
}

func ageMs(at, now time.Time) uint64 { return uint64(max(0, now.Sub(at).Milliseconds())) }

func (l *Log) release(now time.Time) (out []*Entry) {
	for progress := true; progress; {
		progress = false
		for _, o := range l.origins {
			for len(o.waiting) > 0 && l.ready(o, now) {
				e := o.waiting[0]
				o.waiting[0], o.waiting = nil, o.waiting[1:]
				o.waitingBytes -= e.size
				if o.released > 0 {
					l.Skipped.Add(e.Number - o.released - 1)
				}
				if now.Sub(o.blockedAt) < gapTimeout { // otherwise each further gap would get its own timeout
					o.blockedAt = now
				}
				o.released, o.advancedAt, l.position, l.offerChanged = e.Number, now, nil, true
				o.retained++
				out, progress = l.retain(out, e, now), true
			}
		}
	}
	return out
}

// ready reports whether the first waiting packet of an origin can be released.
func (l *Log) ready(o *origin, now time.Time) bool {
	e, waited := o.waiting[0], now.Sub(o.blockedAt)
	if waited >= gapTimeout || o.waitingBytes > logBytes || len(o.waiting) > logPackets {
		return true
	}
	if after := l.origins[e.AfterOrigin]; e.AfterOrigin != 0 && (after == nil || after.released < e.AfterNumber) {
		return false
	}
	return e.Number == o.released+1 || e.First && (o.released == 0 || waited >= expiredGapTimeout)
}

// retain adds a released packet to the log, and appends it to out unless it is superseded. A packet has two origins if
// its sender has resent it to another node.
func (l *Log) retain(out []*Entry, e *Entry, now time.Time) []*Entry {
	s := l.session(e.SenderSid, now)
	if e.superseded = e.Sequence != 0 && e.Sequence <= s.sequence; e.superseded {
		l.Duplicates.Add(1)
	} else {
		s.rate.Add(float64(len(e.Packet)), now.UnixNano(), bulkRate)
		if e.Sequence > s.sequence+1 {
			s.gaps++
		}
		s.sequence, s.newest, e.gaps = max(s.sequence, e.Sequence), e, s.gaps
		out = append(out, e)
	}
	l.serial++
	e.serial = l.serial
	l.entries = append(l.entries, e)
	for l.bytes += e.size; l.bytes > logBytes || len(l.entries) > logPackets; {
		l.discardOldest(now)
	}
	return out
}

func (l *Log) discardOldest(now time.Time) {
	e := l.entries[0]
	l.entries[0], l.entries = nil, l.entries[1:]
	l.bytes -= e.size
	l.origin(e.Origin, now).retained--
	l.offerChanged = l.offerChanged || l.origins[e.Origin].retained == 0
	if s := l.sessions[e.SenderSid]; s != nil {
		s.expired = max(s.expired, e.Sequence)
		if s.newest == e {
			s.newest = nil
		}
	}
}

// Tick discards old state, and returns the packets that have waited too long for a predecessor. present reports whether
// a session is in the room.
func (l *Log) Tick(now time.Time, present func(sid string) bool) []*Entry {
	for len(l.entries) > 0 && now.Sub(l.entries[0].at) > retention {
		l.discardOldest(now)
	}
	for id, o := range l.origins {
		if l.originOf(l.LaneOf(id)) != id && o.retained+len(o.waiting) == 0 && now.Sub(o.usedAt) > idleTimeout {
			delete(l.origins, id)
			l.position = nil
			for _, s := range l.sessions {
				delete(s.cursor, id)
			}
		}
	}
	maps.DeleteFunc(l.offers, func(_ string, o *offer) bool { return now.Sub(o.at) > retention })
	l.expireSessions(now, present)
	return l.release(now)
}

// Serial counts the packets that have been released.
func (l *Log) Serial() uint64 { return l.serial }

// SentUpTo returns a packet and the earlier ones of its sender that are retained, newest first.
func (l *Log) SentUpTo(last *Entry) iter.Seq[*Entry] {
	return func(yield func(*Entry) bool) {
		for _, e := range slices.Backward(l.entries) {
			if e.serial <= last.serial && e.SenderSid == last.SenderSid && !e.superseded && !yield(e) {
				return
			}
		}
	}
}

// Cursor is a position in a room's reliable packets: the highest number of each origin. Sessions share cursors.
type Cursor map[uint64]uint64

// Position returns the cursor after the packets that have been released.
func (l *Log) Position() Cursor {
	if l.position == nil {
		l.position = make(Cursor, len(l.origins))
		for id, o := range l.origins {
			l.position[id] = o.released
		}
	}
	return l.position
}

func (c Cursor) covers(other Cursor) bool {
	for id, n := range other {
		if c[id] < n {
			return false
		}
	}
	return true
}

// merge returns the higher number of each origin. It modifies neither cursor.
func (c Cursor) merge(other Cursor) Cursor {
	switch {
	case other.covers(c):
		return other
	case c.covers(other):
		return c
	}
	out := maps.Clone(c)
	for id, n := range other {
		out[id] = max(out[id], n)
	}
	return out
}
