package media

import (
	"net"
	"net/netip"
	"runtime"
	"sync"

	"maille/node/rtc/srtp"
	"maille/relay"
	"maille/relay/twcc"
	"maille/relay/udp"
)

const (
	// chunkBytes hold a train of packets to one client: ten of full size. More at once costs
	// little less for each.
	chunkBytes = 16 << 10
	// chunkTrains bounds the trains of a chunk. Audio is small and of many sizes.
	chunkTrains = 48
	// chunkNumbers bounds its numbered packets. More fit only if they are small, as those of a probe.
	chunkNumbers = 32
	// packetRoom is there for each packet: header and payload as they came, and what
	// extensions, retransmission format and sealing add.
	packetRoom = relay.BufferSize + 300
	// maxChunks bounds what waits for one client: more leaves before the turn ends.
	maxChunks = 16
)

// outbox holds sealed packets to one client until they leave together.
type outbox struct {
	mu          sync.Mutex // guards all below
	first, last *chunk
	chunks      int
	ready       bool // the client is among sender.ready
}

// chunk is packets back to back, in trains of one size: the last of a train may be shorter.
type chunk struct {
	next    *chunk
	n       int
	packets int
	trains  int
	history *twcc.History // gets the numbered packets
	numbers int
	train   [chunkTrains]train
	number  [chunkNumbers]numbered
	b       [chunkBytes]byte
}

// numbered is a packet whose arrival the client reports.
type numbered struct {
	seq, size uint16
	probe     bool
}

type train struct {
	from, size int
	ended      bool // by a shorter packet
}

var chunks = sync.Pool{New: func() any { return new(chunk) }}

// room returns the chunk for the next packet. The caller holds mu, which it lets go of for a
// moment when there is no room.
func (o *outbox) room(s *sender) *chunk {
	for o.chunks >= maxChunks {
		o.mu.Unlock()
		s.flush()
		runtime.Gosched() // another goroutine may be sending them
		o.mu.Lock()
	}
	if c := o.last; c != nil && c.n+packetRoom <= chunkBytes && c.trains < chunkTrains && c.numbers < chunkNumbers {
		return c
	}
	c := chunks.Get().(*chunk)
	c.next, c.n, c.packets, c.trains, c.numbers = nil, 0, 0, 0, 0
	if o.last == nil {
		o.first = c
	} else {
		o.last.next = c
	}
	o.last = c
	o.chunks++
	return c
}

// add notes a packet of n bytes that was written behind the others.
func (c *chunk) add(n int) {
	t := &c.train[max(c.trains-1, 0)]
	if full := (c.n - t.from) / max(t.size, 1); c.trains == 0 || t.ended || n > t.size || full >= udp.MaxSegments {
		t = &c.train[c.trains]
		c.trains++
		*t = train{from: c.n, size: n}
	}
	t.ended = n < t.size
	c.n += n
	c.packets++
}

// messages appends the trains as they leave.
func (c *chunk) messages(out []udp.Message, to netip.AddrPort, from netip.Addr) []udp.Message {
	for i := range c.trains {
		end := c.n
		if i+1 < c.trains {
			end = c.train[i+1].from
		}
		t := c.train[i]
		out = append(out, udp.Message{B: c.b[t.from:end], Size: t.size, To: to, From: from})
	}
	return out
}

// Route is how packets reach a client.
type Route struct {
	To netip.AddrPort
	// Over is the client's TCP connection, nil for UDP.
	Over Writer
	own  netip.Addr
	tcp  net.Addr
}

// Writer is the part of a net.PacketConn that media leaves by.
type Writer interface {
	WriteTo(b []byte, to net.Addr) (int, error)
}

func (c *Client) SetRoute(r Route) {
	r.To = netip.AddrPortFrom(r.To.Addr().Unmap(), r.To.Port())
	if path, relayed := c.server.pathTo(r.To); relayed {
		r.Over = path
	}
	if r.Over == nil {
		r.own = c.server.rest.mediaFrom(r.To)
	} else {
		r.tcp = net.TCPAddrFromAddrPort(r.To)
	}
	c.route.Store(&r)
}

// Begin makes room for one RTP packet and returns it, empty. The caller appends the header,
// then calls Send soon, since others wait. It is nil when nothing can be sent; then Send must not be
// called.
func (c *Client) Begin() []byte {
	if c.sealer.Load() == nil || c.route.Load() == nil {
		return nil
	}
	c.out.mu.Lock()
	at := c.out.room(c.sender)
	return at.b[at.n:at.n]
}

// Number has the packet between Begin and Send noted in the client's history, at the time when it leaves. What it waits
// on a busy node before that would look like the queue of a narrow path.
func (c *Client) Number(h *twcc.History, seq uint16, size int, probe bool) {
	at := c.out.last
	at.history, at.number[at.numbers] = h, numbered{seq, uint16(size), probe}
	at.numbers++
}

// leaves notes the numbered packets, once.
func (c *chunk) leaves(now int64) {
	for _, p := range c.number[:c.numbers] {
		c.history.Sent(p.seq, now, int(p.size), p.probe)
	}
	c.history, c.numbers = nil, 0
}

// Send seals the packet whose header is in b, and lets it leave when the turn ends. payload
// is elsewhere, or behind the header in b's array.
func (c *Client) Send(b, payload []byte, o *srtp.Outgoing) {
	b = c.sealer.Load().RTP(b, 0, payload, o)
	c.out.last.add(len(b))
	c.leave()
}

func (c *Client) Control(b []byte) {
	sealer := c.sealer.Load()
	if sealer == nil || c.route.Load() == nil || len(b) > relay.BufferSize {
		return
	}
	c.out.mu.Lock()
	at := c.out.room(c.sender)
	at.add(len(sealer.RTCP(at.b[at.n:at.n], b)))
	c.leave()
}

// over writes the packets to a TCP connection, one by one: it frames them.
func (c *chunk) over(r *Route) {
	for i := range c.trains {
		t, end := c.train[i], c.n
		if i+1 < c.trains {
			end = c.train[i+1].from
		}
		for at := t.from; at < end; at += t.size {
			_, _ = r.Over.WriteTo(c.b[at:min(at+t.size, end)], r.tcp)
		}
	}
}
