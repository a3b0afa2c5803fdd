package link

import (
	"testing"
	"testing/synctest"
	"time"

	"maille/relay"
)

// The peer gets the first mapping of each encoding and every change immediately, and otherwise one in five.
func TestUnchangedMappingsAreThinned(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, conditions{Delay: 5 * ms})
		defer p.stop()
		_, sb := p.sessions(t)
		origin, here := p.track("TR", relay.Video)
		defer origin.Close()
		defer here.Close()
		mapping := func(encoding uint8, second int) relay.Clock {
			rtp := uint32(1<<32 - 200_000 + int64(second)*90_000)
			if second >= 8 {
				rtp += 900 // the publisher has skipped 10 ms
			}
			return relay.Clock{Spatial: encoding, NTP: uint64(1000+second) << 32, RTP: rtp, Arrived: relay.Now()}
		}
		origin.Clock(mapping(0, 0)) // the peer cannot tell how old this one is
		sb.Pull(TrackRef{Room: "r", ID: "TR"}, here)
		for i, want := range []int{1, 1, 1, 1, 1, 6, 6, 8, 8} {
			settle(900 * ms)
			for encoding := range uint8(2) {
				origin.Clock(mapping(encoding, i+1))
			}
			settle(100 * ms)
			for encoding := range uint8(2) {
				if got, _ := here.LastClock(encoding); got.RTP != mapping(encoding, want).RTP {
					t.Errorf("second %d: the peer has %+v, want that of second %d", i+1, got, want)
				}
			}
		}
	})
}

// An open stream that drops nothing sends no control messages.
func TestIdleStreamsSendNoStats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		sent := func(videos int) (bytes uint64) {
			ld := load{videos: videos, measured: 5 * time.Second}
			deliver(t, conditions{Delay: 5 * ms}, ld, func(p *pair, at time.Duration) {
				if at == time.Second || at == ld.measured {
					bytes = p.a.Session("b").conn.ConnectionStats().BytesSent - bytes
				}
			})
			return bytes
		}
		if one, many := sent(1), sent(100); many > one+500 {
			t.Errorf("%d bytes with one stream and %d with 100", one, many)
		}
	})
}
