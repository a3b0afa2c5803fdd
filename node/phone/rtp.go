package phone

import (
	"bytes"
	"cmp"
	"crypto/rand"
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/pion/rtp"
	"github.com/pion/srtp/v3"

	"maille/node/sound"
	"maille/relay"
)

// maxKeysWaiting bounds the keys that the call has not seen yet.
const maxKeysWaiting = 16

const (
	saltBytes = 14
	// replayWindow is how many packets can come late, as phones with SRTP expect.
	replayWindow = 128
)

// line is the sound of one call, as RTP or SRTP on a socket of its own. A goroutine reads what the phone sends; the call
// plays it, and sends.
type line struct {
	conn       net.PacketConn
	local      netip.AddrPort // as the phone knows it
	signalling netip.Addr     // from where the call came: phones behind a NAT send from there
	keys       chan byte
	heard      atomic.Int64 // when the last packet came, in nanoseconds of relay.Now

	mu      sync.Mutex // guards all below
	terms   *terms
	answers uint64
	voice   *sound.Player
	from    netip.AddrPort // from where the phone sends
	events  keyEvents
	decrypt *srtp.Context // nil without SRTP, like encrypt
	encoder *sound.Encoder
	encrypt *srtp.Context
	header  rtp.Header
	packet  [relay.BufferSize]byte
	sealed  [relay.BufferSize]byte
}

// openLine opens an even port of the range, which begins and ends with these: phones send RTCP to the next one
// (RFC 3550 section 11). Ports are tried from a random one on.
func openLine(listen func(port int) (net.PacketConn, error), first, last int) (net.PacketConn, int, error) {
	var b [2]byte
	_, _ = rand.Read(b[:]) // never fails
	first += first % 2
	n := (last - first + 2) / 2
	err := errors.New("sip.media_ports has no even port")
	for i := range min(n, maxCalls) {
		port := first + 2*((int(binary.BigEndian.Uint16(b[:]))+i)%n)
		var c net.PacketConn
		if c, err = listen(port); err == nil {
			return c, port, nil
		}
	}
	return nil, 0, err
}

// use begins with what was agreed, or goes on with other terms. Any goroutine may call it.
func (l *line) use(t *terms) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	before := l.terms
	if before == nil || before.codec != t.codec {
		voice, err := sound.NewPlayer(t.codec)
		if err != nil {
			return err
		}
		encoder, err := sound.NewEncoder(t.codec)
		if err != nil {
			return err
		}
		l.voice, l.encoder = voice, encoder
	}
	if before != nil && t.suite == before.suite && bytes.Equal(t.theirs, before.theirs) {
		t.ours = before.ours // a new key would begin with new counters, which the phone's key does not
	} else if t.suite != "" {
		var err error
		if l.decrypt, err = srtp.CreateContext(t.theirs[:keyBytes-saltBytes], t.theirs[keyBytes-saltBytes:], t.profile, srtp.SRTPReplayProtection(replayWindow)); err != nil {
			return err
		}
		if before == nil || !bytes.Equal(t.ours, before.ours) { // one key must not count its packets from 0 again
			if l.encrypt, err = srtp.CreateContext(t.ours[:keyBytes-saltBytes], t.ours[keyBytes-saltBytes:], t.profile); err != nil {
				return err
			}
		}
	} else {
		l.decrypt, l.encrypt = nil, nil
	}
	if before == nil {
		var b [8]byte
		_, _ = rand.Read(b[:]) // never fails
		l.header = rtp.Header{Version: 2, SSRC: binary.BigEndian.Uint32(b[:]) | 1, SequenceNumber: binary.BigEndian.Uint16(b[4:]) >> 1, Marker: true}
	}
	l.header.PayloadType = t.format.pt
	l.terms, l.from = t, netip.AddrPort{}
	l.answers++
	return nil
}

// answer returns the SDP answer for the terms in use.
func (l *line) answer() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.terms.answer(l.local, l.answers)
}

// offer returns an SDP offer and its key for SRTP, nil without. A call that runs offers what it uses, in both directions,
// because phone systems ask for an offer to end a hold.
func (l *line) offer(encrypted bool) (sdp, key []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.terms == nil {
		if encrypted {
			key = newKey()
		}
		return offer(l.local, key), key
	}
	t := *l.terms
	t.direction = "sendrecv"
	l.answers++
	return t.answer(l.local, l.answers), t.ours
}

// hasEvents reports whether keys come in RTP.
func (l *line) hasEvents() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.events.begun
}

// read takes what the phone sends until the socket is closed.
func (l *line) read() {
	buf, clear := make([]byte, relay.BufferSize), make([]byte, 0, relay.BufferSize)
	var p rtp.Packet
	for {
		n, from, err := l.readFrom(buf)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err == nil { // else the other side refuses what it gets
			l.take(buf[:n], clear, &p, netip.AddrPortFrom(from.Addr().Unmap(), from.Port()), relay.Now())
		}
	}
}

// readFrom and writeTo use the methods of the kernel's sockets that allocate nothing.
func (l *line) readFrom(b []byte) (int, netip.AddrPort, error) {
	if c, ok := l.conn.(*net.UDPConn); ok {
		return c.ReadFromUDPAddrPort(b)
	}
	n, from, err := l.conn.ReadFrom(b)
	a, _ := from.(*net.UDPAddr)
	return n, a.AddrPort(), err
}

func (l *line) writeTo(b []byte, to netip.AddrPort) {
	if c, ok := l.conn.(*net.UDPConn); ok {
		_, _ = c.WriteToUDPAddrPort(b, to) // lost like on the way
		return
	}
	_, _ = l.conn.WriteTo(b, net.UDPAddrFromAddrPort(to)) // see above
}

func (l *line) take(b, clear []byte, p *rtp.Packet, from netip.AddrPort, now int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.terms == nil || !l.isPhone(from, now) {
		return
	}
	if l.decrypt != nil {
		var err error
		if b, err = l.decrypt.DecryptRTP(clear, b, &p.Header); err != nil {
			return
		}
	}
	if p.Unmarshal(b) != nil || p.Version != 2 {
		return
	}
	switch {
	case p.PayloadType == l.terms.format.pt:
		l.voice.Push(sound.Packet{Seq: p.SequenceNumber, Timestamp: p.Timestamp, Payload: p.Payload, Arrived: now})
	case p.PayloadType == l.terms.events.pt && l.terms.events.pt != 0:
		if k, ok := l.events.take(p.Timestamp, p.Payload); ok {
			l.press(k)
		}
	default: // RTCP, for example, which has another source port
		return
	}
	l.heard.Store(now)
	l.from = from
}

// rebindAfter is how long a phone behind a NAT must be silent before another port counts as its own, in nanoseconds.
const rebindAfter = int64(time.Second)

// isPhone reports whether a packet from an address is of this call. All calls of a trunk have the same IP address, and
// the meeting is sent to where the phone sends from, so the port matters too. The caller holds mu.
func (l *line) isPhone(from netip.AddrPort, now int64) bool {
	named := l.terms.remote
	switch {
	case from == named || from == l.from:
		return true
	case l.from == named || from.Addr() != named.Addr() && from.Addr() != l.signalling:
		return false
	}
	return !l.from.IsValid() || now-l.heard.Load() > rebindAfter
}

// press notes a key for the call.
func (l *line) press(k byte) {
	select {
	case l.keys <- k:
	default:
	}
}

// play fills f with the next 20 ms of the phone's sound; false if it is silent.
func (l *line) play(now int64, f *sound.Frame) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.voice != nil && l.voice.Play(now, f) && !l.terms.held // else the meeting would hear the music of who is put on hold
}

// send sends 20 ms of sound to where the phone sends from, or said it is.
func (l *line) send(f *sound.Frame) {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer func() { l.header.Timestamp += l.terms.codec.FrameTicks() }()
	if l.terms.held {
		return
	}
	n, err := l.header.MarshalTo(l.packet[:])
	if err != nil {
		return
	}
	b, err := l.encoder.Encode(l.packet[:n], f)
	if err == nil && len(b) > n {
		l.transmit(b)
	}
}

// transmit sends an RTP packet that begins with the header of the line.
func (l *line) transmit(b []byte) {
	if l.encrypt != nil {
		var err error
		if b, err = l.encrypt.EncryptRTP(l.sealed[:0], b, nil); err != nil {
			return
		}
	}
	l.writeTo(b, cmp.Or(l.from, l.terms.remote))
	l.header.SequenceNumber++
	l.header.Marker = false
}
