package link

import (
	"crypto/aes"
	"crypto/cipher"
	"crypto/tls"
	"encoding/binary"
	"math"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"maille/relay/link/path"
	"maille/relay/udp"
	"maille/relay/wire"
)

// Direct datagrams carry media and feedback outside QUIC, on the same UDP socket, if both nodes advertise support in
// their hello. Sending a datagram through QUIC costs ten times as much CPU as all other processing of its packet, and
// QUIC's congestion control backs off on every loss. The link does its own rate limiting instead: see tuneDirect,
// relay/bwe and path.LossTrial.
//
//	type u8, session u32, number u48, datagram (package wire), tag 16 bytes
//
// session is the low 32 bits of the session ID. number starts at 1 in each direction and is incremented for each
// datagram. tag is the AES-128-GCM authentication tag, with number as the nonce and the header as additional data. The
// keys are derived with the control connection's TLS exporter, using the label directLabel and the upper 20 bits of
// number (the key epoch) as a u32 context. The dialing node encrypts with the first half of the 32 exported bytes, and
// the accepting node with the second half.
const (
	// The two highest bits of directType are zero, which distinguishes it from any QUIC packet (RFC 9443).
	directType   = 0x02
	directHeader = 1 + 4 + 6
	// A full datagram plus directOverhead and the UDP and IPv6 headers is 1,275 bytes, within the IPv6 minimum MTU of
	// 1,280 (RFC 8200 section 5).
	directOverhead = directHeader + 16
	directLabel    = "EXPORTER-maille-link-media"
	// Each key encrypts 2^keyEpochBits datagrams, the limit that RFC 9001 appendix B.1 sets for packets of this size.
	keyEpochBits = 28
	// The session ends after lastNumber datagrams, which takes ninety years at 100,000 per second.
	lastNumber = 1<<48 - 1
)

// directKeys holds one direction's keys for the two most recent key epochs.
type directKeys struct {
	tls    *tls.ConnectionState
	dialer bool // whether these are the dialing node's encryption keys
	epochs [2]struct {
		number uint64
		aead   cipher.AEAD // nil before its first use
	}
}

// key returns the key for the given datagram number, or nil if the TLS exporter fails.
func (k *directKeys) key(number uint64) cipher.AEAD {
	number >>= keyEpochBits
	epoch := &k.epochs[number%2]
	if epoch.aead == nil || epoch.number != number {
		const size = 16
		both, err := k.tls.ExportKeyingMaterial(directLabel, binary.BigEndian.AppendUint32(nil, uint32(number)), 2*size)
		if err != nil {
			return nil
		}
		if !k.dialer {
			both = both[size:]
		}
		epoch.number, epoch.aead = number, newGCM(both[:size])
	}
	return epoch.aead
}

// direct sends and receives the direct datagrams of a session.
type direct struct {
	s      *Session
	write  func([]udp.Message)
	to     atomic.Pointer[netip.AddrPort]
	number atomic.Uint64 // number of the last datagram sent
	// inUse is set while media and feedback are sent as direct datagrams.
	inUse atomic.Bool
	small atomic.Bool // the path drops full-size direct datagrams

	mu       sync.Mutex // guards feedback
	feedback sealer     // sends feedback, one datagram at a time

	in    directReceiver
	check directCheck
}

// newDirect returns nil if this node or the connection cannot use direct datagrams.
func newDirect(s *Session) *direct {
	if !s.endpoint.supportsDirect() {
		return nil
	}
	d := &direct{s: s, write: s.endpoint.udp.Write}
	if !d.setAddress(s.remote) {
		return nil
	}
	state := s.conn.ConnectionState().TLS
	d.feedback = d.sealer(&state, 1)
	d.in.init(s, directKeys{tls: &state, dialer: !s.dialer})
	if d.feedback.keys.key(1) == nil || d.in.keys.key(1) == nil {
		return nil
	}
	return d
}

// setAddress sets the destination address, which can change when a NAT rebinds. It returns false if addr is not a UDP
// address.
func (d *direct) setAddress(addr net.Addr) bool {
	a, ok := addr.(*net.UDPAddr)
	if !ok {
		return false
	}
	to := a.AddrPort()
	if old := d.to.Load(); old == nil || *old != to {
		d.to.Store(&to)
	}
	return true
}

// supportsDirect reports whether this node accepts direct datagrams.
func (e *Endpoint) supportsDirect() bool { return !e.cfg.QUICOnly }

// sealer returns a sealer that can hold up to capacity datagrams.
func (d *direct) sealer(state *tls.ConnectionState, capacity int) sealer {
	return sealer{
		d: d, keys: directKeys{tls: state, dialer: d.s.dialer},
		b: make([]byte, 0, capacity*(wire.MaxDatagram+directOverhead)), ms: make([]udp.Message, 0, capacity),
	}
}

// send encrypts and immediately sends a datagram allocated by newDatagram.
func (d *direct) send(b []byte) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.feedback.add(b)
	d.feedback.flush()
	freeDatagram(b)
}

// sealer encrypts datagrams into a single buffer so that they can be sent with one system call. It is not safe for
// concurrent use.
type sealer struct {
	d     *direct
	keys  directKeys
	nonce [12]byte
	b     []byte // backing array of ms; must never be reallocated
	ms    []udp.Message
}

// add encrypts a datagram. It returns false if the datagram cannot be sent.
func (w *sealer) add(datagram []byte) bool {
	number := w.d.number.Add(1)
	if number > lastNumber {
		w.d.s.end(errNoNumbers)
		return false
	}
	aead := w.keys.key(number)
	if aead == nil {
		return false
	}
	at := len(w.b)
	w.b = append(w.b, directType)
	w.b = binary.BigEndian.AppendUint32(w.b, uint32(w.d.s.id))
	w.b = binary.BigEndian.AppendUint16(w.b, uint16(number>>32))
	w.b = binary.BigEndian.AppendUint32(w.b, uint32(number))
	binary.BigEndian.PutUint64(w.nonce[4:], number)
	w.b = aead.Seal(w.b, w.nonce[:], datagram, w.b[at:])
	m := udp.Message{B: w.b[at:], Size: len(w.b) - at, To: *w.d.to.Load()}
	if n := len(w.ms); n > 0 && canJoinDirect(&w.ms[n-1], m.Size, m.To) {
		last := &w.ms[n-1]
		last.B = w.b[at-len(last.B):]
		return true
	}
	w.ms = append(w.ms, m)
	return true
}

// canJoinDirect reports whether a datagram can be appended to the previous message as another UDP_SEGMENT segment. All
// segments but the last must be the same size.
func canJoinDirect(before *udp.Message, size int, to netip.AddrPort) bool {
	return size <= before.Size && before.To == to && len(before.B)%before.Size == 0
}

func (w *sealer) flush() {
	if len(w.ms) > 0 {
		w.d.write(w.ms)
		w.b, w.ms = w.b[:0], w.ms[:0]
	}
}

const (
	// Without a rate limit, media is paced at minDirectPace bytes per second or paceOverDemand times the peer's demand,
	// whichever is higher. Pacing spreads out large video frames, which would otherwise fill the bottleneck queue. It
	// never delays a packet by more than maxDirectWait seconds, even after the process has been paused.
	minDirectPace  = 12.5e6
	paceOverDemand = 2
	maxDirectWait  = .002
	// directBurst is the pacer's burst size in bytes: one system call's worth of full datagrams.
	directBurst = directBatch * path.FullPacket
	directBatch = 48
	// paceInterval is how often the pacing rate is adjusted to the demand.
	paceInterval = int64(5 * time.Millisecond)
)

// directPace returns the pacing rate, in bytes per second, for direct datagrams, which have no congestion window.
func (b *bundler) directPace() float64 {
	demand := math.Float64frombits(b.s.counters.demand.Load())
	queued := float64(b.s.queue.count()) * path.FullPacket
	return max(minDirectPace, paceOverDemand*demand, queued/maxDirectWait)
}

func newGCM(key []byte) cipher.AEAD {
	block, _ := aes.NewCipher(key) // fails only if the key length is invalid
	aead, _ := cipher.NewGCM(block)
	return aead
}
