package rtpio

import (
	"encoding/binary"
	"net"
	"net/netip"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"maille/node/limits/rejection"
	"maille/node/rtc/srtp"
	"maille/relay"
	"maille/relay/packet"
	"maille/relay/twcc"
	"maille/relay/udp"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const ccID = 3

// call is a server with one client. The test holds the client's SRTP keys.
type call struct {
	other  chan udp.Datagram // the first datagram passed to Config.Other
	t      *testing.T
	server *Server
	client *Client
	wire   *wire
	sealer *srtp.Sealer
	opener *srtp.Opener
	keys   map[uint32]*srtp.Outgoing
	cc     uint16 // next transport-wide sequence number

	mu      sync.Mutex // guards the fields below
	takers  map[uint32]*taker
	refused map[rejection.Reason]int
	reports [][]byte
	flooded int
	// change makes Assign call Reassign before it returns the Taker.
	change   bool
	assigned int
}

// wire is a fake socket for the server.
type wire struct {
	in   chan []byte
	done chan struct{}

	mu  sync.Mutex // guards out
	out [][]byte
}

var (
	serverAddr = &net.UDPAddr{IP: net.IPv4(10, 0, 0, 1), Port: 7882}
	clientAddr = &net.UDPAddr{IP: net.IPv4(10, 0, 0, 2), Port: 40000}
)

func (w *wire) ReadFrom(b []byte) (int, net.Addr, error) {
	select {
	case in := <-w.in:
		return copy(b, in), clientAddr, nil
	case <-w.done:
		return 0, nil, net.ErrClosed
	}
}

func (w *wire) WriteTo(b []byte, _ net.Addr) (int, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.out = append(w.out, slices.Clone(b))
	return len(b), nil
}

func (w *wire) sent() [][]byte {
	synctest.Wait()
	w.mu.Lock()
	defer w.mu.Unlock()
	out := w.out
	w.out = nil
	return out
}

func (w *wire) Close() error                     { close(w.done); return nil }
func (w *wire) LocalAddr() net.Addr              { return serverAddr }
func (w *wire) SetDeadline(time.Time) error      { return nil }
func (w *wire) SetReadDeadline(time.Time) error  { return nil }
func (w *wire) SetWriteDeadline(time.Time) error { return nil }

// taker records the sequence numbers of the packets that it receives.
type taker struct{ seqs []uint16 }

func (k *taker) Take(p *relay.Packet, _ int) {
	k.seqs = append(k.seqs, binary.BigEndian.Uint16(p.Buffer()[2:]))
	p.Release()
}

func (c *call) Assign(s *Stream, _ *relay.Packet, _ int) Taker {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.assigned++
	if c.change {
		s.Reassign()
	}
	if k := c.takers[s.SSRC]; k != nil {
		return k
	}
	return nil
}

func (c *call) Control(b []byte, _ int64)    { c.reports = append(c.reports, slices.Clone(b)) }
func (c *call) Refused(why rejection.Reason) { c.mu.Lock(); defer c.mu.Unlock(); c.refused[why]++ }
func (c *call) Flooded(_, _ int)             { c.mu.Lock(); defer c.mu.Unlock(); c.flooded++ }

func newCall(t *testing.T) *call {
	t.Helper()
	c := &call{
		t: t, wire: &wire{in: make(chan []byte), done: make(chan struct{})},
		keys: make(map[uint32]*srtp.Outgoing), takers: make(map[uint32]*taker), refused: make(map[rejection.Reason]int),
	}
	c.other = make(chan udp.Datagram, 1)
	c.server = NewServer(Config{UDP: c.wire, Now: relay.Now, Refused: new(rejection.Counts), Other: func(d *udp.Datagram) {
		select {
		case c.other <- udp.Datagram{B: slices.Clone(d.B), From: d.From}:
		default:
		}
	}})
	c.client = c.server.NewClient(c, nil, 8)
	p := srtp.AEADAES128GCM
	material := make([]byte, p.KeyMaterial())
	for i := range material {
		material[i] = byte(i)
	}
	own, node, err := p.Split(material)
	c.check(err)
	c.sealer, err = srtp.NewSealer(p, own)
	c.check(err)
	c.opener, err = srtp.NewOpener(p, node)
	c.check(err)
	c.check(c.client.SetKeys(p, material, true))
	c.client.SetCongestionControl(ccID)
	to := clientAddr.AddrPort()
	c.client.SetRoute(Route{To: to})
	c.client.Heard(to)
	t.Cleanup(func() {
		c.client.Close()
		c.check(c.server.Close())
	})
	return c
}

func (c *call) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// onLoop runs f in one turn of the client's loop.
func (c *call) onLoop(f func()) {
	done := make(chan struct{})
	c.client.NewJob(1, func(int64) int64 { f(); close(done); return Never }).RunAt(relay.Now())
	<-done
	synctest.Wait()
}

func (c *call) addTakers(ssrcs ...uint32) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, ssrc := range ssrcs {
		c.takers[ssrc] = new(taker)
	}
}

// packet returns an encrypted packet from the client with the next transport-wide sequence number.
func (c *call) packet(ssrc uint32, seq uint16) []byte {
	h := packet.Header{PayloadType: 96, SSRC: ssrc, Seq: seq, TransportCC: c.cc}
	c.cc++
	if c.keys[ssrc] == nil {
		c.keys[ssrc] = new(srtp.Outgoing)
	}
	b := packet.AppendHeader(nil, &h, &packet.ExtMap{TransportCC: ccID})
	return c.sealer.RTP(b, 0, []byte("media"), c.keys[ssrc])
}

func (c *call) send(b []byte) { c.wire.in <- b; synctest.Wait() }

// Transport-cc feedback reports the arrival time of every packet, including packets of streams that have no Taker yet.
func TestFeedbackCoversEveryPacket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCall(t)
		c.addTakers(1)
		arrived := make(map[uint16]int64)
		for i := range 60 {
			time.Sleep(time.Duration(i%7) * 3 * time.Millisecond)
			seq := c.cc
			b := c.packet(uint32(1+i%3), uint16(i))
			if i%11 == 5 {
				continue // simulate packet loss
			}
			arrived[seq] = relay.Now()
			c.send(b)
		}
		time.Sleep(100 * time.Millisecond)
		reported := make(map[uint16]int64)
		var r twcc.Reader
		for _, b := range c.wire.sent() {
			plain, err := c.opener.RTCP(nil, b)
			c.check(err)
			if plain[1] != 205 {
				continue
			}
			if ssrc := binary.BigEndian.Uint32(plain[8:]); ssrc < 1 || ssrc > 3 {
				t.Errorf("feedback names stream %d, which the client does not send", ssrc)
			}
			c.check(r.Reset(plain[12:]))
			for r.Next() {
				if r.Received {
					reported[r.Seq] = r.At
				}
			}
		}
		if len(reported) != len(arrived) {
			t.Errorf("feedback reports %d of %d packets", len(reported), len(arrived))
		}
		for seq, at := range arrived {
			if off := (reported[seq] - reported[0]) - (at - arrived[0]); off < -250e3 || off > 250e3 {
				t.Errorf("packet %d is off by %v", seq, time.Duration(off))
			}
		}
	})
}

// Packets that arrive before a Taker is assigned are buffered and delivered in order.
func TestPacketsBufferedUntilAssigned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCall(t)
		for seq := range uint16(20) {
			c.send(c.packet(7, seq))
		}
		c.addTakers(7)
		c.send(c.packet(7, 20))
		if got := c.takers[7].seqs; len(got) != 21 || !slices.IsSorted(got) {
			t.Errorf("%v", got)
		}
		for seq := range uint16(maxWaitingStream + 10) {
			c.send(c.packet(8, seq))
		}
		if n := c.refused[rejection.Stream]; n != 10 {
			t.Errorf("%d packets refused, want 10", n)
		}
	})
}

// If Reassign is called while Assign is running, Assign is called again for the next packet.
func TestReassignDuringAssign(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCall(t)
		c.addTakers(1)
		for seq, change := range []bool{true, false, false} {
			c.change = change
			c.send(c.packet(1, uint16(seq)))
		}
		if c.assigned != 2 {
			t.Errorf("asked %d times, want 2", c.assigned)
		}
	})
}

func TestStreamsAreBounded(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCall(t)
		for ssrc := range uint32(9) {
			c.send(c.packet(ssrc, 1))
		}
		if c.flooded != 1 {
			t.Errorf("Flooded was called %d times, want 1", c.flooded)
		}
	})
}

// Forged and replayed packets are not delivered.
func TestForgedAndReplayedPackets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCall(t)
		c.addTakers(1)
		b := c.packet(1, 5)
		forged := slices.Clone(b)
		forged[len(forged)-1]++
		c.send(forged)
		c.send(b)
		c.send(b)
		if got := c.takers[1].seqs; len(got) != 1 || c.refused[rejection.Packet] != 1 {
			t.Errorf("took %v, refused %v", got, c.refused)
		}
		// A packet that fails authentication goes to ICE, because it may belong to another client.
		if d := <-c.other; !slices.Equal(d.B, forged) || d.From != netip.AddrPortFrom(netip.MustParseAddr("10.0.0.2"), 40000) {
			t.Errorf("%d bytes from %v", len(d.B), d.From)
		}
	})
}

// Receiver reports inform the client of its packet loss.
func TestReceiverReports(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCall(t)
		c.addTakers(1)
		for seq := range uint16(100) {
			time.Sleep(20 * time.Millisecond)
			if b := c.packet(1, 65500+seq); seq%4 != 1 {
				c.send(b)
			}
		}
		time.Sleep(2 * time.Second)
		var last []byte
		for _, b := range c.wire.sent() {
			plain, err := c.opener.RTCP(nil, b)
			c.check(err)
			if plain[1] == 201 {
				last = plain
			}
		}
		if len(last) != 32 {
			t.Fatalf("report % x", last)
		}
		lost, highest := binary.BigEndian.Uint32(last[12:])&0xffffff, binary.BigEndian.Uint32(last[16:])
		if ssrc := binary.BigEndian.Uint32(last[8:]); ssrc != 1 || lost != 25 || highest != 65500+99 || last[12] < 55 || last[12] > 75 {
			t.Errorf("of stream %d: %d lost, %d of 256 lately, highest %d", ssrc, lost, last[12], highest)
		}
	})
}
