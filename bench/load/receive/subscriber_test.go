package receive

import (
	"testing"

	"github.com/pion/rtcp"

	"maille/bench/load/stamp"
)

func TestReceiverReportsCoverAllStreams(t *testing.T) {
	const streams = 2*maxReports + 8
	s := NewSubscriber(0, 9, NewTotals(1))
	for ssrc := range uint32(streams) {
		s.Take(Packet{SSRC: ssrc})
	}
	reported := make(map[uint32]bool)
	for range 3 {
		for _, r := range s.reports(0)[0].(*rtcp.ReceiverReport).Reports {
			reported[r.SSRC] = true
		}
	}
	if len(reported) != streams {
		t.Errorf("%d of %d streams were reported", len(reported), streams)
	}
}

func TestOnlyExpectedVideosAreWatched(t *testing.T) {
	s := NewSubscriber(0, 9, NewTotals(1))
	seq := uint16(0)
	frame := func() {
		seq++
		m := &stamp.Stamp{Track: 1, Number: uint32(seq), Packet: seq, Parts: 1, Key: true, Video: true}
		s.Take(Packet{At: 1, SSRC: 1, Seq: seq, Video: true, Marked: true, Stamp: m})
	}
	hide, show := func() { s.Expect(1, false, 1) }, func() { s.Expect(1, true, 1) }
	for i, step := range []struct {
		do   func()
		want int
	}{{frame, 1}, {hide, 0}, {frame, 0}, {show, 1}, {show, 1}, {s.Leave, 0}, {frame, 1}} {
		step.do()
		if _, watched := s.Still(1); watched != step.want {
			t.Errorf("step %d: %d videos are watched", i, watched)
		}
	}
}
