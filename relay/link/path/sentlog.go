package path

const (
	// The log starts with half a second at 8,000 datagrams per second, and grows with the number of datagrams that
	// await a report, that is, with the rate and the RTT. The maximum takes 6 MB and holds a second at 2.5 Gbit/s. Both
	// sizes must be powers of two.
	minSentLogSize, maxSentLogSize = 1 << 12, 1 << 18
	// seqRange is the number of distinct link sequence numbers.
	seqRange = 1 << 16
	// firstSeq is the sequence number of a link's first datagram. Receivers accept any. It is close to the wraparound
	// so that even short tests cross it.
	firstSeq = seqRange - 20
)

// sentLog holds the most recent datagrams. Their numbers do not wrap; the low 16 bits are the sequence number.
type sentLog struct {
	ring []sentDatagram
	next uint64
	from uint64 // the ring has no datagram before this one
}

type sentDatagram struct {
	at       int64
	delay    int64 // once it has arrived: the one-way delay, including the offset between the clocks
	size     int32
	state    deliveryState
	lane     uint8
	windowed bool
}

// deliveryState is a datagram's status according to the peer's reports.
type deliveryState uint8

const (
	settled deliveryState = iota // excluded from the statistics
	pending
	arrived
	lost
)

// add appends a datagram and returns its number. If it can, it keeps all datagrams from the number keep on, and a
// quarter of the log before that, which reports may repeat.
func (l *sentLog) add(d sentDatagram, keep uint64) uint64 {
	if l.ring == nil {
		l.ring, l.next, l.from = make([]sentDatagram, minSentLogSize), firstSeq, firstSeq
	}
	size := uint64(len(l.ring))
	full := l.next-l.from == size
	if full && l.from+size/4 >= keep && size < maxSentLogSize {
		old := *l
		l.ring = make([]sentDatagram, 2*size)
		for n := l.from; n < l.next; n++ {
			*l.at(n) = *old.at(n)
		}
	} else if full {
		l.from++
	}
	*l.at(l.next) = d
	l.next++
	return l.next - 1
}

func (l *sentLog) at(number uint64) *sentDatagram { return &l.ring[number&uint64(len(l.ring)-1)] }

func (l *sentLog) oldest() uint64 { return l.from }

// newestWith returns the newest datagram in the log that has the given sequence number.
func (l *sentLog) newestWith(seq uint16) (number uint64, ok bool) {
	age := uint64(uint16(l.next-1) - seq)
	return l.next - 1 - age, age < l.next-l.from
}
