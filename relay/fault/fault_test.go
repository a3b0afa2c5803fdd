package fault

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func monitor() (*Monitor, *bytes.Buffer) {
	var out bytes.Buffer
	return NewMonitor(slog.New(slog.NewTextHandler(&out, nil))), &out
}

func explode() { panic("boom") }

func TestPanicFailsItsUnitOnce(t *testing.T) {
	m, out := monitor()
	var failures []error
	u := m.Unit(Recording, func(err error) { failures = append(failures, err) }, "egress", "EG_1")
	other := m.Unit(Recording, func(error) { t.Error("another unit failed") })
	var wg sync.WaitGroup
	u.Go(&wg, explode)
	other.Go(&wg, func() {})
	wg.Wait()
	if err := u.Do(explode); !errors.Is(err, ErrPanic) {
		t.Errorf("Do returned %v", err)
	}
	if len(failures) != 1 || !u.Failed() || other.Failed() {
		t.Errorf("failures %v, failed %v, other failed %v", failures, u.Failed(), other.Failed())
	}
	if c := m.Counts(); c["recording"] != 2 || c["room"] != 0 || m.Last().IsZero() {
		t.Errorf("counts %v, last %v", c, m.Last())
	}
	for _, want := range []string{"egress=EG_1", "unit=recording", "panic=boom", "fault.explode"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("the log lacks %q: %s", want, out)
		}
	}
}

func TestRepeatedPanicsDoNotFloodTheLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, out := monitor()
		for range 100 {
			_ = m.Unit(Session, nil).Do(explode)
		}
		_ = m.Unit(Room, nil).Do(explode)
		if lines := strings.Count(out.String(), "\n"); lines != logBurst+1 || m.Counts()["session"] != 100 {
			t.Errorf("%d lines, counts %v", lines, m.Counts())
		}
	})
}

func TestPanicInCleanupIsRecovered(t *testing.T) {
	m, _ := monitor()
	_ = m.Unit(Call, func(error) { explode() }).Do(explode)
	if n := m.Counts()["call"]; n != 2 {
		t.Errorf("counted %d panics, want 2", n)
	}
}

func TestNilMonitorRecoversNothing(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("the panic was swallowed")
		}
	}()
	var m *Monitor
	_ = m.Unit(Room, nil).Do(explode)
}

func TestLoopRestartsWithBackoff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, _ := monitor()
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		var wg sync.WaitGroup
		var at []int64
		start := time.Now()
		m.Loop(ctx, &wg, "test", func() {
			at = append(at, time.Since(start).Milliseconds())
			explode()
		})
		wg.Wait()
		if want := []int64{0, 100, 300, 700}; !slices.Equal(at, want) {
			t.Errorf("ran at %v ms, want %v", at, want)
		}
	})
}

func TestDoDoesNotAllocate(t *testing.T) {
	m, _ := monitor()
	u, n := m.Unit(Session, nil), 0
	if a := testing.AllocsPerRun(100, func() { _ = u.Do(func() { n++ }) }); a != 0 {
		t.Errorf("%v allocations per call", a)
	}
}
