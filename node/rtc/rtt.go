package rtc

import (
	"encoding/binary"
	"net/netip"
	"sync"
	"time"

	"maille/node/rtc/icelite"
)

// Transport is the way in which media reaches a client.
type Transport uint8

const (
	NoTransport Transport = iota // media has not connected
	UDP
	TCP
	// TURN is the node's own TURN server, over any protocol. A client of an external TURN server appears as UDP from
	// that server's address.
	TURN
)

// String returns a lower-case name, which is empty for NoTransport.
func (t Transport) String() string { return [...]string{"", "udp", "tcp", "turn"}[t] }

// Path describes the network path that last carried a client's media.
type Path struct {
	Transport Transport
	// Remote is the source address of the client's packets. For TURN, it is the address that the TURN server sees.
	Remote netip.Addr
	// RTT is the latest of RTTSamples measurements on this path, and MinRTT is the lowest. While RTTSamples is 0, both are
	// an upper bound from the DTLS handshake, or 0 if the path has changed since.
	RTT, MinRTT time.Duration
	RTTSamples  int
}

// pathMeter measures the RTT to a client. A lite ICE agent sends no checks that it could time, so the measurements come
// from the DTLS handshake, RTCP receiver reports and SCTP heartbeats.
type pathMeter struct {
	mu         sync.Mutex // guards the fields below
	path       Path
	flightAt   int64 // when the node's latest plaintext handshake message was first sent
	nextSeq    int   // the message_seq that follows that message
	reportedAt int64 // when a receiver report last yielded an RTT
	sum        time.Duration
	count      int // measurements in sum, since the last takeMean
}

// sentHandshake is called with each DTLS datagram that starts with a handshake record. In both roles and both
// versions, the handshake completes one round trip after the node's last plaintext message.
func (m *pathMeter) sentHandshake(b []byte, now int64) {
	if !isPlaintext(b) {
		return
	}
	seq := int(binary.BigEndian.Uint16(b[recordHeader+4:])) // it follows the message's type and length
	m.mu.Lock()
	defer m.mu.Unlock()
	if seq >= m.nextSeq {
		m.flightAt, m.nextSeq = now, seq+1
	}
}

// routed records the selected path. The first call marks the end of the DTLS handshake.
func (m *pathMeter) routed(t Transport, remote netip.Addr, now int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch {
	case m.path.Transport == NoTransport:
		rtt := time.Duration(now - m.flightAt)
		m.path = Path{Transport: t, Remote: remote, RTT: rtt, MinRTT: rtt}
	case m.path.Transport != t || m.path.Remote != remote:
		m.path = Path{Transport: t, Remote: remote}
	}
}

// add records a measurement in nanoseconds. reportedAt is 0 unless it comes from a receiver report.
func (m *pathMeter) add(rtt, reportedAt int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	p := &m.path
	if p.RTT = time.Duration(rtt); p.RTTSamples == 0 || p.RTT < p.MinRTT {
		p.MinRTT = p.RTT
	}
	p.RTTSamples++
	m.sum, m.count, m.reportedAt = m.sum+p.RTT, m.count+1, max(m.reportedAt, reportedAt)
}

// takeMean returns the mean of the measurements since the last call, or 0 if there were none.
func (m *pathMeter) takeMean() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	mean := m.sum / time.Duration(max(m.count, 1))
	m.sum, m.count = 0, 0
	return mean
}

// notePath passes a newly selected path to the meter.
func (t *transport) notePath(on icelite.Path) {
	kind, remote := UDP, on.Remote.Addr()
	switch {
	case on.Relayed:
		kind, remote = TURN, t.peer.engine.media.RelayedClient(on.Remote)
	case on.TCP != nil:
		kind = TCP
	case !remote.IsValid():
		return
	}
	t.meter.routed(kind, remote.Unmap(), t.peer.engine.now())
}

// Path returns the client's path, even after the connection has failed or closed.
func (p *Peer) Path() Path {
	m := &p.transport.meter
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.path
}

// reportedRTTTimeout is how long the RTT from a receiver report makes a heartbeat unnecessary. Browsers report on video
// every second.
const reportedRTTTimeout = int64(2 * time.Second)

// NeedsPing reports whether the RTT is only measured if Ping is called.
func (p *Peer) NeedsPing() bool {
	m := &p.transport.meter
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.reportedAt == 0 || p.engine.now()-m.reportedAt > reportedRTTTimeout
}
