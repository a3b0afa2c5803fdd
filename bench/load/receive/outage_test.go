package receive

import (
	"testing"
	"time"

	"maille/bench/load/stamp"
)

func TestOutageAcrossAChangeOfSpeaker(t *testing.T) {
	const camera, firstSpeaker, secondSpeaker = 1, 2, 3
	for withVideo, want := range map[bool]time.Duration{true: 4 * time.Second, false: 0} {
		s := NewSubscriber(0, 9, NewTotals(1))
		packet := func(at time.Duration, track uint32) {
			video := track == camera
			m := stamp.Stamp{Track: track, Sent: startTime + at, Number: 1, Parts: 1, Voice: !video, Video: video, Key: true}
			s.Take(Packet{At: int64(startTime + at), SSRC: track, Video: video, Marked: video, Stamp: &m})
		}
		if withVideo {
			packet(0, camera)
		}
		packet(0, firstSpeaker)
		s.Disconnected()
		packet(4*time.Second, secondSpeaker)
		if got, _, _, _ := s.Gaps(int64(startTime + 5*time.Second)); got != want {
			t.Errorf("with video: %t: an audio gap of %v, want %v", withVideo, got, want)
		}
	}
}
