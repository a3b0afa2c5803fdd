package load

import (
	"context"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"runtime"
	"sync"
	"time"

	"maille/bench/load/result"
	"maille/bench/load/script"
)

// Meetings is a load that grows while it runs. Each meeting has the participants of all groups of a plan. Its methods
// must be called from one goroutine.
type Meetings struct {
	// The meetings are spread over several runs, because the sender and the collector of one can use only two cores.
	runs  []*run
	count int

	ctx                   context.Context // ends when the participants are to leave
	leave, stop           context.CancelFunc
	participants, workers sync.WaitGroup
}

// StartMeetings returns a load without any meeting. It ignores the plan's timing and number of rooms.
func StartMeetings(p Plan) (*Meetings, error) {
	if err := p.check(); err != nil {
		return nil, fmt.Errorf("bench: %w", err)
	}
	p.Independent = true
	for i := range p.Groups {
		p.Groups[i].Rooms = MaxParticipants // so that rooms are numbered
	}
	working, stop := context.WithCancel(context.Background())
	m := &Meetings{stop: stop}
	m.ctx, m.leave = context.WithCancel(working)
	for i := range max(runtime.GOMAXPROCS(0)/2, 1) {
		r := newRun(p)
		m.runs = append(m.runs, r)
		m.workers.Go(func() { r.collector.run(working.Done()) })
		m.workers.Go(func() { r.sender.run(working, rand.New(rand.NewPCG(p.Seed, uint64(i)))) })
	}
	return m, nil
}

// Grow adds meetings until there are n. It starts one participant per interval, and does not wait for their joins to
// complete.
func (m *Meetings) Grow(ctx context.Context, n int, interval time.Duration) error {
	for _, r := range m.runs {
		r.mu.Lock()
		r.results = result.Result{}
		r.mu.Unlock()
	}
	for due := time.Now(); m.count < n; m.count++ {
		if !wait(ctx, time.Until(due)) {
			return ctx.Err()
		}
		room, err := m.runs[m.count%len(m.runs)].addMeeting(m.count, interval)
		if err != nil {
			return fmt.Errorf("bench: %w", err)
		}
		for _, one := range room.participants {
			m.participants.Go(func() { one.simulate(m.ctx) })
		}
		due = due.Add(interval * time.Duration(len(room.participants)))
		if !wait(ctx, time.Until(due.Add(-interval))) { // the last one's arrival
			return ctx.Err()
		}
	}
	return nil
}

// addMeeting starts the meeting with the given index, whose participants arrive one per interval.
func (r *run) addMeeting(index int, interval time.Duration) (*localRoom, error) {
	var seats []seat
	for _, g := range r.plan.cast() {
		for n := range g.People {
			seats = append(seats, seat{g, index*g.People + n})
		}
	}
	arrival := func(member int, _ seat) time.Duration { return time.Duration(member) * interval }
	room, err := r.populate(r.plan.newRoom(seats[0].group.roomName(index), index, seats, arrival, 0))
	if err == nil {
		r.open(room, time.Now())
	}
	return room, err
}

// measureFrom restarts the ledgers. It returns how many videos the participants should display in total.
func (h *collector) measureFrom(start time.Time, layout script.Layout) (videos int) {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, l := range h.lines {
		*l = result.Line{People: l.People}
	}
	for _, r := range h.rooms {
		at := start.Sub(r.start)
		r.ledger.Measure(at, math.MaxInt64)
		on := r.script.Videos(nil, layout, at)
		for member, p := range r.participants {
			if tiles, _ := layout.Tiles(on, member, 0); p.subscribes() {
				videos += len(tiles)
			}
		}
	}
	return videos
}

// Measure returns what the participants receive during the next d. Join times, join errors and disconnections count
// from the last call of Grow.
func (m *Meetings) Measure(ctx context.Context, d time.Duration) (*result.Window, error) {
	start, w := time.Now(), new(result.Window)
	for _, r := range m.runs {
		w.Videos += r.collector.measureFrom(start, script.Layout(r.plan.Layout))
		if _, err := r.second(start); err != nil { // removes the earlier latencies from the collector
			return nil, err
		}
		if err := r.startMeasuring(); err != nil {
			return nil, err
		}
	}
	if !wait(ctx, d) {
		return nil, ctx.Err()
	}
	for _, r := range m.runs {
		if err := r.addTo(w); err != nil {
			return nil, err
		}
	}
	w.Begun, w.Ended = start, time.Now()
	return w, nil
}

// addTo adds the measurements since startMeasuring to w.
func (r *run) addTo(w *result.Window) error {
	now := time.Now()
	last, err := r.second(now)
	if err != nil {
		return err
	}
	machine, after, _, err := r.assess()
	if err != nil {
		return err
	}
	r.mu.Lock()
	part := result.Result{People: r.results.People, Join: r.results.Join.Clone(), Paths: r.results.Paths}
	part.People.Disconnections = maps.Clone(part.People.Disconnections)
	part.People.Errors, part.People.Regions = maps.Clone(part.People.Errors), nil
	part.People.Elsewhere = maps.Clone(part.People.Elsewhere)
	r.mu.Unlock()
	part.People.Planned, part.People.Joined = len(r.participants), last.People
	r.collector.finish(&part, r.plan.Regions, now)
	r.collector.auditRosters(now)
	r.collector.closeAccounts(&part, r.plan.Regions)
	w.Merge(&part)
	w.Machines, w.Tainted = []result.Machine{machine}, machineReasons(machine) // the same for all runs
	if w.Behind == nil {
		w.Behind = r.overloadUntil(after).reasons()
	}
	r.collector.mu.Lock()
	defer r.collector.mu.Unlock()
	for layer, size := range r.plan.frameSizes() {
		frames := r.collector.totals.Frames[layer]
		w.Frames, w.Lines = w.Frames+frames, w.Lines+frames*int64(size[1])
	}
	return nil
}

// Close makes all participants leave, and waits for them.
func (m *Meetings) Close() {
	m.leave()
	m.participants.Wait()
	m.stop()
	m.workers.Wait()
	for _, r := range m.runs {
		r.collector.close()
	}
}
