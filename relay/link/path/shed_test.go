package path

import (
	"slices"
	"testing"
	"time"
)

func TestShedderShedsTopLayersAndRestores(t *testing.T) {
	var d Shedder
	layers := []Layer{
		{Spatial: 0, Rate: 20},
		{Spatial: 1, Rate: 60},
		{Spatial: 2, Rate: 200},
		{Spatial: 0, Rate: 20},
		{Spatial: 1, Rate: 60},
		{Spatial: 2, Rate: 180},
	}
	shed := func() (out []float64) {
		for _, l := range layers {
			if l.Shed {
				out = append(out, l.Rate)
			}
		}
		slices.Sort(out)
		return out
	}
	now := int64(0)
	tick := func(overloaded bool, capacity float64) {
		now += int64(probeInterval)
		d.Decide(now, overloaded, capacity, layers)
	}
	tick(true, 400)
	if got := shed(); !slices.Equal(got, []float64{200}) {
		t.Fatalf("shed %v", got)
	}
	tick(true, 100)
	if got := shed(); !slices.Equal(got, []float64{60, 60, 180, 200}) {
		t.Fatalf("shed %v, want all but the base layers", got)
	}
	tick(false, 1000)
	if got := len(shed()); got != 4 {
		t.Fatalf("%d shed: a layer was restored too early", got)
	}
	for range 100 {
		tick(false, 300)
	}
	if got := shed(); !slices.Equal(got, []float64{180, 200}) {
		t.Fatalf("shed %v, want only the layers that do not fit", got)
	}
	for range 100 {
		tick(false, 0)
	}
	if got := shed(); len(got) != 0 {
		t.Fatalf("shed %v though nothing limits the path", got)
	}
}

func TestShedderRestoresExponentially(t *testing.T) {
	var d Shedder
	now, layers := int64(0), make([]Layer, 16)
	left := func() (n int) {
		for _, l := range layers {
			if l.Shed {
				n++
			}
		}
		return n
	}
	for i := range layers {
		layers[i] = Layer{Handle: uint16(i), Spatial: 1, Rate: 10}
	}
	layers[0].Spatial = 0
	// calm advances time without overload until the set of shed layers changes, for at most a minute.
	calm := func(capacity float64) time.Duration {
		start, before := now, left()
		for left() == before && now-start < int64(time.Minute) {
			now += int64(probeInterval)
			d.Decide(now, false, capacity, layers)
		}
		return time.Duration(now - start)
	}
	now += int64(probeInterval)
	d.Decide(now, true, 1, layers)
	for _, want := range []int{14, 12, 8, 0} {
		if calm(1e6); left() != want {
			t.Fatalf("%d are still shed, want %d", left(), want)
		}
	}
	var waits []time.Duration
	for range 3 {
		for range 3 { // consecutive overloaded intervals count as one failure
			now += int64(probeInterval)
			d.Decide(now, true, 1, layers)
		}
		waits = append(waits, calm(0))
		if left() != 14 {
			t.Fatalf("%d shed, want only one layer restored after a failure", left())
		}
	}
	if !(waits[0] < waits[1] && waits[1] < waits[2]) || waits[2] > 4*time.Second {
		t.Errorf("waited %v before the next attempts", waits)
	}
	for range 100 {
		calm(0)
	}
	now += int64(time.Minute)
	d.Decide(now, false, 0, layers)
	now += int64(probeInterval)
	d.Decide(now, true, 1, layers)
	if calm(0); left() != 0 {
		t.Errorf("%d still shed though nothing limits the path", left())
	}
}

func TestLeastWatchedIsShedFirst(t *testing.T) {
	var d Shedder
	layers := []Layer{
		{Handle: 1, Rate: 20, Watchers: 1},
		{Handle: 1, Spatial: 1, Rate: 100, Watchers: 1},
		{Handle: 2, Rate: 20, Watchers: 9},
		{Handle: 2, Spatial: 1, Rate: 200, Watchers: 9},
	}
	d.Decide(0, true, 320, layers)
	for _, l := range layers {
		if l.Shed != (l.Handle == 1 && l.Spatial == 1) {
			t.Errorf("stream %d layer %d watched by %d: shed %v", l.Handle, l.Spatial, l.Watchers, l.Shed)
		}
	}
}
