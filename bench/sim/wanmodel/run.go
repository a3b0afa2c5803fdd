package wanmodel

import (
	"slices"
	"testing"
	"time"

	"maille/bench/sim"
)

// Mesh is the system under test, while its speaker sends audio and video to its listener.
type Mesh interface {
	// Video returns the number of video packets that the listener has received.
	Video() uint64
	// AudioGap returns the longest time without audio since the last call.
	AudioGap() time.Duration
	Status() Status
	// Fallbacks describes the routes, connections and limits that differ from those of a healthy network.
	Fallbacks() []string
}

const (
	// These three limits are in docs/guarantees.md.
	maxAudioGap      = 2 * time.Second
	diagnosisTimeout = 30 * time.Second
	fallbackTimeout  = 10 * time.Minute
	// Video is measured over videoSeconds, so that a change of latency counts for little.
	videoSeconds = 6
)

// Network is where a plan's nodes run. Host returns the name of a node's host.
type Network struct {
	*sim.Network
	Host func(Node) string
}

// Connect sets the paths of the healthy network.
func (p *Plan) Connect(n Network) { p.apply(n, nil) }

func (p *Plan) apply(n Network, faults phase) {
	for _, from := range p.Nodes {
		for _, to := range p.Nodes {
			if from != to {
				n.OneWay(n.Host(from), n.Host(to), p.path(faults, from, to))
			}
		}
	}
}

// Run plays the faults and then heals the network. It must be called in a synctest bubble.
func (p *Plan) Run(t testing.TB, n Network, m Mesh) {
	t.Logf("%s speaks to %s among %d nodes; ended limit: %t",
		p.Speaker.Name, p.Listener.Name, len(p.Nodes), p.EndedLimit)
	m.AudioGap()
	var last, all phase
	for _, faults := range append(slices.Clone(p.phases), nil) {
		t.Log(time.Now().Format(time.TimeOnly), faults)
		all = append(all, faults...)
		p.apply(n, faults)
		awaitVideo(t, m, p.best(faults), p.recoveryTime(slices.Concat(last, faults)))
		if !await(diagnosisTimeout, func() bool { return p.misses(faults, m.Status()) == "" }) {
			t.Errorf("the status does not show %s: %+v", p.misses(faults, m.Status()), m.Status())
		}
		if m.Status().Detour && !p.justifiesDetour(all) {
			t.Error("the link takes a detour without cause")
		}
		if gap := m.AudioGap(); gap > maxAudioGap {
			t.Errorf("audio stopped for %v", gap)
		}
		if t.Failed() {
			return
		}
		last = faults
	}
	if !await(fallbackTimeout, func() bool { return len(m.Fallbacks()) == 0 }) {
		t.Errorf("%v after the faults: %q", fallbackTimeout, m.Fallbacks())
	}
	if gap := m.AudioGap(); gap > maxAudioGap/10 {
		t.Errorf("audio stopped for %v on a healthy network", gap)
	}
}

// awaitVideo waits for a period that starts within the limit and in which the video reaches its target.
func awaitVideo(t testing.TB, m Mesh, best quality, limit time.Duration) {
	totals := []uint64{m.Video()}
	var percents []uint64
	for second := 1; second <= int(limit.Seconds())+videoSeconds; second++ {
		time.Sleep(time.Second)
		totals = append(totals, m.Video())
		percents = append(percents, 100*(totals[second]-totals[second-1])/VideoRate)
		if second < videoSeconds {
			continue
		}
		share := float64(totals[second]-totals[second-videoSeconds]) / videoSeconds / VideoRate
		if share >= best.target() {
			t.Logf("video reaches %.0f%% of the best route after %d s; narrow: %t",
				100*share/best.share, second-videoSeconds, best.narrow)
			return
		}
	}
	t.Errorf("video stays below %.0f%% for over %v: %v; %+v; %q",
		100*best.target(), limit, percents, m.Status(), m.Fallbacks())
}

func await(limit time.Duration, ok func() bool) bool {
	for start := time.Now(); !ok(); time.Sleep(2 * time.Second) {
		if time.Since(start) > limit {
			return false
		}
	}
	return true
}
