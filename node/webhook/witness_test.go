package webhook

import (
	"testing"
	"time"
)

func TestWitnessedEvents(t *testing.T) {
	for name, test := range map[string]func(w *testCluster, producer string, witness *node) (want int){
		"the producer crashes before publishing": func(w *testCluster, producer string, _ *node) int {
			w.crash(producer)
			return 1
		},
		"the producer crashes after publishing": func(w *testCluster, producer string, _ *node) int {
			w.nodes[producer].event(event("standup", "EV_1"))
			time.Sleep(time.Second)
			w.crash(producer)
			return 1
		},
		"the producer crashes much later": func(w *testCluster, producer string, _ *node) int {
			time.Sleep(witnessTimeout)
			w.crash(producer)
			return 0
		},
		"the producer stops": func(w *testCluster, producer string, _ *node) int {
			w.stop(producer)
			return 0
		},
		"the witness overtakes the producer": func(w *testCluster, producer string, witness *node) int {
			witness.event(event("standup", "EV_2"))
			time.Sleep(time.Second)
			w.nodes[producer].event(event("standup", "EV_1"))
			return 2
		},
	} {
		t.Run(name, func(t *testing.T) {
			inCluster(t, func(t *testing.T, w *testCluster) {
				b := w.backend("meet", nil)
				names := w.startRanked("standup", 3, b.url)
				for _, name := range names[:2] {
					w.nodes[name].witness(event("standup", "EV_1"), names[2])
				}
				time.Sleep(time.Millisecond)
				want := test(w, names[2], w.nodes[names[1]])
				time.Sleep(time.Minute)
				b.expect(want)
			})
		})
	}
}

// The second producer has not seen the first event, and its wall clock is a minute behind.
func TestOrderDespiteClockSkew(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		b, up := w.downBackend()
		names := w.startRanked("standup", 3, b.url)
		w.isolate(names[1])
		ahead := w.nodes[names[1]]
		ahead.update(func(time.Time) { ahead.outbox.clock.value += int64(time.Minute) })
		w.rejoin(names[1])
		time.Sleep(5 * time.Second)
		ahead.event(event("standup", "EV_1"))
		time.Sleep(100 * time.Millisecond)
		w.nodes[names[2]].event(event("standup", "EV_2"))
		time.Sleep(100 * time.Millisecond)
		up.Store(true)
		time.Sleep(time.Minute)
		b.expect(2)
	})
}
