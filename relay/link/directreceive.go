package link

import (
	"encoding/binary"
	"maps"
	"sync"

	"maille/relay"
	"maille/relay/wire"
)

const (
	// A session retains receive buffers of up to maxKeptBuffer bytes. A larger buffer, left over from a burst, is
	// freed after shrinkAfter consecutive batches that each used less than an eighth of it.
	maxKeptBuffer = 64 << 10
	shrinkAfter   = 1000
	// antiReplayWindow is how far a datagram's number may lag behind the newest one. Older datagrams are treated as
	// replays.
	antiReplayWindow = 4096
)

// directReceiver queues a session's direct datagrams for the goroutine that processes them. The socket reader is shared
// by all sessions, so it must never block on any one of them.
type directReceiver struct {
	s     *Session
	ready chan struct{}

	mu      sync.Mutex // guards waiting
	waiting datagramBatch

	// The fields below are accessed only by the run goroutine.
	batch    datagramBatch
	previous datagramBatch // the receivers may still be reading it
	keys     directKeys
	received antiReplay
	nonce    [12]byte
}

// datagramBatch holds received datagrams, stored back to back in one buffer.
type datagramBatch struct {
	b            []byte
	list         []arrivedDatagram
	mostlyUnused int // consecutive batches that used less than an eighth of b
}

type arrivedDatagram struct {
	end int   // offset in b
	at  int64 // when the kernel received it
}

func (in *directReceiver) init(s *Session, keys directKeys) {
	in.s, in.keys, in.ready = s, keys, make(chan struct{}, 1)
}

// isDirect reports whether b is a direct datagram rather than a QUIC packet.
func isDirect(b []byte) bool { return len(b) > directOverhead && b[0] == directType }

// dispatchDirect passes a direct datagram to its session. at is the kernel's receive timestamp. It is called by the
// socket reader, which reuses b afterwards.
func (e *Endpoint) dispatchDirect(b []byte, at int64) {
	if all := e.directs.Load(); all != nil {
		if in := (*all)[binary.BigEndian.Uint32(b[1:])]; in != nil {
			in.push(b, at)
		}
	}
}

// registerDirect registers the session with dispatchDirect. It returns false if another session's ID has the same low
// 32 bits.
func (e *Endpoint) registerDirect(s *Session) bool {
	e.mu.Lock()
	defer e.mu.Unlock()
	all := make(map[uint32]*directReceiver)
	if old := e.directs.Load(); old != nil {
		all = maps.Clone(*old)
	}
	if all[uint32(s.id)] != nil {
		return false
	}
	all[uint32(s.id)] = &s.direct.in
	e.directs.Store(&all)
	return true
}

func (e *Endpoint) unregisterDirect(s *Session) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if old := e.directs.Load(); old != nil && (*old)[uint32(s.id)] == &s.direct.in {
		all := maps.Clone(*old)
		delete(all, uint32(s.id))
		e.directs.Store(&all)
	}
}

// push queues a datagram for the session. If the queue is full, the datagram is dropped, and the next report notifies
// the peer of the loss. The bytes are limited as well, because a forged datagram can be as large as 64 kB.
func (in *directReceiver) push(b []byte, at int64) {
	limit := in.s.unprocessedLimit()
	in.mu.Lock()
	n := len(in.waiting.list)
	if n < limit && len(in.waiting.b)+len(b) <= limit*(wire.MaxDatagram+directOverhead) {
		in.waiting.b = append(in.waiting.b, b...)
		in.waiting.list = append(in.waiting.list, arrivedDatagram{len(in.waiting.b), at})
	}
	in.mu.Unlock()
	if n == 0 {
		select {
		case in.ready <- struct{}{}:
		default:
		}
	}
}

// take makes the datagrams that have arrived in the meantime the current batch.
func (in *directReceiver) take() bool {
	if size := cap(in.previous.b); size <= maxKeptBuffer || len(in.previous.b) >= size/8 {
		in.previous.mostlyUnused = 0
	} else if in.previous.mostlyUnused++; in.previous.mostlyUnused > shrinkAfter {
		in.previous = datagramBatch{}
	}
	in.previous.b, in.previous.list = in.previous.b[:0], in.previous.list[:0]
	in.mu.Lock()
	defer in.mu.Unlock()
	if len(in.waiting.list) == 0 {
		return false
	}
	in.previous, in.batch, in.waiting = in.batch, in.waiting, in.previous
	return true
}

// run processes direct datagrams until the session ends.
func (in *directReceiver) run() {
	defer in.s.receivers.stop()
	for {
		select {
		case <-in.s.ctx.Done():
			return
		case <-in.ready:
		}
		for in.s.ctx.Err() == nil && in.take() {
			in.s.receivers.plan(len(in.batch.list))
			begin := 0
			for _, c := range in.batch.list {
				if b := in.open(in.batch.b[begin:c.end]); b != nil {
					in.s.receive(b, c.at, relay.Now(), true)
				}
				begin = c.end
			}
			in.s.receivers.flush()
		}
	}
}

// open decrypts a datagram in place. It returns nil if authentication fails or the datagram is a duplicate.
func (in *directReceiver) open(b []byte) []byte {
	number := uint64(binary.BigEndian.Uint16(b[5:]))<<32 | uint64(binary.BigEndian.Uint32(b[7:]))
	// A legitimate peer never skips a key epoch. This check prevents forged numbers from triggering key derivation.
	if !in.received.isNew(number) || number>>keyEpochBits > in.received.newest>>keyEpochBits+1 {
		in.s.counters.drops.Add(relay.DropDuplicate)
		return nil
	}
	aead := in.keys.key(number)
	if aead == nil {
		return nil
	}
	binary.BigEndian.PutUint64(in.nonce[4:], number)
	plain, err := aead.Open(b[directHeader:directHeader], in.nonce[:], b[directHeader:], b[:directHeader])
	if err != nil {
		in.s.counters.drops.Add(relay.DropMalformed)
		return nil
	}
	in.received.add(number)
	return plain
}

// antiReplay tracks which recent datagram numbers have been received, using a circular bitmap (RFC 6479). In the zero
// value, number 0 counts as already received.
type antiReplay struct {
	newest uint64
	bits   [antiReplayWindow/64 + 1]uint64
}

// isNew reports whether number is inside or ahead of the window and has not been received yet.
func (n *antiReplay) isNew(number uint64) bool {
	if number > n.newest {
		return true
	}
	return number != 0 && n.newest-number < antiReplayWindow && n.bits[number/64%uint64(len(n.bits))]>>(number%64)&1 == 0
}

func (n *antiReplay) add(number uint64) {
	size := uint64(len(n.bits))
	if from, to := n.newest/64, number/64; to > from {
		for word := max(from+1, to-min(to, size-1)); word <= to; word++ {
			n.bits[word%size] = 0
		}
	}
	n.newest = max(n.newest, number)
	n.bits[number/64%size] |= 1 << (number % 64)
}
