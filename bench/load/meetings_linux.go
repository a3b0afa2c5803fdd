package load

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"runtime"
	"sync"
	"time"

	"maille/bench/load/result"
)

// Meetings is a load that grows while it runs. Each meeting has the participants of all groups of a plan. Its methods
// must be called from one goroutine.
type Meetings struct {
	// The meetings are spread over several runs, because the sender and the collector of one can use only two cores.
	runs   []*run
	count  int
	videos int // displayed by all participants together

	ctx                   context.Context // ends when the participants are to leave
	leave, stop           context.CancelFunc
	participants, workers sync.WaitGroup
}

// StartMeetings returns a load without any meeting. It ignores the plan's timing and number of rooms.
func StartMeetings(p Plan) (*Meetings, error) {
	if err := p.check(); err != nil {
		return nil, fmt.Errorf("bench: %w", err)
	}
	for i := range p.Groups {
		p.Groups[i].Rooms = MaxParticipants // so that rooms are numbered
	}
	working, stop := context.WithCancel(context.Background())
	m := &Meetings{stop: stop}
	m.ctx, m.leave = context.WithCancel(working)
	for i := range max(runtime.GOMAXPROCS(0)/2, 1) {
		r := newRun(p, true)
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
		added, err := m.runs[m.count%len(m.runs)].addMeeting(m.count)
		if err != nil {
			return fmt.Errorf("bench: %w", err)
		}
		m.videos += displayedVideos(added)
		for _, one := range added {
			if !wait(ctx, time.Until(due)) {
				return ctx.Err()
			}
			due = due.Add(interval)
			m.participants.Go(func() { one.simulate(m.ctx) })
		}
	}
	return nil
}

// addMeeting creates the participants of the meeting with the given index.
func (r *run) addMeeting(index int) ([]*participant, error) {
	r.sender.mu.Lock()
	defer r.sender.mu.Unlock()
	first, talks := len(r.participants), make(map[string]*conversation)
	for i := range r.plan.Groups {
		g := &r.plan.Groups[i]
		for n := range g.People {
			one, err := r.newParticipant(g, index*g.People+n, talks)
			if err != nil {
				return nil, err
			}
			r.participants = append(r.participants, one)
		}
	}
	return r.participants[first:], nil
}

// displayedVideos returns how many videos the participants of a meeting display in total. It does not depend on what the
// server announces, so that a track that is never offered counts as missing.
func displayedVideos(meeting []*participant) (n int) {
	for _, viewer := range meeting {
		plan := &viewer.run.plan
		if plan.Steady && len(viewer.sources) > 0 {
			continue
		}
		var all []remoteVideo
		for _, other := range meeting {
			for _, s := range other.sources {
				if other != viewer && s.isVideo() {
					all = append(all, remoteVideo{sid: other.identity + s.kind.String(), muted: s.muted.Load()})
				}
			}
		}
		for _, size := range tileSizes(plan.Layout, 0, all, "") {
			if size != (tile{}) {
				n++
			}
		}
	}
	return n
}

// Measure returns what the participants receive during the next d. Join times, join errors and disconnections count
// from the last call of Grow.
func (m *Meetings) Measure(ctx context.Context, d time.Duration) (*result.Window, error) {
	start := time.Now()
	for _, r := range m.runs {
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
	w := &result.Window{Videos: m.videos}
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
	r.mu.Unlock()
	part.People.Planned, part.People.Joined = len(r.participants), last.People
	r.collector.finish(&part, r.plan.Regions, now)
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
