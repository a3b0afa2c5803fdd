package webhook

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"maille/node/auth"
)

// changeKey changes an API key on all nodes, as a command would.
func (w *testCluster) changeKey(id string, change func(*auth.APIKey)) {
	ring := make(map[string]auth.APIKey)
	for name, k := range w.ring {
		if name == id {
			change(&k)
		}
		ring[name] = k
	}
	w.ring = ring
	w.keys.Use(&auth.Ring{API: ring})
}

func revoke(k *auth.APIKey) { k.State = auth.Closed }

// backendWithKey returns a backend that knows only the key in known, and responds to any other with rejection.
func (w *testCluster) backendWithKey(key string, rejection int) (b *backend, known *atomic.Value) {
	known = new(atomic.Value)
	known.Store(key)
	b = w.backend("meet", nil)
	b.verify = func(key string) int {
		if key != known.Load() {
			return rejection
		}
		return http.StatusOK
	}
	return b, known
}

func TestEventsWaitWhileKeyIsRevoked(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		b := w.backend("meet", nil)
		n := w.start("paris", b.url+"?token=SECRET")
		w.changeKey("APIa", revoke)
		n.event(event("standup", "EV_1"))
		n.event(event("standup", "EV_2"))
		time.Sleep(10 * time.Minute)
		if p := fmt.Sprint(n.problems()); b.requests() != 0 || !strings.Contains(p, "--replaces APIa") || strings.Contains(p, "SECRET") {
			t.Errorf("%d requests, signed with %q; problems: %s", b.requests(), b.keys, p)
		}
		w.changeKey("APIa", func(k *auth.APIKey) { k.Successor = "APIc" })
		time.Sleep(2 * maxBackoff)
		b.expect(2)
		if !slices.Equal(b.keys, []string{"APIc", "APIc"}) || len(n.problems()) != 0 {
			t.Errorf("signed with %q; problems: %v", b.keys, n.problems())
		}
	})
}

// The operator adds a key, switches the backend to it, and revokes the old key.
func TestRotationLosesNoEvent(t *testing.T) {
	for _, rejection := range []int{400, 401, 403, 500} {
		for _, named := range []bool{true, false} {
			t.Run(fmt.Sprint(rejection, " successor named: ", named), func(t *testing.T) {
				inCluster(t, func(t *testing.T, w *testCluster) {
					b, known := w.backendWithKey("APIa", rejection)
					n, sent := w.start("paris", b.url), 0
					send := func(count int) {
						for range count {
							sent++
							n.event(event("standup", fmt.Sprint("EV_", sent)))
							time.Sleep(20 * time.Second)
						}
					}
					succeed := func(k *auth.APIKey) { k.Successor = "APIc" }
					w.changeKey("APIc", func(k *auth.APIKey) { k.Added = time.Now() })
					if named {
						w.changeKey("APIa", succeed)
					}
					send(2)
					known.Store("APIc")
					send(maxGivenUp + 2)
					if named && (len(b.events()) != sent || b.requests() != sent+1) {
						t.Errorf("%d of %d events have arrived, in %d requests", len(b.events()), sent, b.requests())
					}
					w.changeKey("APIa", func(k *auth.APIKey) { revoke(k); succeed(k) })
					send(2)
					time.Sleep(2 * maxBackoff)
					b.expect(sent)
				})
			})
		}
	}
}

// During a rotation, a 400 from a backend that accepts other events is about the event, not about the key.
func TestUnsupportedEventDuringRotation(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		b := w.backend("meet", func(_, id string) int {
			if id == "EV_0" {
				return http.StatusBadRequest
			}
			return http.StatusOK
		})
		n := w.start("paris", b.url)
		w.changeKey("APIc", func(k *auth.APIKey) { k.Added = time.Now() })
		n.event(event("standup", "EV_0"))
		n.event(event("standup", "EV_1"))
		time.Sleep(time.Minute)
		if b.expect(1); n.Stats().Dropped[refusedEvent] != 1 {
			t.Errorf("%+v", n.Stats())
		}
	})
}
