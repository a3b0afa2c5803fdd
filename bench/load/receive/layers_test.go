package receive

import (
	"testing"
	"time"

	"maille/bench/load/clip"
	"maille/bench/load/stamp"
)

// After a migration, the server may start with a keyframe that is older than the last frame before the migration.
func TestOldFramesAfterMigration(t *testing.T) {
	v, err := clip.NewVideo("vp8", 0, 1, 0)
	if err != nil {
		t.Fatal(err)
	}
	s, buf, seq := NewSubscriber(0, 9, NewTotals(1)), make([]byte, clip.MaxPayload), uint16(0)
	var all [][]stamp.Stamp
	for n := uint32(1); n <= 40; n++ {
		v.Next(n, n == 1 || n == 21, 2000)
		var parts []stamp.Stamp
		for last := false; !last; {
			var payload []byte
			payload, last = v.Packet(buf, time.Unix(0, int64(startTime+time.Duration(n)*defaultFrameInterval)))
			var m stamp.Stamp
			clip.Stamp(&m, payload)
			parts = append(parts, m)
		}
		all = append(all, parts)
	}
	take := func(ssrc uint32, at int, frames [][]stamp.Stamp) {
		for _, parts := range frames {
			for i := range parts {
				seq++
				s.Take(Packet{At: int64(startTime + time.Duration(at)*defaultFrameInterval), SSRC: ssrc, Seq: seq, Video: true, Stamp: &parts[i], Marked: i == len(parts)-1})
			}
		}
	}
	for i := range 30 {
		take(7, i+1, all[i:i+1])
	}
	s.Disconnected()
	take(8, 36, all[20:36])
	for i := 36; i < 40; i++ {
		take(8, i+1, all[i:i+1])
	}
	for tr := range s.tracks.Values() {
		if tr.number != 40 || tr.longest != 6*defaultFrameInterval {
			t.Errorf("frame %d was the last, after a gap of %v; want 40 and %v", tr.number, tr.longest, 6*defaultFrameInterval)
		}
	}
}

// The minimum traffic of a link counts each packet once, however many subscribers in the destination region receive it.
func TestMinimumLinkTraffic(t *testing.T) {
	totals := NewTotals(2)
	local, remote1, remote2 := NewSubscriber(0, 1, totals), NewSubscriber(1, 2, totals), NewSubscriber(1, 3, totals)
	for n := range uint16(1000) {
		m := stamp.Stamp{Track: 5, Packet: n, Number: uint32(n), Parts: 1}
		p := Packet{At: int64(startTime) + int64(n)*int64(audioInterval), SSRC: 7, Seq: n, Size: 90, Bare: 60, Stamp: &m}
		local.Take(p)
		if n%2 == 0 {
			remote1.Take(p)
		}
		if n%4 < 2 {
			remote2.Take(p)
		}
	}
	if got := totals.Needed[0][1]; got != 750*60 || totals.Needed[0][0] != 0 || totals.Needed[1][0] != 0 {
		t.Errorf("%v, want %d bytes from the first region to the second", totals.Needed, 750*60)
	}
}

// At a lower frame rate, missing frames still count as a gap and are not mistaken for a paused publisher.
func TestGapsAtALowerFrameRate(t *testing.T) {
	s := NewSubscriber(0, 9, NewTotals(1))
	s.FrameInterval = time.Second / 20
	var at time.Duration
	for seq, number := range []uint32{1, 21} {
		at = startTime + time.Duration(number)*s.FrameInterval
		m := stamp.Stamp{Track: 1, Sent: at, Number: number, Packet: uint16(number), Parts: 1, Video: true, Key: true}
		s.Take(Packet{At: int64(at), SSRC: 7, Seq: uint16(seq), Video: true, Marked: true, Stamp: &m})
	}
	if _, gap, _, _ := s.Gaps(int64(at)); gap != time.Second {
		t.Errorf("a gap of %s, want 1s", gap)
	}
}
