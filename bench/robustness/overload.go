package robustness

import (
	"time"

	"maille/bench/robustness/history"
	"maille/bench/robustness/schedule"
)

const (
	// starvedWait is a packet wait at which a node sheds everything that it can.
	starvedWait = 100 * time.Millisecond
	// sampleInterval is how often the pages are observed during an overload, and sampleTail for how long after it.
	sampleInterval = time.Second / 2
	sampleTail     = 3 * time.Second
)

// overload makes a machine's node measure a shortage of CPU, also after a restart, and records what the pages hear.
func (r *run) overload(s schedule.Step, m *machine) {
	r.recordFault(s, history.Event{Name: history.Overloaded, Node: m.Name()})
	m.overloads.Add(1)
	r.after(s.For, func() { m.overloads.Add(-1) })
	r.steps.Go(func() {
		for range (s.For + sampleTail) / sampleInterval {
			time.Sleep(sampleInterval)
			r.sample()
		}
	})
}

func (m *machine) packetWait() time.Duration { return time.Duration(m.overloads.Load()) * starvedWait }

func (r *run) sample() {
	r.mu.Lock()
	pages := r.pages
	r.mu.Unlock()
	for _, p := range pages {
		if v, open := p.View(); open && v.Sid != "" {
			v.Kind, v.Participants = history.Sampled, v.Participants[:1]
			r.record(v)
		}
	}
}
