package link

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/relay/udp"
)

// Media is sent over QUIC only if at least one of the nodes has direct datagrams disabled.
func TestMediaUsesDirectDatagrams(t *testing.T) {
	for _, quicOnly := range []string{"", "a", "b", "ab"} {
		t.Run(quicOnly+" in QUIC", func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ld := load{videos: 2, videoPPS: 125, size: 1198, audios: 3, warm: time.Second, measured: time.Second}
				x := deliver(t, conditions{Delay: 20 * ms}, ld, nil, func(c *Config) {
					c.QUICOnly = bytes.Contains([]byte(quicOnly), []byte(c.Self))
				})
				if (x.a.Lanes == 0) != (quicOnly == "") || x.b.Lanes != x.a.Lanes {
					t.Errorf("%d and %d connections for media", x.a.Lanes, x.b.Lanes)
				}
				if x.video.share() < 1 || x.audio.share() < 1 {
					t.Errorf("video %v, audio %v", &x.video, &x.audio)
				}
			})
		})
	}
}

// quicOnlyHost is a host behind a firewall that starts blocking outgoing non-QUIC packets at a given time.
type quicOnlyHost struct {
	*host
	from  time.Time
	until *atomic.Int64 // Unix nanoseconds; 0 means forever
}

func (h quicOnlyHost) WriteTo(b []byte, to net.Addr) (int, error) {
	if now := time.Now(); isDirect(b) && !now.Before(h.from) && (h.until.Load() == 0 || now.UnixNano() < h.until.Load()) {
		return len(b), nil
	}
	return h.host.WriteTo(b, to)
}

// If the path drops direct datagrams in one direction, media in that direction uses QUIC.
func TestQUICOnlyPath(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for _, behind := range []string{"a", "b", "ab"} {
		t.Run(behind, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				start := time.Now()
				ld := load{videos: 6, videoPPS: 125, size: 1198, audios: 3, warm: 4 * time.Second, measured: 2 * time.Second}
				x := deliver(t, conditions{Delay: 20 * ms}, ld, nil, func(c *Config) {
					if bytes.Contains([]byte(behind), []byte(c.Self)) {
						c.Conn = quicOnlyHost{c.Conn.(*host), start, new(atomic.Int64)}
					}
				})
				x.log(t)
				if x.video.share() < 1 || x.audio.share() < 1 || x.a.Lanes == 0 {
					t.Errorf("%d connections for media, video %v, audio %v", x.a.Lanes, &x.video, &x.audio)
				}
			})
		})
	}
}

// Media falls back to QUIC when the path starts dropping direct datagrams, and switches back when the path recovers.
func TestPathBecomesQUICOnly(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	synctest.Test(t, func(t *testing.T) {
		from, until := time.Now().Add(5*time.Second), new(atomic.Int64)
		p := newPair(t, conditions{Delay: 20 * ms}, func(c *Config) {
			if c.Self == "a" {
				c.Conn = quicOnlyHost{c.Conn.(*host), from, until}
			}
		})
		defer p.stop()
		before, _ := p.sessions(t)
		settle(time.Second)
		var got atomic.Int64
		stop := make(chan struct{})
		done := offer(t, p.a, p.b, &got, stop)
		settle(3 * time.Second)
		if got.Load() == 0 {
			t.Error("no media arrived in direct datagrams")
		}
		settle(10 * time.Second)
		received := got.Load()
		settle(time.Second)
		if after, _ := p.sessions(t); after != before || after.isDirect() || got.Load() == received {
			t.Errorf("new session %v, direct %v, %d packets", after != before, after.isDirect(), got.Load()-received)
		}
		until.Store(time.Now().UnixNano())
		settle(7 * time.Second)
		if !before.isDirect() {
			t.Error("media stays in QUIC although the path carries direct datagrams again")
		}
		close(stop)
		<-done
	})
}

// Reports from a receive-only node still arrive after the path starts dropping that node's direct datagrams.
func TestReportsFollowMediaIntoQUIC(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from := time.Now().Add(5 * time.Second)
		p := newPair(t, conditions{Delay: 20 * ms}, func(c *Config) {
			if c.Self == "b" {
				c.Conn = quicOnlyHost{c.Conn.(*host), from, new(atomic.Int64)}
			}
		})
		defer p.stop()
		sa, _ := p.sessions(t)
		settle(time.Second)
		var got atomic.Int64
		stop := make(chan struct{})
		done := offer(t, p.a, p.b, &got, stop)
		settle(12 * time.Second)
		before := sa.sent.Arrived.Load()
		settle(time.Second)
		if sa.isDirect() || sa.sent.Arrived.Load() == before {
			t.Errorf("direct is %v, and %d datagrams were reported in a second", sa.isDirect(), sa.sent.Arrived.Load()-before)
		}
		close(stop)
		<-done
	})
}

// When media resumes after an idle period, the latest report is old and the next one is still in flight. This must not
// be mistaken for a blocked path.
func TestIdlePathIsNotBlocked(t *testing.T) {
	var c directCheck
	arrived, sent := uint64(1000), uint64(1000)
	for now := int64(0); now < int64(time.Minute); now += int64(probeInterval) {
		if now > int64(30*time.Second) {
			arrived, sent = sent, sent+200 // reports lag by one probe interval
		}
		if c.blocked(now, arrived, sent) {
			t.Fatalf("blocked after %v", time.Duration(now))
		}
	}
	started := int64(time.Minute)
	for now := started; ; now += int64(probeInterval) {
		sent += 200
		if c.blocked(now, arrived, sent) {
			if now-started > blockedTimeout+3*int64(probeInterval) {
				t.Errorf("a path that drops everything was detected only after %v", time.Duration(now-started))
			}
			return
		}
		if now-started > int64(time.Minute) {
			t.Fatal("a path that drops everything is not noticed")
		}
	}
}

// No packets are lost when the keys rotate during a meeting.
func TestKeyRotation(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		started := false
		x := deliver(t, conditions{Delay: 20 * ms}, load{videos: 6, videoPPS: 125, size: 1198, audios: 3, warm: time.Second, measured: 4 * time.Second}, func(p *pair, at time.Duration) {
			if at > 2*time.Second && !started {
				started = true
				for _, s := range []*Session{p.a.Session("b"), p.b.Session("a")} {
					s.direct.number.Add(1<<keyEpochBits - 500)
				}
			}
		})
		x.log(t)
		if x.video.share() < 1 || x.audio.share() < 1 || x.a.Lost > 0 {
			t.Errorf("video %v, audio %v, %d datagrams lost", &x.video, &x.audio, x.a.Lost)
		}
	})
}

// directPair returns two connected sessions. Direct datagrams written by session a are appended to sent instead of
// going to the socket.
func directPair(t testing.TB) (a, b *Session, sent *[][]byte) {
	p := newPair(t, conditions{Delay: ms})
	a, b = p.sessions(t)
	t.Cleanup(p.stop)
	settle(time.Second) // wait for the connectivity checks
	sent = new([][]byte)
	a.direct.write = func(ms []udp.Message) {
		for _, m := range ms {
			*sent = append(*sent, bytes.Clone(m.B))
		}
	}
	return a, b, sent
}

// Datagrams that were modified, replayed or encrypted for the opposite direction are rejected.
func TestInvalidDatagramsAreRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b, sent := directPair(t)
		in := &directReceiver{keys: b.direct.in.keys, s: b}
		for i := range 3 * antiReplayWindow {
			a.direct.send(append(newDatagram(), "datagram"...))
			sealed := (*sent)[0]
			*sent = (*sent)[1:]
			changed := bytes.Clone(sealed)
			changed[i%len(changed)] ^= 1 << (i % 8)
			if i%len(changed) > 4 && in.open(changed) != nil { // skip the type and session ID, which only select the receiver
				t.Fatalf("opened with byte %d changed", i%len(changed))
			}
			again := bytes.Clone(sealed)
			if got := in.open(sealed); string(got) != "datagram" {
				t.Fatalf("datagram %d: %q", i, got)
			}
			if in.open(bytes.Clone(again)) != nil {
				t.Fatalf("datagram %d opened twice", i)
			}
			if (&directReceiver{keys: a.direct.in.keys, s: a}).open(again) != nil {
				t.Fatal("the sender accepted its own datagram")
			}
		}
	})
}

func TestAntiReplay(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	var n antiReplay
	received, newest := map[uint64]bool{0: true}, uint64(0)
	for range 200_000 {
		number := newest + rng.Uint64N(5)
		switch rng.IntN(100) {
		case 0:
			number += rng.Uint64N(3 * antiReplayWindow)
		default:
			number -= min(number, rng.Uint64N(antiReplayWindow+200))
		}
		want := !received[number] && (number > newest || newest-number < antiReplayWindow)
		if got := n.isNew(number); got != want {
			t.Fatalf("%d after %d: isNew = %v", number, newest, got)
		}
		if want {
			n.add(number)
			received[number], newest = true, max(newest, number)
		}
	}
}

// FuzzDirect passes arbitrary packets to the socket.
func FuzzDirect(f *testing.F) {
	f.Add([]byte{directType, 0, 0, 0, 7, 0, 0, 0, 0, 0, 1, 17: 0, 40: 0})
	f.Fuzz(func(t *testing.T, b []byte) {
		if !isDirect(b) {
			return
		}
		s := bareSession(t)
		s.id, s.direct = 7, new(direct)
		s.direct.in.init(s, directKeys{})
		s.direct.in.keys.epochs[0].aead = newGCM(make([]byte, 16))
		if !s.endpoint.registerDirect(s) {
			t.Fatal("not registered")
		}
		s.endpoint.dispatchDirect(b, 0)
		for in := &s.direct.in; in.take(); {
			if b := in.batch.b; b[5]|b[6]|b[7]&0xf0 == 0 && in.open(b) != nil {
				t.Fatal("opened")
			}
		}
		s.endpoint.unregisterDirect(s)
	})
}

// Two links share a bottleneck, each using either direct datagrams or QUIC. Neither is starved, and the bottleneck
// queue stays short.
func TestLinksShareAPath(t *testing.T) {
	fasttest.OnlyIfFull(t)
	if testing.Short() {
		t.Skip("slow")
	}
	if raceEnabled {
		t.Skip("performance test; not useful with the race detector")
	}
	for _, ways := range [][2]bool{{false, false}, {false, true}, {true, true}} {
		t.Run(fmt.Sprint("in QUIC: ", ways), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				p := newPair(t, conditions{Delay: 20 * ms, Rate: 20e6, Queue: 500_000}, func(c *Config) { c.QUICOnly = ways[0] })
				defer p.stop()
				ca := newTestCA(t)
				c := startNode(t, p.network, ca.issue(t, "c"), "c", "10.0.0.3", func(c *Config) { c.QUICOnly = ways[1] })
				defer c.stop()
				d := startNode(t, p.network, ca.issue(t, "d"), "d", "10.0.0.4", func(c *Config) { c.QUICOnly = ways[1] })
				defer d.stop()
				c.Peer("d", "10.0.0.4:7883")
				var got [2]atomic.Int64
				stop := make(chan struct{})
				settle(2 * time.Second)
				done := [2]chan struct{}{
					offer(t, p.a, p.b, &got[0], stop), offer(t, c, d, &got[1], stop),
				}
				settle(5 * time.Second)
				before := [2]int64{got[0].Load(), got[1].Load()}
				var queue time.Duration
				for range 100 {
					settle(100 * ms)
					queue += p.backlog() / 100
				}
				rates := [2]float64{float64(got[0].Load()-before[0]) * 8 / 10e6, float64(got[1].Load()-before[1]) * 8 / 10e6}
				close(stop)
				<-done[0]
				<-done[1]
				t.Logf("%.1f and %.1f Mbit/s, queue of %v", rates[0], rates[1], queue)
				// Results vary depending on which link starts first. Over 60 runs, the smaller share was at least 3
				// Mbit/s and the total at least 16.8 Mbit/s.
				if least := min(rates[0], rates[1]); least < .5 || rates[0]+rates[1] < 14 || queue > 100*ms {
					t.Errorf("%.1f and %.1f Mbit/s of 20, queue of %v", rates[0], rates[1], queue)
				}
			})
		})
	}
}
