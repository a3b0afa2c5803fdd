package rtc

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

// Clients that never connect delay a new client briefly, and a resumed one not at all.
func TestHandshakesAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestEnv(t)
		defer w.close()
		wait := func(o Options) time.Duration {
			start := time.Now()
			_, err := w.engine.NewPeer(new(recordingHandler), o)
			w.check(err)
			return time.Since(start)
		}
		connected := w.downlink()
		defer connected.pc.GracefulClose()
		w.check(connected.peer.Negotiate())
		w.wait("connected", func() bool { return connected.last() == Connected })
		closed, err := w.engine.NewPeer(new(recordingHandler), Options{Role: Duplex})
		w.check(err)
		w.check(closed.Close())

		for i := range handshakeLimit {
			if d := wait(Options{Role: Duplex}); d != 0 {
				t.Fatalf("client %d waited %v", i, d)
			}
		}
		if d := wait(Options{Role: Duplex, Resumed: true}); d != 0 {
			t.Errorf("a resumed client waited %v", d)
		}
		if d := wait(Options{Role: Duplex}); d != handshakeHoldTimeout {
			t.Errorf("a client beyond the limit waited %v", d)
		}
	})
}

func TestJoinStormIsAdmittedInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var a admission
		start := time.Now()
		waited, errs := make([]time.Duration, 4*handshakeLimit), make([]error, 4*handshakeLimit)
		for i := range waited {
			go func() {
				_, errs[i] = a.enter(nil, false)
				waited[i] = time.Since(start)
			}()
			synctest.Wait()
		}
		synctest.Sleep(time.Minute)
		for i := range waited {
			want, wantErr := time.Duration(i/handshakeLimit)*handshakeHoldTimeout, error(nil)
			if want > handshakeWaitTimeout {
				want, wantErr = handshakeWaitTimeout, ErrBusy
			}
			if waited[i] != want || !errors.Is(errs[i], wantErr) {
				t.Fatalf("client %d: %v after %v, want %v after %v", i, errs[i], waited[i], wantErr, want)
			}
		}
		if a.active != 0 || len(a.waiting) != 0 {
			t.Errorf("%d slots and %d waiting clients are left", a.active, len(a.waiting))
		}
	})
}

func TestResumedClientsGoFirst(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var a admission
		var leave []func()
		for range handshakeLimit + 1 {
			f, _ := a.enter(nil, true)
			leave = append(leave, f)
		}
		a.enqueue(false)
		for i, want := range []int{1, 0} {
			if leave[i](); len(a.waiting) != want {
				t.Errorf("%d new clients wait after %d resumed clients connected", len(a.waiting), i+1)
			}
		}
	})
}
