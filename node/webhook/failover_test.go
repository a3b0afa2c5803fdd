package webhook

import (
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"time"
)

// The surviving node whose name sorts first delivers the failed node's pending events.
func TestAnotherNodeTakesOver(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		var up atomic.Bool
		b := w.backend("meet", func(string, string) int {
			if up.Load() {
				return http.StatusOK
			}
			return http.StatusBadGateway
		})
		for _, name := range []string{"paris", "rennes", "lyon"} {
			w.start(name, b.url)
		}
		w.nodes["paris"].Event(event("standup", "EV_1"))
		w.nodes["paris"].Event(event("standup", "EV_2"))
		time.Sleep(time.Second)
		w.stop("paris")
		up.Store(true)
		time.Sleep(takeoverDelay - time.Second)
		if got := b.events(); len(got) > 0 {
			t.Errorf("%q before it was certain that paris is gone", got)
		}
		time.Sleep(3 * time.Second)
		lyon := w.nodes["lyon"].host.IP().String()
		if got := b.events(); !slices.Equal(got, []string{"standup EV_1", "standup EV_2"}) || !slices.Equal(b.senders(), []string{lyon, lyon}) {
			t.Errorf("%q from %q, lyon is %s", got, b.senders(), lyon)
		}
		// paris still has these events on disk, and learns that they were delivered.
		w.start("paris", b.url)
		time.Sleep(time.Minute)
		if got := b.events(); len(got) != 2 {
			t.Errorf("%q after paris is back", got)
		}
	})
}

// A node that was partitioned does not resend events that another node delivered in the meantime, and loses no events.
func TestNodeComesBack(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		w.start("paris", "http://meet:80/hook")
		w.start("lyon", "http://meet:80/hook")
		w.nodes["paris"].Event(event("standup", "EV_1"))
		time.Sleep(time.Second)
		w.cut("paris")
		w.net.Cut("paris", "meet")
		w.nodes["paris"].Event(event("standup", "EV_2"))
		b := w.backend("meet", nil)
		time.Sleep(2 * time.Minute)
		if got := b.events(); !slices.Equal(got, []string{"standup EV_1"}) {
			t.Errorf("%q while paris is away", got)
		}
		w.connect("paris")
		w.net.Heal("paris", "meet")
		time.Sleep(2 * time.Minute)
		if got := b.events(); !slices.Equal(got, []string{"standup EV_1", "standup EV_2"}) {
			t.Errorf("%q after paris is back", got)
		}
		if s := w.nodes["paris"].Stats(); s.Waiting != 0 {
			t.Errorf("%d wait", s.Waiting)
		}
	})
}

// A partitioned node delivers an event and reuses its key for the next one. Another node, which has seen only the first
// event, delivers it too. That must not mark the second event as delivered.
func TestKeyReuse(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		var up atomic.Bool
		b := w.backend("meet", func(string, string) int {
			if up.Load() {
				return http.StatusOK
			}
			return http.StatusBadGateway
		})
		paris, lyon := w.start("paris", b.url), w.start("lyon", b.url)
		paris.Event(event("standup", "EV_1"))
		time.Sleep(time.Second / 4)
		w.cut("paris")
		up.Store(true)
		time.Sleep(2 * time.Second)
		w.net.Cut("paris", "meet")
		paris.Event(event("standup", "EV_2"))
		time.Sleep(time.Minute)
		w.connect("paris")
		if left := lyon.store.List(prefix); len(left) != 1 {
			t.Errorf("%d records, want that of EV_1", len(left))
		}
		w.net.Heal("paris", "meet")
		time.Sleep(2 * time.Minute)
		if got := b.events(); !slices.Equal(got, []string{"standup EV_1", "standup EV_1", "standup EV_2"}) {
			t.Errorf("%q", got)
		}
	})
}

func TestRestartedNodeResumes(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		n := w.start("paris", "http://meet:80/hook", "http://removed:80")
		n.Event(event("standup", "EV_1"))
		time.Sleep(time.Second)
		w.stop("paris")
		b := w.backend("meet", nil)
		n = w.start("paris", b.url)
		n.Event(event("standup", "EV_2"))
		time.Sleep(takeoverDelay + 2*time.Second)
		if got := b.events(); !slices.Equal(got, []string{"standup EV_1", "standup EV_2"}) {
			t.Errorf("%q", got)
		}
		if s := n.Stats(); s.Waiting != 0 {
			t.Errorf("%d wait", s.Waiting)
		}
	})
}
