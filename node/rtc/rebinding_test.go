package rtc

import (
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/stun/v4"
	"github.com/pion/transport/v5/vnet"
	"github.com/pion/webrtc/v4"

	"maille/node/rtc/icelite"
)

// natConn is the node's socket as if all clients were behind a NAT that adds shift to their ports.
type natConn struct {
	net.PacketConn
	shift  atomic.Int64
	checks atomic.Int64
}

func (c *natConn) ReadFrom(b []byte) (int, net.Addr, error) {
	n, from, err := c.PacketConn.ReadFrom(b)
	if err != nil {
		return 0, nil, err
	}
	if stun.IsMessage(b[:n]) {
		c.checks.Add(1)
	}
	a := *from.(*net.UDPAddr)
	a.Port += int(c.shift.Load())
	return n, &a, nil
}

func (c *natConn) WriteTo(b []byte, to net.Addr) (int, error) {
	a := *to.(*net.UDPAddr)
	a.Port -= int(c.shift.Load())
	return c.PacketConn.WriteTo(b, &a)
}

// behindNAT replaces the engine with one on a natConn.
func (w *testEnv) behindNAT() *natConn {
	const ip = "10.0.0.3"
	host, err := vnet.NewNet(&vnet.NetConfig{StaticIPs: []string{ip}})
	w.check(err)
	w.check(w.router.AddNet(host))
	nat := new(natConn)
	nat.PacketConn, err = host.ListenPacket("udp4", ip+":7882")
	w.check(err)
	w.check(w.engine.Close())
	w.engine, err = NewEngine(Config{UDP: nat, Log: testLog(), Now: w.now})
	w.check(err)
	return nat
}

// The client sends nothing but consent checks, which like Firefox's do not nominate.
func TestRebindingCostsOneCheck(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		nat := w.behindNAT()
		d := w.downlink()
		defer d.pc.GracefulClose()
		in := d.reliable()
		w.check(d.peer.Negotiate())
		var n atomic.Int64
		for range 3 {
			time.Sleep(5 * time.Second)
			nat.shift.Add(2000)
			before := nat.checks.Load()
			w.wait("a check", func() bool { return nat.checks.Load() > before })
			synctest.Wait()
			d.sendNumbered(&n)
			if time.Sleep(50 * time.Millisecond); !in.complete(int(n.Load())) {
				t.Fatalf("received %v after rebinding %d", in.all(), n.Load())
			}
		}
	})
}

// A silent client is moved to another node, which a NAT rebinding must not cause before the next check is due.
func TestRebindingIsNotSilence(t *testing.T) {
	for _, blocked := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w := newTestEnv(t)
			defer w.close()
			nat := w.behindNAT()
			u := w.uplink(func(s *webrtc.SettingEngine, _ *webrtc.MediaEngine) { s.SetICETimeouts(time.Hour, 0, 0) })
			defer u.pc.GracefulClose()
			mic := u.audio("mic")
			u.negotiate()
			time.Sleep(time.Second)
			h := &u.peer.transport.heartbeats
			locked(&h.mu, func() { h.answered = true })
			defer every(100*time.Millisecond, mic.sendAudio)()
			time.Sleep(time.Second)

			w.router.AddChunkFilter(func(c vnet.Chunk) bool { return !blocked && !stun.IsMessage(c.UserData()) })
			nat.shift.Add(2000)
			time.Sleep(6 * time.Second)
			if silent := u.peer.SilentFor(); (silent > 0) != blocked {
				t.Errorf("blocked %t: silent for %v after 6 s", blocked, silent)
			}
			time.Sleep(2 * time.Second)
			if silent := u.peer.SilentFor(); silent < 7*time.Second {
				t.Errorf("blocked %t: silent for %v after 8 s without a check", blocked, silent)
			}
		})
	}
}

// Media and data keep a session alive without checks, but replays of them do not.
func TestAuthenticatedTrafficRenewsConsent(t *testing.T) {
	for _, kind := range []string{"media", "data"} {
		t.Run(kind, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newTestEnv(t)
				defer w.close()
				u := w.uplink(func(s *webrtc.SettingEngine, _ *webrtc.MediaEngine) { s.SetICETimeouts(time.Hour, 0, 0) })
				defer u.pc.GracefulClose()
				dc, err := u.pc.CreateDataChannel("_lossy", nil)
				w.check(err)
				send := func() { w.check(dc.SendText("hello")) }
				if kind == "media" {
					send = u.audio("mic").sendAudio
				}
				u.negotiate()
				time.Sleep(time.Second)
				var last atomic.Value
				var cut atomic.Bool
				w.router.AddChunkFilter(func(c vnet.Chunk) bool {
					passes := !cut.Load() && !stun.IsMessage(c.UserData())
					if passes && !fromNode(c) {
						last.Store(c.UserData())
					}
					return passes
				})
				stop := every(time.Second, send)
				time.Sleep(30 * time.Second)
				if stop(); u.last() != Connected {
					t.Fatalf("the peer is %s", u.last())
				}
				cut.Store(true)
				on := u.peer.transport.ice.Status().Path
				defer every(time.Second, func() { w.engine.ice.Take(last.Load().([]byte), on) })()
				if time.Sleep(icelite.DisconnectedTimeout + time.Second); u.last() != Disconnected {
					t.Errorf("the peer is %s after nothing but replays", u.last())
				}
			})
		})
	}
}

func TestRecordSourceIsUnknownWhilePathsMix(t *testing.T) {
	var s recordSource
	direct, relayed := icelite.Path{}, icelite.Path{Relayed: true}
	s.arrived(direct, 1)
	s.arrived(relayed, 2)
	if _, known := s.get(3); known {
		t.Error("a record is attributed to one of two paths")
	}
	s.arrived(direct, 2+decryptTimeout)
	if on, known := s.get(2 + decryptTimeout); !known || on != direct {
		t.Errorf("after a pause: %+v, %v", on, known)
	}
}
