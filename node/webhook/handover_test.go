package webhook

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"maille/node/cluster/clustertest"
)

// All nodes but the lowest-ranked one stop for good while the backend is down, together or in quick succession.
func TestScaleInKeepsEvents(t *testing.T) {
	for _, stagger := range []time.Duration{0, clustertest.Delay / 2, 3 * clustertest.Delay} {
		inCluster(t, func(t *testing.T, w *testCluster) {
			b, up := w.downBackend()
			names := w.startRanked("standup", 5, b.url)
			for i := range 3 {
				w.nodes[names[0]].event(event("standup", fmt.Sprint("EV_", i+1)))
			}
			time.Sleep(20 * time.Second)
			var closing sync.WaitGroup
			for _, name := range names[:4] {
				closing.Go(func() {
					n := w.nodes[name]
					if err := n.Close(); err != nil {
						t.Error(err)
					}
					n.Service = nil
				})
				time.Sleep(stagger)
			}
			closing.Wait()
			for _, name := range names[:4] { // the links close after the features
				w.stop(name)
			}
			up.Store(true)
			time.Sleep(time.Minute)
			b.expect(3)
		})
	}
}
