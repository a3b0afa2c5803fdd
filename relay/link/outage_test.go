package link

import (
	"testing"
	"testing/synctest"
	"time"

	"maille/relay"
)

// A one-second outage loses only the packets sent during that second: the session survives, audio resumes immediately,
// and video soon after.
func TestRecoveryFromShortOutage(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	const cutAt, cutFor = 5 * time.Second, time.Second
	for name, oneWay := range map[string]bool{"both ways": false, "towards the receiver": true} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				// The measurement starts half a second after the path recovers.
				ld := load{
					videos: 20, videoPPS: 125, size: 1198, audios: 3, warm: cutAt + cutFor + 500*ms,
					measured: 2 * time.Second,
				}
				clean := conditions{Delay: 50 * ms}
				x := deliver(t, clean, ld, func(p *pair, at time.Duration) {
					switch at.Truncate(100 * ms) {
					case cutAt:
						p.set(p.a.host, p.b.host, cut)
						if !oneWay {
							p.set(p.b.host, p.a.host, cut)
						}
					case cutAt + cutFor:
						p.both(p.a.host, p.b.host, clean)
					case cutAt + cutFor + 100*ms:
						if ups, downs := p.a.counts(); ups != 1 || downs != 0 {
							t.Errorf("%d sessions started and %d ended", ups, downs)
						}
					}
				})
				x.log(t)
				if x.audio.within(100*ms) < .999 {
					t.Errorf("audio %v", &x.audio)
				}
				if x.video.within(220*ms) < .99 {
					t.Errorf("video %v", &x.video)
				}
			})
		})
	}
}

// After an outage, a QUIC packet may arrive before the first datagram, and the maintain goroutine may run between the
// two. The end of the outage must be detected in every case.
func TestOutageEndsWithAnyPacket(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, conditions{Delay: 50 * ms})
		defer p.stop()
		sa, _ := p.sessions(t)
		sa.end(ErrClosed)
		<-sa.ended // wait until the maintain goroutine has exited
		now := relay.Now()
		sa.liveness.lastReceived.Store(now - int64(time.Second))
		sa.liveness.quicCheckedAt, sa.liveness.quicReceived = now-int64(quietProbeInterval), 0
		sa.liveness.checkQUICActivity(now)
		if silence := time.Duration(sa.liveness.outage.Load()); silence != time.Second-quietProbeInterval {
			t.Errorf("an outage of %v", silence)
		}
	})
}

// The session with a suspected peer ends within 1.5 round trips if the peer does not reply, and stays up if it does.
func TestSuspectedPeer(t *testing.T) {
	for _, dead := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			p := newPair(t, conditions{Delay: 50 * ms})
			defer p.stop()
			_, sb := p.sessions(t)
			settle(2 * time.Second)
			if dead {
				p.both(p.a.host, p.b.host, cut)
			}
			time.Sleep(50 * ms) // the TCP reset travels as long as the peer's last packets
			start := time.Now()
			for range 3 {
				sb.Suspect()
			}
			select {
			case <-sb.Done():
				if took := time.Since(start); !dead || took > 300*ms {
					t.Errorf("dead is %v: ended after %v", dead, took)
				}
			case <-time.After(600 * ms): // shorter than the one-second silence timeout
				if dead {
					t.Error("the session with a dead peer did not end")
				}
			}
			if suspected := sb.liveness.suspectedSince.Load(); !dead && suspected != 0 {
				t.Error("a peer that answered is still suspected")
			}
		})
	}
}

// A TCP connection often ends just when the route changes, so the replies take longer than the session expects.
func TestSuspectedPeerOnLongerPath(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, conditions{Delay: 5 * ms})
		defer p.stop()
		sa, sb := p.sessions(t)
		settle(2 * time.Second)
		p.both(p.a.host, p.b.host, conditions{Delay: 90 * ms})
		sa.Suspect()
		sb.Suspect()
		select {
		case <-sb.Done():
			t.Error("the session has ended although the peer's packets arrive")
		case <-time.After(2 * time.Second):
		}
	})
}
