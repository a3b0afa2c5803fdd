package room

import (
	"fmt"
	"testing"

	"maille/proto/livekit"
)

// newQuietRoom returns a room whose participants each publish a microphone and a camera, without media. Its clock is
// stopped, so that no session times out.
func newQuietRoom(t testing.TB, participants int) *testRoom {
	s := newTestRoom(t)
	s.stopClock()
	for i := range participants {
		identity := fmt.Sprint("p", i)
		s.join(identity).await(t, "join", isJoin)
		s.publish(identity, &livekit.TrackInfo{Sid: "TR_A" + identity, Type: livekit.TrackType_AUDIO, MimeType: "audio/opus"})
		s.publish(identity, &livekit.TrackInfo{
			Sid: "TR_V" + identity, Type: livekit.TrackType_VIDEO, MimeType: "video/VP8",
			Codecs: []*livekit.SimulcastCodecInfo{{MimeType: "video/VP8", Layers: []*livekit.VideoLayer{{Width: 320, Height: 180}}}},
		})
	}
	return s
}

// The runs outnumber the allocations of the peer connections, which are still negotiating in the background.
func TestTickOfQuietRoomAllocatesNothing(t *testing.T) {
	s := newQuietRoom(t, 2)
	_ = s.room.call(func() {
		if n := testing.AllocsPerRun(20_000, s.room.tick); n > 0 {
			t.Errorf("%v allocations", n)
		}
	})
}

func BenchmarkQuietRoomTick(b *testing.B) {
	s := newQuietRoom(b, 4)
	b.ReportAllocs()
	_ = s.room.call(func() {
		for b.Loop() {
			s.room.tick()
		}
	})
}
