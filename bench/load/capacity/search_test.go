package capacity

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"maille/bench/load/result"
)

// model is a server with meetings of four, which receive 360p at 30 fps. Above its capacity, spoil changes that.
type model struct {
	capacity int
	spoil    func(*result.Window)
	sizes    []int
}

func (m *model) Resize(ctx context.Context, meetings int) error {
	m.sizes = append(m.sizes, meetings)
	return ctx.Err()
}

func (m *model) Measure(context.Context) (*result.Window, error) {
	n := m.sizes[len(m.sizes)-1]
	w := &result.Window{Videos: 12 * n, Frames: int64(12 * n * 300), Lines: int64(12 * n * 300 * 360)}
	w.Ended, w.People, w.Video.Received = w.Begun.Add(10*time.Second), result.People{Planned: 4 * n, Joined: 4 * n}, 9900
	w.Paths = make([]result.Path, 1)
	w.Paths[0].Delay.Add(5 * time.Millisecond)
	if n > m.capacity {
		m.spoil(w)
	}
	return w, nil
}

func losePackets(w *result.Window) { w.Video.Lost = 100 }

func search(t *testing.T, s Search, m *model) (r *Report) {
	t.Helper()
	var err error
	if s.Goals, err = result.ParseSLO("loss<0.1%,e2e.p99<50ms"); err == nil {
		r, err = s.Run(t.Context(), m, func(Step) {})
	}
	if err != nil {
		t.Fatal(err)
	}
	return r
}

func TestVerdicts(t *testing.T) {
	for _, tt := range []struct {
		limit Limit
		cause string
		spoil func(*result.Window)
	}{
		{Goal, "at 24 participants, a goal was missed (loss<0.1%: 1.00%)", losePackets},
		{Goal, "e2e.p99<50ms", func(w *result.Window) { w.Paths[0].Delay.Add(time.Second) }},
		{Shed, "(the mean frame rate fell from 30.0 to 15.0 fps)", func(w *result.Window) { w.Frames, w.Lines = w.Frames/2, w.Lines/2 }},
		{Shed, "(the mean resolution fell from 360p to 342p)", func(w *result.Window) { w.Lines -= w.Lines / 20 }},
		{Shed, "no video", func(w *result.Window) { w.Frames, w.Lines = 0, 0 }},
		{Connections, "21 of 24 participants were not connected; HTTP 503", func(w *result.Window) {
			w.People.Joined, w.People.Errors, w.Frames = 3, map[string]int{"HTTP 503": 21}, 0
		}},
		{Goal, "(audio.subscriber>=95%: 0.00%;", func(w *result.Window) {
			silent := result.Tally{Audio: result.Amount{Expected: 5000}}
			w.Delivery = &result.Delivery{Routes: []result.Route{{Tally: silent}}}
		}},
		{Connections, "2 connections were dropped", func(w *result.Window) { w.People.Dropped = 2 }},
		{Generator, "the load generator was the limit (late)", func(w *result.Window) { w.Behind = []string{"late"} }},
		{Generator, "(late; loss", func(w *result.Window) { w.Behind, w.Video.Lost = []string{"late"}, 100 }},
	} {
		r := search(t, Search{Max: 100}, &model{capacity: 5, spoil: tt.spoil})
		want := "20 participants in meetings of 4"
		if tt.limit == Generator {
			want = "at least " + want
		}
		if r.Limit != tt.limit || r.Capacity() != want || !strings.Contains(r.Cause(), tt.cause) {
			t.Errorf("%s, %s, %s; want %s, %s, %s", r.Limit, r.Capacity(), r.Cause(), tt.limit, want, tt.cause)
		}
	}
}

func TestSizes(t *testing.T) {
	for _, tt := range []struct {
		search          Search
		capacity, found int
		limit           Limit
		sizes           []int
	}{
		{Search{Max: 100}, 0, 0, Goal, []int{1}},
		{Search{Max: 100}, 45, 44, Goal, []int{1, 2, 4, 8, 16, 32, 64, 48, 40, 44}},
		{Search{Max: 6}, 45, 6, Maximum, []int{1, 2, 4, 6}},
		{Search{Max: 100, Start: 30, Step: 10}, 45, 40, Goal, []int{1, 30, 40, 50}},
		{Search{Max: 100, Start: 30, Step: 5}, 12, 11, Goal, []int{1, 30, 15, 8, 11}},
	} {
		m := &model{capacity: tt.capacity, spoil: losePackets}
		r := search(t, tt.search, m)
		if r.Meetings != tt.found || r.Limit != tt.limit || !slices.Equal(m.sizes, tt.sizes) {
			t.Errorf("found %d (%s) with %v, want %+v", r.Meetings, r.Limit, m.sizes, tt)
		}
		if !slices.EqualFunc(r.Steps, slices.Sorted(slices.Values(tt.sizes)), func(s Step, n int) bool { return s.Meetings == n }) {
			t.Errorf("the steps are not in the order of their sizes: %+v", r.Steps)
		}
	}
}

func TestOneBadMeasurementIsRepeated(t *testing.T) {
	bad := false
	r := search(t, Search{Max: 8}, &model{spoil: func(w *result.Window) {
		if bad = !bad; bad {
			losePackets(w)
		}
	}})
	if r.Meetings != 8 {
		t.Error(r.Cause())
	}
}

// Each size is compared with the single meeting, not with the size before it.
func TestGradualShedding(t *testing.T) {
	r := search(t, Search{Max: 20, Step: 1}, &model{capacity: 1, spoil: func(w *result.Window) {
		w.Lines -= w.Frames * int64(w.People.Planned)
	}})
	if r.Meetings != 2 || r.Limit != Shed {
		t.Error(r.Capacity(), r.Cause())
	}
}

func TestInitialLayerIsNotTheReference(t *testing.T) {
	first := true
	r := search(t, Search{Max: 4}, &model{spoil: func(w *result.Window) {
		if first {
			w.Lines, first = 540*w.Frames, false
		}
	}})
	if r.Limit != Maximum {
		t.Error(r.Cause())
	}
}

func TestBusyMachineOnlyWarns(t *testing.T) {
	r := search(t, Search{Max: 20}, &model{spoil: func(w *result.Window) {
		if w.Tainted = []string{"busy"}; w.People.Planned > 12 {
			losePackets(w)
		}
	}})
	if r.Meetings != 3 || r.Limit != Goal || len(r.Warnings()) != 1 {
		t.Error(r.Capacity(), r.Cause(), r.Warnings())
	}
}

func TestInterruptedSearchKeepsItsSteps(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	r, err := Search{Max: 8}.Run(ctx, &model{capacity: 8}, func(Step) { cancel() })
	if !errors.Is(err, context.Canceled) || r.Limit != Interrupted || r.Capacity() != "at least 4 participants in meetings of 4" {
		t.Error(err, r)
	}
}
