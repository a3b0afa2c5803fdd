package link

import (
	"errors"
	"testing"
	"testing/synctest"

	linkpb "maille/proto/link"
)

func TestSessionIDCollisionIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, conditions{Delay: 20 * ms})
		defer p.stop()
		sa, _ := p.sessions(t)
		c := startNode(t, p.network, p.a.cfg.TLS.(*testIdentity).ca.issue(t, "c"), "c", "10.0.0.4")
		defer c.stop()
		id := sa.id ^ 1<<32
		g, err := p.a.dial(t.Context(), "c", "10.0.0.4:7883", linkpb.Hello_KIND_CONTROL, id)
		if err != nil {
			t.Fatal(err)
		}
		p.a.runDialed(t.Context(), "c", id, g)
		p.a.mu.Lock()
		defer p.a.mu.Unlock()
		if len(p.a.downs) != 1 || !errors.Is(p.a.downs[0], errIDInUse) {
			t.Errorf("sessions ended with %v", p.a.downs)
		}
	})
}
