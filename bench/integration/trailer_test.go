package integration

import (
	"testing"
	"time"

	"maille/bench/load/client"
)

// Packet trailers are forwarded, on any node, only to subscribers that support them. Other subscribers' decoders would
// treat a trailer as part of the frame.
func TestPacketTrailers(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(421, 20*time.Millisecond, "paris", "lyon")
		ann := c.JoinWith("paris", "standup", "ann", client.Options{Trailers: true})
		const size = 600
		camera := ann.PublishVideo(1, 30, size)
		for _, node := range []string{"paris", "lyon"} {
			for _, reads := range []bool{true, false} {
				bob := c.JoinWith(node, "standup", "bob", client.Options{Trailers: reads})
				bob.WaitPackets(camera.Info.Sid, 30)
				want := uint64(size / 4)
				if reads {
					want += uint64(len(client.Trailer))
				}
				if got := bob.Track(camera.Info.Sid).Size.Load(); got != want {
					t.Errorf("in %s, reads trailers: %t: packets of %d bytes, want %d", node, reads, got, want)
				}
				_ = bob.Close()
			}
		}
	})
}
