package rtc

import (
	"errors"
	"net"
	"slices"
	"sync"

	"github.com/pion/datachannel"
	"github.com/pion/sctp"

	"maille/node/limits/rejection"
	"maille/node/rtc/budget"
)

// sctpMTU is the largest SCTP packet in bytes. With the DTLS 1.2, UDP and IPv6 headers and a TURN channel header, it
// fills the minimum IPv6 MTU of 1280. DTLS 1.3 adds 15 bytes less.
const sctpMTU = 1191

// errChunks is the reason for closing a client that keeps exceeding the SCTP limits.
var errChunks = errors.New("rtc: client exceeded the SCTP limits")

// errPostHandshake is the reason for closing a client that exceeds budget.Replies.
var errPostHandshake = errors.New("rtc: client sent too many DTLS messages after the handshake")

// sctpBudget applies budget.SCTP to one association, and budget.Replies to the DTLS connection beneath it.
type sctpBudget struct {
	mu      sync.Mutex // guards the fields below
	sctp    budget.SCTP
	replies budget.Replies
}

// allowsDatagram is called with each encrypted DTLS 1.3 datagram that the node sends.
func (b *sctpBudget) allowsDatagram(now int64) (ok bool) {
	locked(&b.mu, func() { ok = b.replies.Take(now) })
	return ok
}

// read is called with the size of each message that was read from a channel.
func (b *sctpBudget) read(n int) { locked(&b.mu, func() { b.sctp.Read(n) }) }

// sctpConn is a client's DTLS connection as SCTP sees it, without the packets that exceed the budget. pion's
// goroutines call it and do not recover, so it runs under the peer's unit.
type sctpConn struct {
	net.Conn
	transport *transport
	close     func() error
}

func newSCTPConn(t *transport, dtls net.Conn) *sctpConn {
	return &sctpConn{dtls, t, sync.OnceValue(dtls.Close)}
}

func (c *sctpConn) Read(b []byte) (int, error) {
	for {
		n, err := c.Conn.Read(b)
		passes := false
		if err == nil {
			err = c.transport.peer.unit.Do(func() { passes = c.inspect(b[:n]) })
		}
		if err != nil || passes {
			return n, err
		}
	}
}

// inspect reports whether an authenticated packet from the client is meant for pion and within the budget.
func (c *sctpConn) inspect(b []byte) bool {
	t, p := c.transport, c.transport.peer
	t.records.endHandshake() // application data proves that the client has received the last flight
	now := p.engine.now()
	if on, known := t.source.get(now); known {
		t.ice.Used(on, now)
	}
	if rtt, ok := t.heartbeats.acknowledged(b, now); ok {
		t.meter.add(rtt, 0)
		return false
	}
	var v budget.Verdict
	locked(&t.budget.mu, func() { v = t.budget.sctp.In(b, now) })
	if v == budget.Pass {
		return true
	}
	p.refuse(rejection.Chunk)
	if v == budget.End {
		p.startClose(errChunks)
	}
	return false
}

func (c *sctpConn) Write(b []byte) (int, error) {
	t := c.transport
	t.peer.do(func() {
		t.heartbeats.sent(b)
		t.budget.mu.Lock()
		defer t.budget.mu.Unlock()
		t.budget.replies.ExpectData()
		if !t.budget.sctp.Idle() {
			t.budget.sctp.Out(b)
		}
	})
	return c.Conn.Write(b)
}

// Close returns once the close_notify alert has been sent, even if another goroutine is sending it.
func (c *sctpConn) Close() error { return c.close() }

// serveSCTP establishes the association, opens the node's data channels, and accepts the client's until the association
// ends. Both sides send an INIT (RFC 8841 section 9.3), which also restarts the association of a client that has moved
// here from another node.
//
// The node ignores an offer's a=sctp-init (draft-hancke-tsvwg-snap), although it would save this handshake. After such a
// restart of an association that began with it, the messages of LiveKit's Node.js and Python SDKs often no longer arrive.
func (t *transport) serveSCTP(conn net.Conn, dtlsClient bool) error {
	p := t.peer
	association, err := sctp.ClientContext(t.ctx, sctp.WithNetConn(conn), sctp.WithLoggerFactory(p.engine.pionLog), sctp.WithMTU(sctpMTU),
		sctp.WithMaxMessageSize(t.maxMessage), sctp.WithMaxReceiveBufferSize(sctpReceive))
	if err != nil {
		return err
	}
	abort := sync.OnceFunc(func() { association.Abort("") })
	defer abort()
	locked(&t.mu, func() { t.abort, err = abort, t.ctx.Err() })
	if err != nil {
		return err
	}
	var own []*sctp.Stream
	for _, c := range p.data.plan(p.role, dtlsClient) {
		config := &datachannel.Config{Label: c.channel.String(), Negotiated: c.negotiated, Priority: datachannel.ChannelPriorityNormal, LoggerFactory: p.engine.pionLog}
		if c.channel != Reliable {
			config.ChannelType = datachannel.ChannelTypePartialReliableRexmitUnordered
		}
		stream, err := association.OpenStream(c.id, sctp.PayloadTypeWebRTCBinary)
		if err != nil {
			return err
		}
		dc, err := datachannel.Client(stream, config)
		if err != nil {
			return err
		}
		own = append(own, stream)
		p.data.useChannel(c.channel, dc)
	}
	locked(&t.heartbeats.mu, func() { t.heartbeats.conn = conn })
	for {
		stream, err := association.AcceptStream()
		if err != nil {
			return err
		}
		if slices.Contains(own, stream) { // a resumed client used the channel before the node had opened it
			continue
		}
		dc, err := datachannel.Server(stream, &datachannel.Config{LoggerFactory: p.engine.pionLog})
		if err != nil {
			p.log.Debug("discarding the messages of an unknown SCTP stream", "stream", stream.StreamIdentifier(),
				"err", err)
			t.discard(stream)
			continue
		}
		p.data.clientChannel(dc)
	}
}

// discard drops the messages of a stream that did not start with DATA_CHANNEL_OPEN, such as a channel that a client
// opened on its previous node and did not report. Unread, they would fill the receive window of all channels.
func (t *transport) discard(stream *sctp.Stream) {
	p := t.peer
	p.refuse(rejection.Data)
	if n := int(p.data.opened.Add(1)); n > maxClientChannels {
		p.startClose(limit("data channels", n, maxClientChannels))
		return
	}
	p.run(func() {
		for b := make([]byte, maxRead); ; {
			n, err := stream.Read(b)
			if err != nil {
				return
			}
			t.budget.read(n)
			p.refuse(rejection.Data)
		}
	})
}
