package link

import (
	"context"
	"encoding/binary"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/quic-go/quic-go"

	"maille/relay"
	"maille/relay/track"
)

// carrier creates a tunnel parallel to the link between two nodes, under the same network conditions.
type carrier func(t testing.TB, p *pair, c conditions) *tunnel

// tunnel is a baseline to compare the link against. It sends each packet in its own datagram.
type tunnel struct {
	send  func([]byte)
	close func()
	wg    sync.WaitGroup

	mu    sync.Mutex // guards heres
	heres []*track.Track
}

// rtpHeader is the size of an RTP header with its extensions, as in load.size.
const rtpHeader = 28

func (d *tunnel) connect(origin, here *track.Track) {
	d.mu.Lock()
	defer d.mu.Unlock()
	i := byte(len(d.heres))
	d.heres = append(d.heres, here)
	origin.Attach(sinkFunc(func(p *relay.Packet) {
		b := make([]byte, rtpHeader, rtpHeader+len(p.Payload))
		b[0] = i
		binary.BigEndian.PutUint16(b[1:], p.Seq)
		d.send(append(b, p.Payload...))
	}), relay.AllLayers)
}

func (d *tunnel) receive(b []byte) {
	p := relay.NewPacket()
	p.Seq, p.SSRC, p.Arrived = binary.BigEndian.Uint16(b[1:]), 7, relay.Now()
	p.Payload = p.Buffer()[:copy(p.Buffer(), b[rtpHeader:])]
	d.mu.Lock()
	here := d.heres[b[0]]
	d.mu.Unlock()
	here.Push(p)
}

func overUDP(_ testing.TB, p *pair, c conditions) *tunnel {
	from, to := p.host("10.0.0.3"), p.host("10.0.0.4")
	p.both(from, to, c)
	d := &tunnel{close: func() { _ = to.Close() }, send: func(b []byte) { _, _ = from.WriteTo(b, to.LocalAddr()) }}
	d.wg.Go(func() {
		for b := make([]byte, 2048); ; {
			n, _, err := to.ReadFrom(b)
			if err != nil {
				return
			}
			d.receive(b[:n])
		}
	})
	return d
}

// overQUIC uses a single QUIC connection. SendDatagram blocks while the congestion window is full, so packets are
// queued, with the same maximum wait as video on a link.
func overQUIC(t testing.TB, p *pair, c conditions) *tunnel {
	from, to := p.host("10.0.0.3"), p.host("10.0.0.4")
	p.both(from, to, c)
	id, config := newTestCA(t).issue(t, "b"), &quic.Config{EnableDatagrams: true}
	client, server := &quic.Transport{Conn: from}, &quic.Transport{Conn: to}
	listener, err := server.Listen(id.ServerTLS("test"), config)
	if err != nil {
		t.Fatal(err)
	}
	out, err := client.Dial(t.Context(), to.LocalAddr(), id.ClientTLS("b", "test"), config)
	if err != nil {
		t.Fatal(err)
	}
	in, err := listener.Accept(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	type waiting struct {
		b     []byte
		since time.Time
	}
	queue := make(chan waiting, 2048)
	d := &tunnel{send: func(b []byte) {
		select {
		case queue <- waiting{b, time.Now()}:
		default:
		}
	}}
	d.wg.Go(func() {
		for w := range queue {
			if time.Since(w.since) < 300*ms {
				_ = out.SendDatagram(w.b)
			}
		}
	})
	d.wg.Go(func() {
		for {
			b, err := in.ReceiveDatagram(context.Background())
			if err != nil {
				return
			}
			d.receive(b)
		}
	})
	d.close = func() {
		close(queue)
		_ = out.CloseWithError(0, "")
		_ = in.CloseWithError(0, "")
		_, _ = listener.Close(), client.Close()
		_ = server.Close()
		_, _ = from.Close(), to.Close()
	}
	return d
}

// inTime is the latency budget for a packet in TestDeliveryUnderLoss: the one-way delay, plus 1.5 round trips for a
// retransmission, plus 20 ms.
const inTime = 50*ms + 150*ms + 20*ms

func (x *experiment) logInTime(t testing.TB, by string) {
	t.Helper()
	t.Logf("in time by %s: %.2f %% of video, %.2f %% of audio", by, 100*x.video.within(inTime), 100*x.audio.within(inTime))
}

// compare checks that the link delivered at least as many packets on time as plain UDP, which does not retransmit, and
// as a single QUIC connection, whose congestion control treats loss as congestion.
func (x *experiment) compare(t *testing.T, c conditions) {
	x.logInTime(t, "the link")
	for _, other := range []struct {
		name string
		by   carrier
	}{{"UDP", overUDP}, {"QUIC", overQUIC}} {
		synctest.Test(t, func(t *testing.T) {
			ld := meeting
			ld.by = other.by
			y := deliver(t, c, ld, nil)
			y.logInTime(t, other.name)
			if y.video.within(inTime) > x.video.within(inTime) || y.audio.within(inTime) > x.audio.within(inTime) {
				t.Errorf("%s is better than the link", other.name)
			}
		})
	}
}
