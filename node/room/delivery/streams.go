package delivery

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// A data stream is a header, numbered chunks and a trailer. SDKs wait for the trailer indefinitely, and accept a stream
// of unknown length whose last chunks are missing. A node that cannot deliver a whole stream therefore sends a trailer
// with a reason, which most SDKs raise as an error. All ignore the packets of a stream that is not open.

const (
	// streamsSize limits the memory in which a room remembers streams, in bytes. It holds about 2,000 of them.
	streamsSize = 1 << 20
	// maxStreamID is several times the length of the UUIDs that SDKs use. Packets with longer IDs count as messages.
	maxStreamID = 256
	// smallStreamSize separates chat messages and RPC payloads from files, in bytes.
	smallStreamSize = 64 << 10
)

type streamKey struct{ sid, id string }

// stream is what a node remembers about a data stream, also after its packets are gone.
type stream struct {
	id, identity string // identity is the sender as its packets name it, and empty for a hidden one
	// lost has the stream's recipients and start time, and the numbers of its newest packet that this node cannot
	// replay. Its Number is 0 if there is none.
	lost        *Entry
	cost, bytes int
	serial      uint64 // of its newest packet
	usedAt      time.Time

	nextChunk     uint64
	gaps          uint64 // Entry.gaps of its newest packet
	sized, closed bool   // sized means that the header states the length, which SDKs verify
}

type streams struct {
	byKey map[streamKey]*stream
	bytes int
}

// classify links a packet to its stream, if it is part of one and not encrypted.
func (t *streams) classify(e *Entry) {
	p := new(livekit.DataPacket)
	if proto.Unmarshal(e.Packet, p) != nil {
		return
	}
	e.identity = p.ParticipantIdentity
	header, chunk, trailer := p.GetStreamHeader(), p.GetStreamChunk(), p.GetStreamTrailer()
	key := streamKey{e.SenderSid, cmp.Or(header.GetStreamId(), chunk.GetStreamId(), trailer.GetStreamId())}
	if key.id == "" || len(key.id) > maxStreamID || header != nil && header.InlineContent != nil {
		return // a header with inline content is a complete message
	}
	s := t.byKey[key]
	switch {
	case header != nil:
		s = t.open(key, e)
		s.sized, e.part = header.GetTotalLength() > 0, firstPart
	case s == nil:
		s = t.open(key, e)
		s.lose(e.Data, 1)
		e.headless = true
	case e.gaps != s.gaps: // some of the sender's packets never reached this node
		e.broken = chunk.GetChunkIndex() > s.nextChunk || trailer != nil && !s.sized
	}
	if chunk != nil {
		s.nextChunk = chunk.ChunkIndex + 1
	}
	if trailer != nil {
		e.part = lastPart
	}
	s.bytes, s.usedAt = s.bytes+e.size, e.at
	e.stream, s.serial, s.gaps, s.closed = s, e.serial, e.gaps, trailer != nil
}

func (t *streams) open(key streamKey, e *Entry) *stream {
	t.remove(key)
	if t.bytes > streamsSize {
		t.evict()
	}
	s := &stream{id: key.id, identity: e.identity}
	s.cost = entryOverhead + len(key.id) + len(e.identity) + e.size - len(e.Packet)
	s.lost = &Entry{at: e.at, identity: e.identity, stream: s, Data: &roompb.Data{
		Sender: e.Sender, SenderSid: e.SenderSid, Destinations: e.Destinations, Subtitle: e.Subtitle, Aside: e.Aside,
	}}
	t.byKey[key] = s
	t.bytes += s.cost
	return s
}

// lose records that a packet cannot be replayed: d itself, or the one that is back packets before it.
func (s *stream) lose(d *roompb.Data, back uint32) {
	s.lost.Origin, s.lost.Labeled = d.Origin, d.Labeled
	s.lost.Number, s.lost.Sequence = d.Number-min(d.Number, uint64(back)), d.Sequence-min(d.Sequence, back)
}

func (t *streams) remove(key streamKey) {
	if s := t.byKey[key]; s != nil {
		t.bytes -= s.cost
		delete(t.byKey, key)
	}
}

// minor reports whether a stream is small and finished, so that a reader is unlikely to be in the middle of it.
func (s *stream) minor() bool { return s.closed && s.bytes < smallStreamSize }

// evict forgets a quarter of the streams, the minor ones first.
func (t *streams) evict() {
	rank := func(s *stream) int {
		if s.minor() {
			return 0
		}
		return 1
	}
	for _, s := range slices.SortedFunc(maps.Values(t.byKey), func(a, b *stream) int {
		return cmp.Or(cmp.Compare(rank(a), rank(b)), cmp.Compare(a.serial, b.serial))
	}) {
		if t.bytes > streamsSize*3/4 {
			t.remove(streamKey{s.lost.SenderSid, s.id})
		}
	}
}

// expire forgets old minor streams, and those of senders that have left, which SDKs abort themselves.
func (t *streams) expire(now time.Time, known func(sid string) bool) {
	for key, s := range t.byKey {
		if !known(key.sid) || s.minor() && now.Sub(s.usedAt) > idleTimeout {
			t.remove(key)
		}
	}
}

// Interrupted returns an entry for each stream of which a client that has moved here lacks a packet that it will not
// get. The entries are only good for Reader.Abort and for deciding who may receive the stream.
func (b *Backlog) Interrupted(s *Session, r Receipts) []*Entry {
	found := make(map[*stream]bool)
	for _, stream := range b.streams.byKey {
		if s.missed(stream.lost, r) {
			found[stream] = true
		}
	}
	for e := range b.History() {
		if e.stream != nil && s.missed(e, r) && !s.Needs(e, r) {
			found[e.stream] = true
		}
	}
	var out []*Entry
	newestFirst := func(a, b *stream) int { return cmp.Compare(b.serial, a.serial) } // in case of markerLimit
	for _, stream := range slices.SortedFunc(maps.Keys(found), newestFirst) {
		out = append(out, stream.lost)
	}
	return out
}

// Interrupts is Interrupted for a packet that arrives after the client. A node that opens the room late first sees a
// stream in the middle.
func (s *Session) Interrupts(e *Entry, r Receipts) bool {
	return e.headless && !r.At.IsZero() && s.missed(e.stream.lost, r)
}

// missed is like lacks, but needs evidence. Clients forget an idle sender, and cursors an idle origin.
func (s *Session) missed(e *Entry, r Receipts) bool {
	sid, _ := Label(e.Data)
	_, listed := r.Last[sid]
	_, followed := s.cursor[e.Origin]
	return e.Number > 0 && (listed || followed) && s.lacks(e, r)
}
