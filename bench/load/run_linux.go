package load

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"sync"
	"time"

	"maille/bench/load/client"
	"maille/bench/load/result"
)

// run is the state of a running plan.
type run struct {
	plan         Plan
	participants []*participant
	collector    *collector
	sender       *sender
	roster       client.Roster

	mu      sync.Mutex // guards results
	results result.Result
	last    counts // totals at the end of the previous second
	// phase shifts each tick to the middle of a wall-clock second, so that two consecutive ticks never fall into the
	// same second.
	phase time.Duration
	// before is the resource usage at the end of the ramp. It is nil during the ramp, when overload does not yet count
	// against the results.
	before *baseline
	// duringRamp is the last snapshot before that. It stands in if this process stalls when the ramp ends.
	duringRamp *baseline
}

// counts is a snapshot of the running totals.
type counts struct {
	received, lost, bytes int64
	generator             time.Duration
}

// Run executes the plan and returns the measurements. If ctx is cancelled, it returns the measurements taken so far.
func Run(ctx context.Context, p Plan, hooks Hooks) (*result.Result, error) {
	if err := p.check(); err != nil {
		return nil, fmt.Errorf("bench: %w", err)
	}
	r := newRun(p)
	var rooms []*localRoom
	for _, room := range p.rooms() {
		local, err := r.populate(room)
		if err != nil {
			return nil, fmt.Errorf("bench: %w", err)
		}
		room.ledger.Measure(p.Ramp, p.Ramp+p.Duration)
		rooms = append(rooms, local)
	}
	browsers, err := r.startProbes(ctx)
	for _, b := range browsers {
		defer b.Close()
	}
	if err == nil {
		err = r.awaitStart(hooks, rooms)
	}
	if err != nil {
		return nil, err
	}
	out := &r.results
	out.Seed, out.Begun, out.Ramp, out.People.Planned = p.Seed, time.Now(), p.Ramp, len(r.participants)
	for _, room := range rooms {
		r.open(room, out.Begun)
	}
	// The participants must leave before the collector and the sender stop.
	done := make(chan struct{})
	meeting, end := context.WithCancel(ctx)
	defer end()
	var participants, others sync.WaitGroup
	others.Go(func() { r.collector.run(done) })
	senderCtx, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	others.Go(func() { r.sender.run(senderCtx, rand.New(rand.NewPCG(p.Seed, 1))) })

	for _, one := range r.participants {
		participants.Go(func() { one.simulate(meeting) })
	}
	others.Go(func() {
		// Collecting the garbage of many joins delays the sender for up to a second. Halfway through the settling time,
		// it disturbs neither the last joins nor the measurement.
		if p.Settle > 0 && wait(meeting, p.Ramp-p.Settle/2) {
			runtime.GC()
		}
	})
	participants.Go(func() { out.Probes = r.runProbes(meeting, browsers, rooms[0].room) })
	err = r.measure(meeting, hooks.Progress)
	if err == nil {
		err = r.finish()
	}
	if err == nil && r.before != nil {
		if meeting.Err() == nil { // otherwise the participants are already leaving
			r.collector.auditRosters(time.Now())
		}
		wait(meeting, time.Until(out.Begun.Add(p.Ramp+p.Duration+p.linger())))
		r.mu.Lock()
		r.collector.closeAccounts(out, p.Regions)
		r.mu.Unlock()
	}
	end()
	participants.Wait()
	stop()
	close(done)
	others.Wait()
	r.collector.close()
	return out, err
}

func (r *run) awaitStart(hooks Hooks, rooms []*localRoom) error {
	if hooks.Ready == nil {
		return nil
	}
	clocks, err := hooks.Ready()
	offsets := make(map[int]time.Duration)
	for i, region := range r.plan.Regions {
		offsets[i] = clocks[region]
	}
	for _, room := range rooms {
		room.ledger.SetClocks(offsets)
	}
	return err
}

func newRun(p Plan) *run {
	start := time.Now()
	s := &sender{start: start, interval: sendInterval}
	if p.Independent {
		s.interval = independentSendInterval
	}
	return &run{plan: p, collector: newCollector(len(p.Regions), epoch(start)), sender: s}
}

// populate creates the participants of a room that this process simulates.
func (r *run) populate(room *room) (*localRoom, error) {
	local := &localRoom{room: room, participants: make(map[int]*participant)}
	for member, seat := range room.seats {
		if !r.plan.simulates(seat.group) {
			continue
		}
		one, err := r.newParticipant(room, member)
		if err != nil {
			return nil, err
		}
		local.participants[member], r.participants = one, append(r.participants, one)
	}
	return local, nil
}

// open starts a room's script.
func (r *run) open(room *localRoom, start time.Time) {
	room.start = start
	for _, one := range room.participants {
		for _, s := range one.sources {
			r.sender.add(s, one.rand)
		}
	}
	r.collector.mu.Lock()
	defer r.collector.mu.Unlock()
	r.collector.rooms = append(r.collector.rooms, room)
}

// newParticipant creates a member of a room. Every second participant uses a single peer connection. If Plan.Chromium
// is set, they all do.
func (r *run) newParticipant(room *room, member int) (one *participant, err error) {
	p, m, seat := &r.plan, &room.script.Members[member], room.seats[member]
	one = &participant{
		run: r, group: seat.group, room: room, member: member, identity: m.Identity,
		single:  p.Chromium || seat.number%2 == 1 && !p.BuiltInPage,
		rand:    rand.New(rand.NewPCG(p.Seed, uint64(m.Region)<<32|uint64(seat.number))),
		changed: make(chan struct{}, 1), resumed: make(chan struct{}, 1), toggled: make(chan struct{}, 1),
		outbox: make(chan int, outboxLimit), roster: make(roster, len(room.seats)), expected: make(map[uint32]bool),
	}
	one.receiver = r.collector.add(m.Region, one.rand.Uint32())
	one.receiver.stats.FrameInterval, one.receiver.stats.OnSpeech = p.frameInterval(), one.auditSpeech
	one.line = r.collector.addToLine(room.lines[member].Name)
	one.account = room.ledger.Add(member, one, one.line, func() { notify(one.changed) })
	one.account.Impaired = room.lines[member].Impaired()
	one.sources, err = newSources(room, member, p, one.toggled)
	return one, err
}

// measure reports progress once a second until the run is over.
func (r *run) measure(ctx context.Context, progress func(result.Snapshot)) error {
	r.phase = time.Second/2 - time.Duration(time.Now().Nanosecond())
	second := time.NewTicker(time.Second)
	defer second.Stop()
	ramp := r.plan.Ramp
	ramped, deadline := time.After(ramp), time.Now().Add(ramp+r.plan.Duration)
	var end <-chan time.Time // set later, so that the two cannot swap after a stall
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-end:
			return nil
		case <-ramped:
			end = time.After(time.Until(deadline))
			if err := r.startMeasuring(); err != nil {
				return err
			}
		case <-second.C:
			if n := len(r.results.Seconds); n > 0 && r.results.Seconds[n-1].Unix == time.Now().Add(r.phase).Unix() {
				continue // the previous tick was late
			}
			s, err := r.second(time.Now()) // later than the tick, if this process has stalled
			if err != nil {
				return err
			}
			if progress != nil {
				progress(s)
			}
		}
	}
}

// startMeasuring discards the measurements taken during the ramp, except for the joins and the timeline.
func (r *run) startMeasuring() error {
	before, err := r.baseline()
	if err != nil {
		return err
	}
	if last := r.duringRamp; last != nil && time.Since(r.results.Begun) > r.plan.Ramp+time.Second {
		before.machine, before.generator, before.overload = last.machine, last.generator, last.overload
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.before, r.results.Paths = &before, nil
	// Subtract the discarded counts from r.last, so that the timeline still covers the whole of the current second.
	sum := r.collector.resetCounts(time.Now())
	r.last.received, r.last.lost, r.last.bytes = r.last.received-sum.received, r.last.lost-sum.lost, r.last.bytes-sum.bytes
	return nil
}

// second appends the past second to the timeline and returns a snapshot of it.
func (r *run) second(now time.Time) (s result.Snapshot, err error) {
	start := time.Now()
	_, used, tainted, err := r.assess()
	if err != nil {
		return s, err
	}
	generator := used.generator
	if r.before == nil && time.Since(r.results.Begun) < r.plan.Ramp {
		r.duringRamp = &used
	}
	s.Tainted = tainted
	for _, p := range r.participants {
		if p.connected.Load() {
			s.People++
		}
		if p.stage.Load() == &stageWaiting {
			s.Waiting++
		}
	}
	r.mu.Lock() // always locked before collector.mu
	defer r.mu.Unlock()
	r.collector.mu.Lock()
	s.Unix = now.Add(r.phase + time.Since(start)).Unix() // the counts include the wait for an overloaded collector
	s.Turns = r.collector.lines.Turns()
	t := r.collector.totals
	sum := r.collector.sum()
	sum.generator = generator
	for _, l := range r.collector.receivers {
		frozen, watched := l.stats.Still(now.UnixNano())
		s.Frozen, s.Watched = s.Frozen+frozen, s.Watched+watched
	}
	for from := range t.Delay {
		for to := range t.Delay[from] {
			h := &t.Delay[from][to]
			s.Delay.Merge(h)
			r.results.AddPath(r.plan.Regions[from], r.plan.Regions[to], h)
			h.Reset()
		}
	}
	r.collector.mu.Unlock()
	s.Received, s.Lost, s.Bytes = sum.received-r.last.received, max(sum.lost-r.last.lost, 0), sum.bytes-r.last.bytes
	s.Generator = generator - r.last.generator
	r.last = sum
	if err := s.Delay.Pack(); err != nil {
		return s, err
	}
	s.Second = r.results.AppendSecond(s.Second)
	s.Planned = r.results.People.Planned
	for _, n := range r.results.People.Errors {
		s.Errors += n
	}
	return s, nil
}

// finish writes the totals since the end of the ramp to the results.
func (r *run) finish() error {
	m, after, tainted, err := r.assess()
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	out := &r.results
	out.Ended, out.Tainted = time.Now(), tainted
	for _, p := range r.participants {
		if stage := p.stage.Load(); stage != nil && !p.joined {
			countReason(&out.People.Pending, *stage)
		}
	}
	// The other regions' participants leave after the planned end. If this process is late, their absence is not a
	// freeze.
	r.collector.finish(out, r.plan.Regions, out.Begun.Add(min(out.Ended.Sub(out.Begun), r.plan.Ramp+r.plan.Duration)))
	if r.before == nil {
		out.Tainted = []string{"the run ended before all participants had joined"}
		return nil
	}
	out.GeneratorBehind = len(r.overloadUntil(after).reasons()) > 0
	if r.lacksFeedback() {
		out.Tainted = append(out.Tainted, "the server cannot adapt to slow lines: it "+result.NoTransportCC)
	}
	out.Machines = []result.Machine{m}
	out.Sound.Sent, out.Video.Sent = after.sent[0]-r.before.sent[0], after.sent[1]-r.before.sent[1]
	out.Events.Keyframes = after.keyframes - r.before.keyframes
	return nil
}
