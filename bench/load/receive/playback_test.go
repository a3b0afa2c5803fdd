package receive

import (
	"testing"
	"time"

	"maille/bench/load/stamp"
)

func TestHeard(t *testing.T) {
	const microphone = 1
	s := NewSubscriber(0, 9, NewTotals(1))
	for i, slot := range []uint16{65535, 0, 2} {
		m := stamp.Stamp{Track: microphone, Number: uint32(i + 1), Packet: uint16(i), Base: slot, Voice: slot != 2}
		s.Take(Packet{At: int64(startTime), SSRC: 5, Seq: uint16(i), Stamp: &m})
	}
	for _, tc := range []struct {
		slot  uint16
		heard bool
	}{{65535, true}, {65535, false}, {1, false}, {2, false}, {0, true}} {
		if got := s.Heard(microphone, tc.slot); got != tc.heard {
			t.Errorf("slot %d: %t", tc.slot, got)
		}
	}
}

func TestPlaying(t *testing.T) {
	const camera, end = 1, startTime + 2*time.Second
	s, _ := server{delay: constant(time.Millisecond)}.run(t, 2*time.Second)
	_, playing := s.Playing(camera, int64(end))
	_, later := s.Playing(camera, int64(end+playingTimeout+defaultFrameInterval))
	_, unknown := s.Playing(7, int64(end))
	if !playing || later || unknown {
		t.Errorf("playing at the end: %t, later: %t, and without any packet: %t", playing, later, unknown)
	}
}
