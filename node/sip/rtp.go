package sip

import (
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

	"maille/node/sip/dsp"
	"maille/relay"
)

// maxPendingDigits limits the received DTMF digits that the call has not processed yet.
const maxPendingDigits = 16

// replayWindow is the size of the SRTP replay window, in packets. It is large enough for the packet reordering that phones
// expect to be tolerated.
const replayWindow = 128

// rtpSession carries the audio of one call as RTP or SRTP on a dedicated socket. A separate goroutine reads packets
// from the phone. The call's goroutine plays them out and sends audio to the phone.
type rtpSession struct {
	conn         net.PacketConn
	local        netip.AddrPort         // address advertised to the phone
	signalling   netip.Addr             // source of the SIP signalling; phones behind a NAT also send media from it
	check        func(netip.Addr) error // approves the address in the phone's SDP; nil for inbound calls
	policy       mediaPolicy            // set before the first offer or answer
	digits       chan byte
	pressed      atomic.Bool  // set for every key, even one that digitFilter drops
	lastPacketAt atomic.Int64 // arrival time of the last packet, in relay.Now nanoseconds

	mu sync.Mutex // guards the fields below

	// Offer/answer state (negotiation.go).
	srtpOnly    bool         // unencrypted parameters are refused
	ours        *description // latest local offer or answer
	sdpVersion  uint64
	earlyAnswer []byte       // SDP of the latest provisional response to the pending offer
	params      *mediaParams // nil until the first exchange is complete

	// Receiving.
	types       payloadTypes // all that were negotiated during the call, because packets can cross a renegotiation
	decrypt     srtpContext
	from        netip.AddrPort // source address of the phone's media
	ssrc        uint32         // of the phone's audio
	player      *dsp.Player
	events      eventReceiver
	digitFilter digitFilter
	mutedUntil  int64 // see toneMuteTime
	echo        int   // remaining echoFrames

	// Sending.
	encoder *dsp.Encoder
	encrypt srtpContext
	header  rtp.Header
	packet  [relay.BufferSize]byte
	sealed  [relay.BufferSize]byte
}

// listenRTP opens an even port between first and last, inclusive. The port must be even because phones send RTCP to the
// next higher port (RFC 3550 section 11). The search starts at a random port.
func listenRTP(listen func(port int) (net.PacketConn, error), first, last int) (net.PacketConn, int, error) {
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

// read receives packets from the phone until the socket is closed.
func (l *rtpSession) read() {
	buf, clear := make([]byte, relay.BufferSize), make([]byte, 0, relay.BufferSize)
	var p rtp.Packet
	for {
		n, from, err := l.readFrom(buf)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err == nil { // an error means that the remote party rejected a packet we sent
			l.handlePacket(buf[:n], clear, &p, netip.AddrPortFrom(from.Addr().Unmap(), from.Port()), relay.Now())
		}
	}
}

// readFrom and writeTo use the allocation-free methods of net.UDPConn when possible.
func (l *rtpSession) readFrom(b []byte) (int, netip.AddrPort, error) {
	if c, ok := l.conn.(*net.UDPConn); ok {
		return c.ReadFromUDPAddrPort(b)
	}
	n, from, err := l.conn.ReadFrom(b)
	a, _ := from.(*net.UDPAddr)
	return n, a.AddrPort(), err
}

func (l *rtpSession) writeTo(b []byte, to netip.AddrPort) {
	if c, ok := l.conn.(*net.UDPConn); ok {
		_, _ = c.WriteToUDPAddrPort(b, to) // treat a failed write as packet loss
		return
	}
	_, _ = l.conn.WriteTo(b, net.UDPAddrFromAddrPort(to)) // treat a failed write as packet loss
}

func (l *rtpSession) handlePacket(b, clear []byte, p *rtp.Packet, from netip.AddrPort, now int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.params == nil || !l.isPhone(from, now) {
		return
	}
	if l.params.encrypted() {
		var err error
		if b, err = l.decrypt.DecryptRTP(clear, b, &p.Header); err != nil {
			return
		}
	}
	if p.Unmarshal(b) != nil || p.Version != 2 {
		return
	}
	switch e := l.types[p.PayloadType]; {
	case e == encoding{}: // for example RTCP, which comes from a different source port
		return
	case e.dtmf:
		l.receiveEvent(p, e.rate, now)
	case l.player.SetCodec(e.codec) == nil: // the phone may switch between the negotiated codecs at any time
		if p.SSRC != l.ssrc {
			l.ssrc = p.SSRC
			l.digitFilter.sourceChanged()
		}
		l.player.Push(dsp.Packet{SSRC: p.SSRC, Seq: p.SequenceNumber, Timestamp: p.Timestamp, Payload: p.Payload, Arrived: now})
	}
	l.lastPacketAt.Store(now)
	l.from = from
}

// rebindDelay is how long a phone behind a NAT must be silent before a new source port is accepted as the phone's, in
// nanoseconds.
const rebindDelay = int64(time.Second)

// isPhone reports whether a packet with the given source address belongs to this call. The port must be checked too,
// because all calls on a trunk share an IP address and the meeting's audio is sent back to the phone's source address.
// The caller must hold mu.
func (l *rtpSession) isPhone(from netip.AddrPort, now int64) bool {
	named := l.params.remote
	switch {
	case from == named || from == l.from:
		return true
	case l.from == named || from.Addr() != named.Addr() && from.Addr() != l.signalling:
		return false
	}
	return !l.from.IsValid() || now-l.lastPacketAt.Load() > rebindDelay
}

// play fills f with the next 20 ms of the phone's audio. It returns false if the phone is silent.
func (l *rtpSession) play(now int64, f *dsp.Frame) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.echo = max(l.echo-1, 0)
	if l.player == nil || !l.player.Play(now, f) {
		return false
	}
	if l.params.held || now < l.mutedUntil { // keep hold music and DTMF tones out of the meeting
		*f = dsp.Frame{}
		return false
	}
	return true
}

// send sends 20 ms of audio to the phone's source address or, if that is not known yet, to the address in its SDP.
func (l *rtpSession) send(f *dsp.Frame) {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer func() { l.header.Timestamp += l.params.audio.codec.FrameTicks() }()
	if l.params.held {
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

// transmit sends an RTP packet that starts with the session's current header, and advances the sequence number.
func (l *rtpSession) transmit(b []byte) {
	if l.params.encrypted() {
		var err error
		if b, err = l.encrypt.EncryptRTP(l.sealed[:0], b, nil); err != nil {
			return
		}
	}
	l.writeTo(b, cmp.Or(l.from, l.params.remote))
	l.header.SequenceNumber++
	l.header.Marker = false
}
