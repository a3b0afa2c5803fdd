package link

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"maille/relay/link/quicio"
	"maille/relay/wire"
)

// The path starts dropping full-size datagrams in the middle of a meeting and later recovers.
func TestSilentMTUDrop(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for _, mtu := range []int{1230, 1200, 1100} {
		t.Run(fmt.Sprint(mtu), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ld := load{videos: 8, videoPPS: 125, size: 1198, audios: 3, warm: 5 * time.Second, measured: 25 * time.Second}
				small := conditions{Delay: 20 * ms, Loss: .005}
				wide := small
				small.MTU = mtu
				var during, after int
				x := deliver(t, wide, ld, func(p *pair, at time.Duration) {
					switch at.Truncate(100 * ms) {
					case 3 * time.Second:
						p.both(p.a.host, p.b.host, small)
					case 12 * time.Second:
						during = p.a.Session("b").sent.SteadySize()
						p.both(p.a.host, p.b.host, wide)
					case 29 * time.Second:
						after = p.a.Session("b").sent.SteadySize()
					}
				})
				x.log(t)
				if during >= wire.MaxDatagram || after != wire.MaxDatagram {
					t.Errorf("datagrams of %d bytes while full ones are lost, of %d in the end", during, after)
				}
				if x.video.share() < .999 || x.audio.share() < .999 {
					t.Errorf("two seconds later: video %v, audio %v", &x.video, &x.audio)
				}
			})
		})
	}
}

// A session works on a path whose MTU only fits minimum-size QUIC packets from the start.
func TestSessionWithMinimumMTU(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	synctest.Test(t, func(t *testing.T) {
		ld := load{videos: 8, videoPPS: 125, size: 1198, audios: 3, warm: 5 * time.Second, measured: 5 * time.Second}
		x := deliver(t, conditions{Delay: 20 * ms, MTU: quicio.MinPacketSize + 28}, ld, nil)
		x.log(t)
		if x.video.share() < 1 || x.audio.share() < 1 {
			t.Errorf("video %v, audio %v", &x.video, &x.audio)
		}
	})
}

// Random loss and full queues do not reduce the datagram size as long as some full-size datagrams arrive.
func TestSizeStaysUnderLoss(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	if raceEnabled {
		t.Skip("performance test; not useful with the race detector")
	}
	for _, c := range []conditions{
		{Delay: 50 * ms, Loss: .2},
		{Delay: 50 * ms, Rate: 4e6, Queue: 20_000},
	} {
		synctest.Test(t, func(t *testing.T) {
			ld := load{videos: 8, videoPPS: 125, size: 1198, audios: 8, warm: time.Second, measured: 10 * time.Second}
			var sizes []int
			deliver(t, c, ld, func(p *pair, _ time.Duration) {
				sizes = slices.Compact(append(sizes, p.a.Session("b").sent.SteadySize()))
			})
			if !slices.IsSorted(sizes) || sizes[len(sizes)-1] != wire.MaxDatagram {
				t.Errorf("datagrams of %v bytes", sizes)
			}
		})
	}
}
