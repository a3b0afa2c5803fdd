package rtc

import (
	"testing"

	"github.com/pion/webrtc/v4"

	"maille/node/limits/overload"
	"maille/relay"
)

// A client NACKs every packet and keeps requesting keyframes, for 10 s.
func TestSheddingLimitsRepairStorms(t *testing.T) {
	const packets = 10_000
	storm := func(level overload.Shed) (resent uint64, keyframes int) {
		s, tr := bench(t, relay.Video, webrtc.MimeTypeVP8)
		f, e := newPacketFeed(webrtc.MimeTypeVP8, 500), s.peer.engine
		e.now, e.overload = func() int64 { return f.at }, new(overload.Gate)
		e.overload.SetShedding(overload.Shedding{Level: level})
		for i := range packets {
			f.push(tr)
			s.answerNacks(f.at, []uint16{uint16(s.newest)})
			if f.key = i%500 == 0 && !s.shedsKeyframe(); f.key {
				keyframes++
			}
		}
		return s.resent.Load(), keyframes
	}
	if resent, keyframes := storm(overload.ShedNothing); resent < packets/2 || keyframes != 20 {
		t.Errorf("without overload: %d retransmissions, %d keyframes", resent, keyframes)
	}
	if resent, keyframes := storm(overload.ShedRepairs); resent < packets/6 || resent > packets/4 || keyframes < 3 || keyframes > 5 {
		t.Errorf("while shedding: %d retransmissions, %d keyframes", resent, keyframes)
	}
}
