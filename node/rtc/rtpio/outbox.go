package rtpio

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
	// chunkBytes is the size of a chunk's buffer, enough for ten full-size packets to one client. Larger batches barely
	// reduce the cost per packet.
	chunkBytes = 16 << 10
	// chunkTrains limits the number of trains (runs of equal-sized packets) in a chunk. Audio needs many, because its
	// packets are small and vary in size.
	chunkTrains = 48
	// chunkNumbers limits the packets with transport-wide sequence numbers in a chunk. Only small packets, such as
	// probes, reach this limit.
	chunkNumbers = 32
	// packetReserve is the space reserved for each packet: the original header and payload, plus the overhead of header
	// extensions, RTX and encryption.
	packetReserve = relay.BufferSize + 300
	// maxChunks limits the chunks queued for one client. When it is reached, they are flushed before the turn ends.
	maxChunks = 16
)

// outbox holds encrypted packets for one client until they are sent as a batch.
type outbox struct {
	mu          sync.Mutex // guards the fields below
	first, last *chunk
	chunks      int
	ready       bool // the client is in the sender.ready list
}

// chunk holds packets back to back, grouped into trains. A train is a run of equal-sized packets, of which only the
// last may be shorter.
type chunk struct {
	next    *chunk
	n       int
	packets int
	trains  int
	history *twcc.History // records the send times of the numbered packets
	numbers int
	train   [chunkTrains]train
	number  [chunkNumbers]numbered
	b       [chunkBytes]byte
}

// numbered is a packet with a transport-wide sequence number, whose arrival the client reports.
type numbered struct {
	seq, size uint16
	probe     bool
}

type train struct {
	from, size int
	ended      bool // a shorter packet has ended the train
}

var chunks = sync.Pool{New: func() any { return new(chunk) }}

// reserve returns a chunk with space for the next packet. The caller must hold mu, which reserve releases temporarily
// if the outbox is full.
func (o *outbox) reserve(s *sender) *chunk {
	for o.chunks >= maxChunks {
		o.mu.Unlock()
		s.flush()
		runtime.Gosched() // another goroutine may be flushing the outbox
		o.mu.Lock()
	}
	if c := o.last; c != nil && c.n+packetReserve <= chunkBytes && c.trains < chunkTrains && c.numbers < chunkNumbers {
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

// add records a packet of n bytes that has been appended to the buffer.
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

// messages appends one UDP message per train to out.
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

// Route describes how packets reach a client.
type Route struct {
	To netip.AddrPort
	// Over is the client's TCP connection, nil for UDP.
	Over Writer
	// Local is the node's address that a UDP client sends to, if it is known.
	Local netip.Addr
	tcp   net.Addr
}

// Writer is the subset of net.PacketConn that is needed to send media.
type Writer interface {
	WriteTo(b []byte, to net.Addr) (int, error)
}

// SetRoute sets where packets are sent. The first route also moves the client to the shard that reads its address. It
// stays there if its address changes, so that its packets stay in order.
func (c *Client) SetRoute(r Route) {
	r.To = netip.AddrPortFrom(r.To.Addr().Unmap(), r.To.Port())
	if path, relayed := c.server.pathTo(r.To); relayed {
		r.Over = path
	}
	if r.Over == nil {
		r.Local = c.server.sourceFor(r.To, r.Local)
	} else {
		r.tcp = net.TCPAddrFromAddrPort(r.To)
	}
	c.placed.Do(func() { c.shard.Store(c.server.shardOf(r.To)) })
	c.route.Store(&r)
}

// Begin reserves space for one RTP packet and returns it as an empty slice. The caller defers End, appends the header
// and calls Send promptly, because other senders are blocked until End. Begin returns nil if nothing can be sent, in
// which case neither may be called.
func (c *Client) Begin() []byte {
	if c.sealer.Load() == nil || c.route.Load() == nil {
		return nil
	}
	c.out.mu.Lock()
	at := c.out.reserve(&c.shard.Load().sender)
	return at.b[at.n:at.n]
}

// Number arranges for the current packet to be recorded in h when it is actually sent. Call it between Begin and Send.
// Recording it earlier would make the batching delay on a busy node look like queuing delay on a congested link.
func (c *Client) Number(h *twcc.History, seq uint16, size int, probe bool) {
	at := c.out.last
	at.history, at.number[at.numbers] = h, numbered{seq, uint16(size), probe}
	at.numbers++
}

// recordSent records the send time of the numbered packets. Further calls have no effect.
func (c *chunk) recordSent(now int64) {
	for _, p := range c.number[:c.numbers] {
		c.history.Sent(p.seq, now, int(p.size), p.probe)
	}
	c.history, c.numbers = nil, 0
}

// Send encrypts the packet whose header is in b and queues it until the turn ends. payload is either in a separate
// buffer or follows the header in b's backing array.
func (c *Client) Send(b, payload []byte, o *srtp.Outgoing) {
	b = c.sealer.Load().RTP(b, 0, payload, o)
	c.out.last.add(len(b))
}

func (c *Client) Control(b []byte) {
	sealer := c.sealer.Load()
	if sealer == nil || c.route.Load() == nil || len(b) > relay.BufferSize {
		return
	}
	c.out.mu.Lock()
	at := c.out.reserve(&c.shard.Load().sender)
	defer c.End()
	at.add(len(sealer.RTCP(at.b[at.n:at.n], b)))
}

// writeEach writes the packets to the route's TCP connection one at a time, because the connection frames each write.
func (c *chunk) writeEach(r *Route) {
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
