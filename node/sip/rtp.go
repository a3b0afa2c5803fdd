package sip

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

	"maille/node/sip/audio"
	"maille/relay"
)

// maxPendingDigits limits the received DTMF digits that the call has not processed yet.
const maxPendingDigits = 16

const (
	saltBytes = 14
	// replayWindow is the size of the SRTP replay window, in packets. It is large enough for the packet reordering that
	// phones expect to be tolerated.
	replayWindow = 128
)

// rtpSession carries the audio of one call as RTP or SRTP on a dedicated socket. A separate goroutine reads packets
// from the phone. The call's goroutine plays them out and sends audio to the phone.
type rtpSession struct {
	conn         net.PacketConn
	local        netip.AddrPort         // address advertised to the phone
	signalling   netip.Addr             // source of the SIP signalling; phones behind a NAT also send media from it
	check        func(netip.Addr) error // approves the address in the phone's SDP; nil for inbound calls
	digits       chan byte
	lastPacketAt atomic.Int64 // arrival time of the last packet, in relay.Now nanoseconds

	mu         sync.Mutex // guards the fields below
	params     *mediaParams
	srtpOnly   bool // unencrypted parameters are refused
	sdpVersion uint64
	player     *audio.Player
	from       netip.AddrPort // source address of the phone's media
	dtmf       dtmfReceiver
	decrypt    *srtp.Context // decrypt and encrypt are nil without SRTP
	encoder    *audio.Encoder
	encrypt    *srtp.Context
	header     rtp.Header
	packet     [relay.BufferSize]byte
	sealed     [relay.BufferSize]byte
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

var errUnencrypted = errors.New("the trunk or the dispatch rule requires SRTP, but the phone has not offered it")

// requireSRTP forbids unencrypted audio for the rest of the call. It returns false if the audio is already unencrypted.
func (l *rtpSession) requireSRTP() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.srtpOnly = true
	return l.params == nil || l.params.suite != ""
}

// configure applies initial or renegotiated media parameters. It is safe to call from any goroutine.
func (l *rtpSession) configure(t *mediaParams) error {
	if to := t.remote.Addr(); l.check != nil && !to.IsUnspecified() { // the unspecified address puts the call on hold
		if err := l.check(to); err != nil {
			return err
		}
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.srtpOnly && t.suite == "" {
		return errUnencrypted
	}
	before := l.params
	if before == nil || before.codec != t.codec {
		voice, err := audio.NewPlayer(t.codec)
		if err != nil {
			return err
		}
		encoder, err := audio.NewEncoder(t.codec)
		if err != nil {
			return err
		}
		l.player, l.encoder = voice, encoder
	}
	if before != nil && t.suite == before.suite && bytes.Equal(t.remoteKey, before.remoteKey) {
		t.localKey = before.localKey // a new local key would reset our counters, while the phone's key and counters are unchanged
	} else if t.suite != "" {
		var err error
		if l.decrypt, err = srtp.CreateContext(t.remoteKey[:keyBytes-saltBytes], t.remoteKey[keyBytes-saltBytes:], t.profile, srtp.SRTPReplayProtection(replayWindow)); err != nil {
			return err
		}
		if before == nil || !bytes.Equal(t.localKey, before.localKey) { // the packet index must never restart under the same key
			if l.encrypt, err = srtp.CreateContext(t.localKey[:keyBytes-saltBytes], t.localKey[keyBytes-saltBytes:], t.profile); err != nil {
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
	l.params, l.from = t, netip.AddrPort{}
	l.sdpVersion++
	return nil
}

// answer returns the SDP answer for the current media parameters.
func (l *rtpSession) answer() []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.params.answer(l.local, l.sdpVersion)
}

// offer returns an SDP offer and its SRTP key, which is nil without SRTP. An established call offers its current
// parameters with the direction sendrecv, because phone systems request an offer to take a call off hold.
func (l *rtpSession) offer() (sdp, key []byte) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.params == nil {
		if l.srtpOnly {
			key = newKey()
		}
		return offer(l.local, key), key
	}
	t := *l.params
	t.direction = "sendrecv"
	l.sdpVersion++
	return t.answer(l.local, l.sdpVersion), t.localKey
}

// hasRTPDTMF reports whether the phone has sent DTMF digits over RTP.
func (l *rtpSession) hasRTPDTMF() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.dtmf.started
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
	case p.PayloadType == l.params.format.pt:
		l.player.Push(audio.Packet{Seq: p.SequenceNumber, Timestamp: p.Timestamp, Payload: p.Payload, Arrived: now})
	case p.PayloadType == l.params.dtmf.pt && l.params.dtmf.pt != 0:
		if k, ok := l.dtmf.receive(p.Timestamp, p.Payload); ok {
			l.queueDigit(k)
		}
	default: // for example RTCP, which comes from a different source port
		return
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

// queueDigit queues a received DTMF digit for the call.
func (l *rtpSession) queueDigit(k byte) {
	select {
	case l.digits <- k:
	default:
	}
}

// play fills f with the next 20 ms of the phone's audio. It returns false if the phone is silent.
func (l *rtpSession) play(now int64, f *audio.Frame) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.player != nil && l.player.Play(now, f) && !l.params.held // keep hold music out of the meeting
}

// send sends 20 ms of audio to the phone's source address or, if that is not known yet, to the address in its SDP.
func (l *rtpSession) send(f *audio.Frame) {
	l.mu.Lock()
	defer l.mu.Unlock()
	defer func() { l.header.Timestamp += l.params.codec.FrameTicks() }()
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
	if l.encrypt != nil {
		var err error
		if b, err = l.encrypt.EncryptRTP(l.sealed[:0], b, nil); err != nil {
			return
		}
	}
	l.writeTo(b, cmp.Or(l.from, l.params.remote))
	l.header.SequenceNumber++
	l.header.Marker = false
}
