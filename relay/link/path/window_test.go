package path

import (
	"testing"
	"time"
)

// renoPath is a connection with 200 ms RTT that sends 20 packets between two samples.
type renoPath struct {
	Window
	now    int64
	sample WindowSample
}

// run holds the window at a rate for some samples. Every lossEvery-th has a loss, or none if it is 0.
func (p *renoPath) run(samples, lossEvery int, rate uint64) {
	const rtt = 200 * time.Millisecond
	s := &p.sample
	s.Size, s.PacketSize, s.RTT, s.MinRTT = rate/5, 1200, rtt, rtt
	for i := 1; i <= samples; i++ {
		if s.Sent += 20; lossEvery > 0 && i%lossEvery == 0 {
			s.Lost++
		}
		p.now += int64(rtt)
		p.Update(p.now, *s)
	}
}

func TestWindowCapacity(t *testing.T) {
	const audio = 10_000
	layers := []Layer{{Rate: 20_000}, {Spatial: 1, Rate: 60_000, Shed: true}}
	var p renoPath
	for _, c := range []struct {
		name               string
		samples, lossEvery int
		rate               uint64
		capacity           float64
		probe, atRisk      bool
	}{
		{"one loss", 5, 5, 150_000, 140_000, false, false},
		{"1% loss", 50, 5, 150_000, 41_000, false, true},
		{"a dip keeps the lowest layer", 1, 0, 20_000, 25_000, false, true},
		{"a pause in the loss", 30, 0, 60_000, 41_000, false, true},
		{"the loss has ended", 15, 0, 60_000, 50_000, true, false},
		{"the window has grown", 1, 0, 115_000, 105_000, false, false},
		{"the lowest layer does not fit", 80, 1, 18_000, 10_000, false, true},
	} {
		p.run(c.samples, c.lossEvery, c.rate)
		capacity, probe := p.Capacity(audio, layers)
		if atRisk := p.AtRisk(90_000); capacity < .99*c.capacity || capacity > 1.01*c.capacity || probe != c.probe || atRisk != c.atRisk {
			t.Errorf("capacity %.0f, probe %t, at risk %t; want %+v", capacity, probe, atRisk, c)
		}
	}
}

func TestWindowIsNotProbedIntoAQueue(t *testing.T) {
	var w Window
	w.Update(0, WindowSample{Size: 12_000, PacketSize: 1200, RTT: 200 * time.Millisecond, MinRTT: 100 * time.Millisecond})
	if _, probe := w.Capacity(0, []Layer{{Rate: 100_000, Shed: true}}); probe {
		t.Error("padding is sent although the path's queue is filling")
	}
}
