package rtc

import (
	"encoding/binary"
	"errors"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/webrtc/v4"
)

// sendNumbered sends the next sequentially numbered reliable message, then yields so that the transport's goroutines
// can process it. It does not sleep, because callers may hold locks.
func (d *downlinkPair) sendNumbered(n *atomic.Int64) {
	_ = d.peer.SendData(Reliable, binary.BigEndian.AppendUint32(nil, uint32(n.Add(1)-1)))
	for range 1000 {
		runtime.Gosched()
	}
}

// reliable is the client's end of the reliable channel.
type reliable struct {
	inbox
	dc atomic.Pointer[webrtc.DataChannel]
}

func (d *downlinkPair) reliable() *reliable {
	r := new(reliable)
	d.pc.OnDataChannel(func(dc *webrtc.DataChannel) {
		if dc.Label() == "_reliable" {
			dc.OnMessage(r.take)
			dc.OnOpen(func() { r.dc.Store(dc) }) // pion announces a channel before it can send
		}
	})
	return r
}

func (r *reliable) reply(text string) error { return r.dc.Load().SendText(text) }

func (h *recordingHandler) hasMessage(data string) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Contains(h.data, data)
}

// complete reports whether the first n numbers each arrived exactly once, in order.
func (b *inbox) complete(n int) bool {
	got := b.all()
	return len(got) == n && slices.IsSorted(got) && len(slices.Compact(got)) == n
}

// During an ICE restart, the old TCP connections close one by one while data is being sent. This must be treated as
// ordinary packet loss and must not end the data channel.
func TestSendingThroughARestartOverTCP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTCPTestEnv(t)
		defer w.close()
		d := w.downlink()
		defer d.pc.GracefulClose()
		in := d.reliable()
		w.check(d.peer.Negotiate())
		w.wait("connected", func() bool { return d.last() == Connected })
		var n atomic.Int64
		number := func() { d.sendNumbered(&n) }
		number()
		w.listener.ended.Store(&number)
		for range 3 {
			w.check(d.peer.Restart())
			time.Sleep(2 * time.Second)
		}
		w.listener.ended.Store(nil)
		if d.last() != Connected {
			t.Fatalf("the peer is %s: %v", d.last(), d.why)
		}
		if n.Load() != 4 {
			t.Fatalf("%d connections ended by three restarts", n.Load()-1)
		}
		w.wait("all that was sent", func() bool { return in.complete(int(n.Load())) })
	})
}

// A client that was silent for so long that its transport failed recovers with an ICE restart, and loses no reliable
// messages.
func TestFailedTransportRecoversWithoutDataLoss(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTCPTestEnv(t)
		defer w.close()
		d := w.downlink()
		defer d.pc.GracefulClose()
		in := d.reliable()
		w.check(d.peer.Negotiate())
		w.wait("connected", func() bool { return d.last() == Connected })
		var n atomic.Int64
		number := func() { d.sendNumbered(&n) }
		number()
		time.Sleep(time.Second)
		w.gate.blocked.Store(true)
		w.listener.ended.Store(&number)
		w.wait("failed", func() bool { return d.last() == Failed || d.last() == Closed })
		w.listener.ended.Store(nil)
		w.gate.blocked.Store(false)
		time.Sleep(time.Second)
		if d.last() == Closed {
			t.Fatalf("the peer is closed: %v", d.why)
		}
		w.check(d.peer.Restart())
		w.wait("all that was sent", func() bool { return d.last() == Connected && in.complete(int(n.Load())) })
	})
}

// The DTLS handshake happens only once. A failure is unrecoverable, so the peer closes instead of letting the client
// retry.
func TestFailedHandshakeEndsThePeer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTCPTestEnv(t)
		defer w.close()
		d := w.downlink()
		defer d.pc.GracefulClose()
		d.onOffer = func(text string, id uint32) {
			w.check(d.pc.SetRemoteDescription(webrtc.SessionDescription{Type: webrtc.SDPTypeOffer, SDP: throughGateway(text)}))
			answer, err := d.pc.CreateAnswer(nil)
			w.check(err)
			w.check(d.pc.SetLocalDescription(answer))
			head, print, _ := strings.Cut(answer.SDP, "a=fingerprint:sha-256 ")
			other := "00" + print[2:]
			if other == print {
				other = "01" + print[2:]
			}
			w.check(d.peer.SetAnswer(head+"a=fingerprint:sha-256 "+other, id))
		}
		w.check(d.peer.Negotiate())
		w.wait("the end", func() bool { return d.last() == Failed || d.last() == Closed })
		time.Sleep(time.Second)
		if d.last() != Closed || !errors.Is(d.why, ErrLost) {
			t.Errorf("the peer is %s: %v", d.last(), d.why)
		}
	})
}

// A client without data channels signals that it is closing through DTLS alone.
func TestClientCloseWithoutDataChannels(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		u := &uplinkPair{recordingHandler: &recordingHandler{}, w: w, pc: w.browser()}
		var err error
		u.peer, err = w.engine.NewPeer(u.recordingHandler, Options{Role: Uplink, Name: "client"})
		w.check(err)
		u.audio("mic")
		u.negotiate()
		w.wait("connected", func() bool {
			return u.last() == Connected && u.pc.ConnectionState() == webrtc.PeerConnectionStateConnected
		})
		w.check(u.pc.GracefulClose())
		time.Sleep(time.Second)
		if u.last() != Closed || !errors.Is(u.why, ErrLost) {
			t.Errorf("the peer is %s: %v", u.last(), u.why)
		}
	})
}

// leaver closes the client's other peer when the first one closes, as a room does.
type leaver struct {
	*recordingHandler
	other *Peer
}

func (l *leaver) State(s State, why error) {
	l.recordingHandler.State(s, why)
	if s == Closed {
		go func() { _ = l.other.Close() }()
	}
}

// A client that leaves closes both of its connections. When the node notices the first, it also closes the second, just
// as the client's close message arrives there. Both peers must finish closing. If pion handled that message while
// closing, it would hold a lock forever, because time does not advance in a synctest bubble while a goroutine waits for
// a lock.
func TestBothSidesCloseConcurrently(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		for range 30 {
			second := w.uplink()
			first := &uplinkPair{recordingHandler: &recordingHandler{}, w: w, pc: w.browser()}
			var err error
			first.peer, err = w.engine.NewPeer(&leaver{first.recordingHandler, second.peer}, Options{Role: Uplink, Name: "client"})
			w.check(err)
			_, err = first.pc.CreateDataChannel("_reliable", nil)
			w.check(err)
			for _, u := range []*uplinkPair{first, second} {
				u.audio("mic")
				u.negotiate()
				w.wait("connected", func() bool { return u.last() == Connected && u.pc.SCTP().State() == webrtc.SCTPTransportStateConnected })
			}
			w.check(first.pc.Close())
			w.check(second.pc.Close())
			w.wait("the end", func() bool { return first.last() == Closed && second.last() == Closed })
		}
	})
}

// A session survives the loss of its TCP connection. The client opens another one, and once ICE has selected it, all
// reliable messages are delivered.
func TestSessionSurvivesTCPDisconnect(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTCPTestEnv(t)
		defer w.close()
		d := w.downlink()
		defer d.pc.GracefulClose()
		in := d.reliable()
		w.check(d.peer.Negotiate())
		w.wait("connected", func() bool { return d.last() == Connected })
		var n atomic.Int64
		stop := sync.OnceFunc(every(20*time.Millisecond, func() { d.sendNumbered(&n) }))
		defer stop()
		time.Sleep(time.Second)
		before := w.gate.dialled()
		w.gate.cut()
		w.wait("another connection", func() bool { return w.gate.dialled() > before })
		w.check(in.reply("by another connection"))
		w.wait("what the client sends", func() bool { return d.hasMessage("_reliable by another connection") })
		if s := d.last(); s == Closed {
			t.Fatalf("the peer is %s: %v", s, d.why)
		}
		w.check(d.peer.Restart())
		w.wait("all that was sent", func() bool { return d.last() == Connected && in.complete(int(n.Load())) })
	})
}

// Writes without a path are lost. An error would shut down DTLS.
func TestSendingOnAClosedPath(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTCPTestEnv(t)
		defer w.close()
		d := w.downlink()
		defer d.pc.GracefulClose()
		w.check(d.peer.Negotiate())
		w.wait("connected", func() bool { return d.last() == Connected })
		for _, closePath := range []func(){w.gate.cut, d.peer.transport.ice.Restart, d.peer.transport.ice.Close} {
			closePath()
			time.Sleep(100 * time.Millisecond)
			if _, err := d.peer.transport.records.WriteTo([]byte{1}, nil); err != nil {
				t.Error(err)
			}
		}
	})
}

// An attacker who spoofs the client's address cannot end its session with a forged DTLS record.
func TestForgedRecordsDoNotCloseSession(t *testing.T) {
	for name, rec := range map[string][]byte{
		"close_notify":             {21, 0xfe, 0xfd, 0, 0, 0, 0, 0, 0, 1, 0, 0, 2, 1, 0},
		"fatal alert":              {21, 0xfe, 0xfd, 0, 0, 0, 0, 0, 0, 1, 0, 0, 2, 2, 40},
		"half an alert":            {21, 0xfe, 0xfd, 0, 0, 0, 0, 0, 0, 1, 0, 0, 1, 2},
		"invalid ChangeCipherSpec": {20, 0xfe, 0xfd, 0, 0, 0, 0, 0, 0, 1, 0, 0, 1, 7},
		"second ChangeCipherSpec":  {20, 0xfe, 0xfd, 0, 0, 0, 0, 0, 0, 1, 0, 0, 1, 1},
		"invalid handshake":        {22, 0xfe, 0xfd, 0, 0, 0, 0, 0, 0, 1, 0, 0, 1, 7},
		"data in clear":            {23, 0xfe, 0xfd, 0, 0, 0, 0, 0, 0, 1, 0, 0, 1, 7},
		"invalid ciphertext":       append([]byte{21, 0xfe, 0xfd, 0, 1, 0, 0, 0, 0, 1, 0, 0, 26}, make([]byte, 26)...),
		"later epoch":              append([]byte{21, 0xfe, 0xfd, 0, 2, 0, 0, 0, 0, 1, 0, 0, 26}, make([]byte, 26)...),
		"wrong version":            {21, 3, 3, 0, 0, 0, 0, 0, 0, 1, 0, 0, 2, 2, 40},
		"length too large":         {21, 0xfe, 0xfd, 0, 0, 0, 0, 0, 0, 1, 0, 9, 2, 1, 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newTCPTestEnv(t)
				defer w.close()
				d := w.downlink()
				defer d.pc.GracefulClose()
				in := d.reliable()
				w.check(d.peer.Negotiate())
				w.wait("connected", func() bool { return d.last() == Connected && in.dc.Load() != nil })
				w.gate.write(rec)
				time.Sleep(time.Second)
				w.check(in.reply("still here"))
				w.wait("data", func() bool { return d.last() == Closed || d.hasMessage("_reliable still here") })
				if d.last() != Connected {
					t.Errorf("the peer is %s: %v", d.last(), d.why)
				}
			})
		})
	}
}
