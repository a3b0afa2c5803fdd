package webhook

import (
	"slices"
	"testing"
	"time"

	"maille/node/config"
)

// While the nodes are reloaded one by one, an unchanged target gets every event once and in order, and a removed one is
// served by the nodes that still have it.
func TestReloadChangesTargets(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		kept, added := w.backend("old", nil), w.backend("added", nil)
		removed, up := w.downBackend()
		names := w.startRanked("standup", 3, kept.url, removed.url)
		step := func(reloaded, producer int, id string) {
			w.nodes[names[reloaded]].reload(config.Config{Keys: keys, Webhook: config.Webhook{URLs: []string{kept.url, added.url}}})
			w.nodes[names[producer]].event(event("standup", id))
			time.Sleep(time.Minute)
		}
		w.nodes[names[2]].event(event("standup", "1"))
		time.Sleep(5 * time.Second)
		up.Store(true)
		step(0, 2, "2")
		up.Store(false)
		step(1, 2, "3")
		step(2, 2, "4")
		up.Store(true)
		step(2, 0, "5")
		for b, want := range map[*backend][]string{
			kept:    {"standup 1", "standup 2", "standup 3", "standup 4", "standup 5"},
			removed: {"standup 1", "standup 2"},
			added:   {"standup 4", "standup 5"},
		} {
			if got := b.events(); !slices.Equal(got, want) {
				t.Errorf("%s received %q, want %q", b.url, got, want)
			}
		}
		w.expectEmpty()
	})
}
