package browser

import (
	"bytes"
	"net"
	"time"

	"github.com/pion/stun/v4"

	"maille/bench/robustness/history"
)

const (
	// libwebrtc checks a stable path every 2.5 s. It reports "disconnected" about 5 s after an unanswered check, and
	// "failed" 10 s later.
	checkInterval       = 2500 * time.Millisecond
	disconnectedTimeout = checkInterval + 5*time.Second
	failedTimeout       = disconnectedTimeout + 10*time.Second
	// firstReceivers is the number of m-lines of each kind in the SDK's first offer.
	firstReceivers = 3
	// mtu is larger than any datagram or message in a run.
	mtu = 1500
)

// peer is an RTCPeerConnection. It belongs to the page's event loop.
type peer struct {
	page   *Page
	socket net.PacketConn
	negotiation

	transport   *transport // nil before the first answer
	remoteUfrag string
	checked     bool // the node has answered a check with the current credentials
	aliveAt     time.Time
	failed      bool
	established bool // see establish

	channelOpened bool
	// channelClosed is set when a node ends the SCTP association. A browser never reopens a data channel.
	channelClosed bool
	unsent        []*message // written while there was no association
}

func newPeer(p *Page) *peer {
	c := &peer{page: p, socket: must(p.cfg.ListenPacket("udp", ":0"))}
	c.addReceivers(firstReceivers, firstReceivers)
	p.wg.Go(func() {
		for buf := make([]byte, mtu); ; {
			n, from, err := c.socket.ReadFrom(buf)
			if err != nil {
				return
			}
			b := bytes.Clone(buf[:n])
			p.post(func() {
				if t := c.transport; t != nil && t.remote.IP.Equal(from.(*net.UDPAddr).IP) {
					c.receive(b)
				}
			})
		}
	})
	return c
}

// useRemote applies the answer's transport parameters. A new certificate starts a new DTLS connection.
func (c *peer) useRemote() {
	if fingerprint := c.remote("fingerprint"); c.transport == nil || c.transport.fingerprint != fingerprint {
		c.transport.close()
		c.transport, c.aliveAt, c.failed = newTransport(c, fingerprint), time.Now(), false
	}
	if ufrag := c.remote("ice-ufrag"); ufrag != c.remoteUfrag {
		c.remoteUfrag, c.checked = ufrag, false
		c.check()
	}
}

func (c *peer) check() {
	user := stun.NewUsername(c.remoteUfrag + ":" + ufrag(c.answered))
	m := stun.MustBuild(stun.TransactionID, stun.BindingRequest, user,
		stun.RawAttribute{Type: stun.AttrUseCandidate}, stun.NewShortTermIntegrity(c.remote("ice-pwd")), stun.Fingerprint)
	_, _ = c.socket.WriteTo(m.Raw, c.transport.remote)
}

// receive demultiplexes a datagram (RFC 7983).
func (c *peer) receive(b []byte) {
	switch t := c.transport; {
	case b[0] < 4:
		c.checked, c.aliveAt, c.failed = true, time.Now(), false
		t.start()
	case b[0] < 64:
		_, _ = t.records.Write(b, nil) // fails once the transport is closed
	case t.decrypt == nil:
	case b[1] >= 192 && b[1] < 224: // RFC 5761, 4
		c.receiveRTCP(b)
	default:
		c.receiveRTP(b)
	}
}

func (c *peer) connected() bool {
	return c.transport != nil && c.transport.encrypt != nil && time.Since(c.aliveAt) < disconnectedTimeout
}

// restarted reports whether the peer is connected with its latest ICE credentials.
func (c *peer) restarted() bool { return c.answered == c.generation && c.checked && c.connected() }

func (c *peer) tick() {
	if c.transport == nil {
		return
	}
	if !c.checked || time.Since(c.aliveAt) >= checkInterval-tickInterval {
		c.check()
	}
	c.sendFrames()
	switch p := c.page; {
	case !c.failed && time.Since(c.aliveAt) > failedTimeout:
		c.failed = true
		p.handleDisconnect("peer connection failed", p.failures)
	case !c.awaitedSince.IsZero() && time.Since(c.awaitedSince) > peerConnectionTimeout:
		c.awaitedSince, p.fullNext = time.Time{}, true
		p.handleDisconnect("negotiation timed out", p.failures)
	}
}

// send writes a message to the reliable data channel.
func (c *peer) send(m *message) {
	m.sent = true
	c.unsent = append(c.unsent, m)
	c.flush()
}

func (c *peer) flush() {
	t := c.transport
	if t.stream == nil || c.channelClosed {
		return
	}
	for _, m := range c.unsent {
		c.page.record(history.Event{Kind: history.Transmitted, ID: m.id, Node: t.node})
		_, _ = t.stream.Write(m.encode()) // the reader reports a closed association
	}
	c.unsent = nil
}

func (c *peer) close() {
	c.transport.close()
	c.transport = nil
	_ = c.socket.Close()
}
