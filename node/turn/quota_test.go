package turn

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/stun/v4"
	"github.com/pion/turn/v5"
)

// open returns the number of open allocations.
func (w *fixture) open() (n int) {
	synctest.Wait()
	for _, count := range w.server.Stats().Allocations {
		n += count
	}
	return n
}

// relays reports whether a datagram on the channel is answered.
func (a *rawClient) relays(channel uint16) bool {
	a.send(append(appendHeader(nil, channel, 1), '?'))
	return a.receive() != nil
}

// Each join gets a credential with another expiry. The participant's quota covers all of them, and a new one replaces the
// allocations that have been silent for longest, so that a rejoin is never locked out.
func TestQuotaSpansRejoins(t *testing.T) {
	withFixture(t, func(w *fixture) {
		allocate := func(username string) *rawClient {
			a := w.rawClient(username)
			w.t.Cleanup(func() { _ = a.conn.Close() })
			if code := a.allocate(); code != 0 {
				w.t.Fatalf("%s: error %d", username, code)
			}
			if code := a.code(stun.MethodChannelBind, number(0x4000), peerAt(mediaAddr)); code != 0 {
				w.t.Fatalf("%s: channel: error %d", username, code)
			}
			time.Sleep(time.Second)
			return a
		}
		others := []*rawClient{allocate("1000:bob:key"), allocate("1000:ann:otherkey")}
		inUse, abandoned := allocate("1000:ann:key"), allocate("1000:ann:key")
		for join := range 3 * maxPerParticipant {
			allocate(fmt.Sprint(1001+join, ":ann:key"))
			if !inUse.relays(0x4000) {
				w.t.Fatalf("rejoin %d closed an allocation that is in use", join+1)
			}
		}
		if n, want := w.open(), maxPerParticipant+len(others); n != want {
			w.t.Errorf("%d allocations, want %d", n, want)
		}
		if abandoned.relays(0x4000) {
			w.t.Error("an abandoned allocation still relays")
		}
		for _, a := range others {
			if !a.relays(0x4000) {
				w.t.Errorf("%s lost its allocation to another participant", a.username)
			}
		}
	})
}

// pion/turn keeps a reservation for 30 s for each request of an even port, even if the allocation is released.
func TestAllocationRateIsBounded(t *testing.T) {
	withFixture(t, func(w *fixture) {
		a := w.rawClient("ann")
		defer a.conn.Close()
		start, granted := time.Now(), 0
		for range 1000 {
			if a.allocate() == 0 {
				granted++
				a.code(stun.MethodRefresh, lifetime(0))
			}
		}
		if limit := allocationBurst + allocationRate*time.Since(start).Seconds(); granted < allocationBurst || float64(granted) > limit || granted == 1000 {
			w.t.Errorf("%d allocations in %v", granted, time.Since(start))
		}
	})
}

// A client can disconnect while its Allocate request is queued.
func TestAllocationDoesNotOutliveItsConnection(t *testing.T) {
	withFixture(t, func(w *fixture) {
		w.server.cfg.Password = func(username string) (string, bool) {
			time.Sleep(2 * time.Second) // longer than rawClient waits
			return w.password(username)
		}
		conn := must(w.client().DialContext(w.t.Context(), "tcp", nodeIP+":3478"))(w.t)
		a := &rawClient{t: w.t, conn: turn.NewSTUNConn(conn), username: "ann"}
		if code := a.allocate(); code != -1 {
			w.t.Fatalf("error %d, want no response yet", code)
		}
		_ = conn.Close()
		time.Sleep(5 * time.Second)
		if n := w.open(); n != 0 {
			w.t.Errorf("%d allocations", n)
		}
		for _, p := range w.server.ports {
			p.mu.RLock()
			if n := len(p.clients); n != 0 {
				w.t.Errorf("%d %s clients are remembered", n, p.name)
			}
			p.mu.RUnlock()
		}
	})
}

// A source address has one allocation, which only its own credential controls.
func TestSourceAddressCannotBeReused(t *testing.T) {
	withFixture(t, func(w *fixture) {
		ann := w.rawClient("ann")
		defer ann.conn.Close()
		if ann.allocate() != 0 || ann.code(stun.MethodChannelBind, number(0x4000), peerAt(mediaAddr)) != 0 {
			w.t.Fatal("no channel")
		}
		bob := &rawClient{t: w.t, conn: ann.conn, username: "bob"}
		for _, a := range []*rawClient{ann, bob} {
			if code := a.allocate(); code != 437 {
				w.t.Errorf("%s allocates again: error %d, want 437", a.username, code)
			}
		}
		if bob.code(stun.MethodRefresh, lifetime(0)) == 0 {
			w.t.Error("bob released ann's allocation")
		}
		if n := w.open(); n != 1 || !ann.relays(0x4000) {
			w.t.Errorf("%d allocations, want ann's to relay", n)
		}
	})
}
