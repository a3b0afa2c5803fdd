package rtpio

import (
	"errors"
	"math/rand/v2"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"maille/node/limits/rejection"
	"maille/node/rtc/srtp"
	"maille/relay"
	"maille/relay/fault"
	"maille/relay/track"
	"maille/relay/twcc"
	"maille/relay/udp"
)

// Handler receives the media of one connection. Its methods are called by one goroutine at a time, and the connection's
// media is blocked while they run. They must not call Close.
type Handler interface {
	// Assign returns the Taker for a stream. p is the stream's newest packet, with n bytes in its buffer. If Assign
	// returns nil, the packet is buffered and Assign is called again for the next one.
	Assign(s *Stream, p *relay.Packet, n int) Taker
	// Control handles a compound RTCP packet that arrived at the given time. It must not retain b.
	Control(b []byte, at int64)
	// Refused counts a rejected packet.
	Refused(why rejection.Reason)
	// Flooded reports that the connection has exceeded its stream limit.
	Flooded(streams, limit int)
}

// Taker consumes the packets of a stream. Each packet is decrypted but not parsed, with n bytes in its buffer, and the
// Taker takes ownership of it. Take is called by one goroutine at a time.
type Taker interface {
	Take(p *relay.Packet, n int)
}

// Client handles the media of one connection. Its methods may be called from any goroutine.
type Client struct {
	// Authenticated, if not nil, is called for authentic packets that bypassed ICE (see Heard), except replays: for
	// the first on another path, and then once per authenticatedInterval. It must be set before Heard is called, and
	// must not block or retain d.
	Authenticated func(d *udp.Datagram)

	server        *Server
	shard         atomic.Pointer[shard] // provisional until the first SetRoute
	placed        sync.Once
	handler       Handler
	unit          *fault.Unit
	maxStreams    int
	ssrc          uint32
	sealer        atomic.Pointer[srtp.Sealer]
	route         atomic.Pointer[Route]
	ccID          atomic.Uint32 // transport-cc header extension ID, 0 if not negotiated
	omitLosses    atomic.Bool   // see OmitLosses
	unsteadyUntil atomic.Int64  // see HurryFeedback
	out           outbox
	next          *Client // next in the sender.ready list
	job           *Job

	mu            sync.Mutex // guards the fields below; never lock it while holding a lock used for sending
	opener        *srtp.Opener
	streams       map[uint32]*Stream
	waiting       int // packets buffered for streams without a Taker
	arrivals      *twcc.Recorder
	lastSSRC      uint32 // SSRC of the latest arrival; Chromium ignores feedback unless it names one of its SSRCs
	lastReport    int64  // when receiver reports were last sent
	reportPending bool   // RTP arrived since the last receiver reports
	scratch       []byte
	authenticated udp.Datagram // the latest one passed to Authenticated, without its bytes

	addrs  []netip.AddrPort // addrs and closed are guarded by Server.mu
	closed bool
}

// NewClient creates the media side of a connection. streams is the maximum number of streams that the client may send.
// All work for the client on the shared goroutines runs under unit, whose failure must lead to Close.
func (s *Server) NewClient(h Handler, unit *fault.Unit, streams int) *Client {
	c := &Client{server: s, handler: h, unit: unit, maxStreams: streams, ssrc: rand.Uint32(), streams: make(map[uint32]*Stream)}
	c.shard.Store(s.shards[c.ssrc%uint32(len(s.shards))])
	c.job = c.NewJob(feedbackInterval, c.tick)
	return c
}

// Queue returns the queue through which tracks must pass the client's packets.
func (c *Client) Queue() track.Queue { return c.shard.Load() }

// SetKeys sets the connection's SRTP keys. server is true if this node is the DTLS server.
func (c *Client) SetKeys(p srtp.Profile, material []byte, server bool) error {
	client, own, err := p.Split(material)
	if err != nil {
		return err
	}
	if !server {
		client, own = own, client
	}
	opener, err := srtp.NewOpener(p, client)
	if err != nil {
		return err
	}
	sealer, err := srtp.NewSealer(p, own)
	if err != nil {
		return err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.opener = opener
	c.sealer.Store(sealer)
	return nil
}

// SetCongestionControl sets the ID of the header extension that carries the client's transport-wide sequence numbers.
// Once it is set, the client receives feedback with the arrival time of each packet.
func (c *Client) SetCongestionControl(id uint8) { c.ccID.Store(uint32(id)) }

// OmitLosses sets whether transport-cc feedback leaves out missing packets. Receiver reports still count them.
func (c *Client) OmitLosses(omit bool) { c.omitLosses.Store(omit) }

// Close stops the connection's media and waits for packets that are still being processed.
func (c *Client) Close() {
	c.server.remove(c)
	c.job.End()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.opener = nil
	for _, s := range c.streams {
		s.drop()
	}
	clear(c.streams)
}

// Take decrypts and handles an RTP or RTCP datagram (see IsMedia) that arrived at the given time. own is false if the
// datagram was not sent by this client. fresh is true if it is authentic and not a replay.
func (c *Client) Take(b []byte, at int64) (own, fresh bool) {
	if c.unit.Failed() || c.unit.Do(func() { own, fresh = c.take(b, at) }) != nil {
		return true, false // the client is closing
	}
	return own, fresh
}

// takeDirect is Take for a datagram that bypasses ICE.
func (c *Client) takeDirect(d *udp.Datagram) (own bool) {
	own, fresh := c.Take(d.B, d.At)
	if fresh && c.Authenticated != nil {
		_ = c.unit.Do(func() { c.reportAuthenticated(d) })
	}
	return own
}

// authenticatedInterval is a tenth of the shortest time that ICE measures on a path.
const authenticatedInterval = int64(50 * time.Millisecond)

func (c *Client) reportAuthenticated(d *udp.Datagram) {
	c.mu.Lock()
	last := &c.authenticated
	due := d.At-last.At >= authenticatedInterval || d.From != last.From || d.To != last.To
	if due {
		*last = udp.Datagram{From: d.From, To: d.To, At: d.At}
	}
	c.mu.Unlock()
	if due {
		c.Authenticated(d)
	}
}

func (c *Client) take(b []byte, at int64) (own, fresh bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.opener == nil {
		return false, false
	}
	p := relay.NewPacketOfSize(len(b))
	p.Arrived = at
	var err error
	if isControl(b) {
		err = c.handleRTCP(p, b)
	} else {
		err = c.handleRTP(p, b)
	}
	switch {
	case err == nil:
		return true, true
	case errors.Is(err, srtp.ErrForged):
		return false, false
	}
	c.handler.Refused(rejection.Packet)
	return true, false // the packet is from this client, but unusable
}

// Heard registers from as one of the client's addresses, so that media from it bypasses ICE.
func (c *Client) Heard(from netip.AddrPort) {
	c.server.addAddr(c, netip.AddrPortFrom(from.Addr().Unmap(), from.Port()))
}

func (c *Client) handleRTCP(p *relay.Packet, b []byte) error {
	defer p.Release()
	b, err := c.opener.RTCP(p.Buffer()[:0], b)
	if err != nil {
		return err
	}
	c.senderReports(b, p.Arrived)
	c.handler.Control(b, p.Arrived)
	return nil
}
