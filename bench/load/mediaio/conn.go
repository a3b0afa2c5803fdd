package mediaio

import (
	"bytes"
	"errors"
	"net"
	"net/netip"
	"strconv"
	"sync"
	"time"

	"github.com/pion/interceptor"
	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"
)

// maxDatagram is the size of the buffer for an outgoing packet, in bytes.
const maxDatagram = 1500

var errNoPath = errors.New("mediaio: ICE has not found a candidate pair")

// sender is a Socket, which exists only on Linux.
type sender interface {
	LocalAddr() net.Addr
	isClosed() bool
	send(packet []byte, to netip.AddrPort) error
}

// Conn is the media side of one peer connection. As that connection's only interceptor, it learns the streams of the
// local tracks from pion.
type Conn struct {
	interceptor.NoOp
	Keys Keys

	mu           sync.Mutex // guards the fields below and the outgoing sessions of Keys
	socket       sender     // socket and remote are the selected candidate pair
	remote       netip.AddrPort
	rtcpIndex    uint32
	transportSeq uint16
	streams      []*Stream
	sockets      []sender
	// Scratch space for one packet.
	extensions []rtp.Extension
	seqBytes   [2]byte
}

// buffers holds the scratch space for outgoing packets. A buffer for each Conn would be out of the CPU cache when used.
var buffers = sync.Pool{New: func() any { return new([maxDatagram]byte) }}

// NewInterceptor implements interceptor.Factory. A Conn therefore needs an API of its own.
func (c *Conn) NewInterceptor(string) (interceptor.Interceptor, error) { return c, nil }

// Follow makes c send on the candidate pair that pc selects, also after an ICE restart.
func (c *Conn) Follow(pc *webrtc.PeerConnection) {
	pc.SCTP().Transport().ICETransport().OnSelectedCandidatePairChange(func(pair *webrtc.ICECandidatePair) {
		ip, _ := netip.ParseAddr(pair.Remote.Address) // writing to an invalid address fails
		local := net.JoinHostPort(pair.Local.Address, strconv.Itoa(int(pair.Local.Port)))
		c.selectPair(local, netip.AddrPortFrom(ip, pair.Remote.Port))
	})
}

func (c *Conn) selectPair(local string, remote netip.AddrPort) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.socket, c.remote = nil, remote
	for _, s := range c.sockets {
		if s.LocalAddr().String() == local {
			c.socket = s
		}
	}
}

// received takes a packet that pion reads. Like pion, a Conn without a selected candidate pair sends on the first whose
// check succeeds. Waiting for the nomination would add up to 400 ms to the gap of an ICE restart.
func (c *Conn) received(s sender, packet []byte, from netip.AddrPort) {
	const bindingSuccess = "\x01\x01" // RFC 8489 section 5
	c.mu.Lock()
	defer c.mu.Unlock()
	if bytes.HasPrefix(packet, []byte(bindingSuccess)) && (c.socket == nil || c.socket.isClosed()) {
		c.socket, c.remote = s, from
	}
}

func (c *Conn) addSocket(s sender) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sockets = append(c.sockets, s)
}

// ready must be called with mu held.
func (c *Conn) ready() error {
	switch {
	case c.socket == nil:
		return errNoPath
	case !c.Keys.derived.Load():
		return errNoKeys
	}
	return nil
}

// WriteRTCP sends a compound packet.
func (c *Conn) WriteRTCP(packet []byte) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.writeRTCP(packet)
}

func (c *Conn) writeRTCP(packet []byte) error {
	if err := c.ready(); err != nil {
		return err
	}
	buf := buffers.Get().(*[maxDatagram]byte)
	defer buffers.Put(buf)
	c.rtcpIndex++
	return c.socket.send(c.Keys.rtcpOut.sealRTCP(buf[:], packet, c.rtcpIndex), c.remote)
}

// SendReports sends a sender report for each stream that has sent a packet, each in its own datagram. It also
// frees the packets of paused streams.
func (c *Conn) SendReports(now time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	buf := buffers.Get().(*[maxDatagram]byte)
	defer buffers.Put(buf)
	for _, s := range c.streams {
		s.history.expire(now.UnixNano())
		if s.packets > 0 {
			_ = c.writeRTCP(s.appendReport(buf[:0], now)) // a closed connection is detected elsewhere
		}
	}
}
