package overload

import (
	"testing"
	"time"
)

// levelCost is the share of the full load that remains at each level, roughly as in a meeting of ten.
var levelCost = [numShed]float64{1, 1, 0.6, 0.4, 0.3, 0.15, 0.1, 0.05}

// model is a node whose packets queue up while its load exceeds 1.
type model struct {
	shedder      Shedder
	cpu, traffic float64 // at full quality, as fractions of the capacity
	wait         time.Duration
	Shedding
}

// outcome describes a run of a model.
type outcome struct {
	longest time.Duration // wait
	at      [numShed]time.Duration
	raises  int
}

func (m *model) run(d time.Duration) (o outcome) {
	for range d / SampleInterval {
		before, cost := m.Level, levelCost[m.Level]
		s := Sample{Elapsed: SampleInterval, Wait: m.wait, Busy: min(m.cpu*cost, 1), Traffic: m.traffic * cost}
		m.wait = max(m.wait+time.Duration((1-1/max(m.cpu*cost, 0.01))*float64(SampleInterval)), 0)
		if s.Wait = min(s.Wait, m.wait); s.Wait > 0 {
			s.Busy = 1
		}
		if m.Shedding = m.shedder.Add(s); m.Level > before {
			o.raises++
		}
		o.longest = max(o.longest, m.wait)
		o.at[m.Level] += SampleInterval
	}
	return o
}

func TestShedderSettlesAndRecovers(t *testing.T) {
	for _, tt := range []struct {
		cpu, traffic float64
		want         Shedding
	}{
		{cpu: 1.1, want: Shedding{ShedFrameRate, CPU}},
		{cpu: 2, want: Shedding{ShedResolution, CPU}},
		{cpu: 5, want: Shedding{ShedThumbnails, CPU}},
		{cpu: 15, want: Shedding{ShedVideo, CPU}},
		{cpu: 0.2, traffic: 1.2, want: Shedding{ShedFrameRate, Bandwidth}},
		{cpu: 0.2, traffic: 4, want: Shedding{ShedThumbnails, Bandwidth}},
	} {
		m := model{cpu: tt.cpu, traffic: tt.traffic}
		for i := range 100 { // the pressure may end at any point of the backoff
			m.run(1100 * time.Millisecond)
			relieved := m
			relieved.cpu, relieved.traffic = 0.3, min(tt.traffic, 0.3)
			if relieved.run(4 * time.Second); relieved.Shedding != (Shedding{}) {
				t.Fatalf("%+v: level %d, 4 s after the pressure ended in round %d", tt, relieved.Level, i)
			}
		}
		o := m.run(10 * time.Minute)
		if m.Cause != tt.want.Cause || o.at[tt.want.Level] < 9*time.Minute || o.raises > 25 || o.longest > 300*time.Millisecond {
			t.Errorf("%+v: cause %v, %+v", tt, m.Cause, o)
		}
	}
}

func TestShedderSkipsStepsUnderSuddenPressure(t *testing.T) {
	m := model{cpu: 4}
	if o := m.run(3 * time.Second); o.longest > 700*time.Millisecond || o.at[ShedVideo] > 0 {
		t.Errorf("%+v", o)
	}
}

func TestShedderIgnoresPauses(t *testing.T) {
	for _, pause := range []time.Duration{80 * time.Millisecond, 400 * time.Millisecond, 10 * time.Second} {
		m := model{cpu: 0.6, traffic: 0.6}
		for range 5 {
			m.wait = pause
			m.Shedding = m.shedder.Add(Sample{Elapsed: pause, Wait: pause, Busy: 1})
			if o := m.run(2*pause + SampleInterval); o.raises > 0 || m.Level != ShedNothing {
				t.Fatalf("pauses of %v: %+v", pause, o)
			}
		}
	}
}

func TestShedderIgnoresUsageWithoutQueue(t *testing.T) {
	m := model{cpu: 1, traffic: 0.94}
	if o := m.run(time.Minute); o.raises > 0 {
		t.Errorf("%+v", o)
	}
}

func TestShedderFindsSmallRelief(t *testing.T) {
	m := model{cpu: 1.1}
	m.run(10 * time.Minute)
	m.cpu = 0.9
	if m.run(maxBackoff + 2*restoreDelay); m.Level != ShedNothing {
		t.Errorf("level %d", m.Level)
	}
}
