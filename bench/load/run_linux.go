package load

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/url"
	"runtime"
	"strings"
	"sync"
	"time"

	"maille/bench/load/client"
	"maille/bench/load/result"
	"maille/proto/livekit"
)

// run is the state of a running plan.
type run struct {
	plan         Plan
	participants []*participant
	collector    *collector
	sender       *sender
	roster       client.Roster
	// unbatched turns off the batching that saves CPU time here, but also on the servers; see Plan.Steady.
	unbatched bool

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

// Run executes the plan and returns the measurements. It calls progress once a second. If ctx is cancelled, it returns
// the measurements taken so far.
func Run(ctx context.Context, p Plan, progress func(result.Snapshot)) (*result.Result, error) {
	if err := p.check(); err != nil {
		return nil, fmt.Errorf("bench: %w", err)
	}
	r := newRun(p, p.Steady)
	if err := r.createParticipants(); err != nil {
		return nil, fmt.Errorf("bench: %w", err)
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

	out := &r.results
	out.Seed, out.Begun, out.Ramp, out.People.Planned = p.Seed, time.Now(), p.Ramp, len(r.participants)
	for i, one := range r.participants {
		participants.Go(func() {
			if wait(meeting, (p.Ramp-p.Settle)*time.Duration(i)/time.Duration(len(r.participants))) {
				one.simulate(meeting)
			}
		})
	}
	others.Go(func() {
		// Collecting the garbage of many joins delays the sender for up to a second. Halfway through the settling time,
		// it disturbs neither the last joins nor the measurement.
		if p.Settle > 0 && wait(meeting, p.Ramp-p.Settle/2) {
			runtime.GC()
		}
	})
	err := r.measure(meeting, progress)
	if err == nil {
		err = r.finish()
	}
	end()
	participants.Wait()
	stop()
	close(done)
	others.Wait()
	r.collector.close()
	return out, err
}

func newRun(p Plan, unbatched bool) *run {
	start := time.Now()
	s := &sender{start: start, interval: sendInterval}
	if unbatched {
		s.interval = unbatchedSendInterval
	}
	return &run{plan: p, collector: newCollector(len(p.Regions), epoch(start)), sender: s, unbatched: unbatched}
}

// createParticipants creates the participants, interleaving the groups so that they join in round-robin order.
func (r *run) createParticipants() error {
	p := &r.plan
	talks := make(map[string]*conversation) // by room
	for n := 0; ; n++ {
		before := len(r.participants)
		for i := range p.Groups {
			g := &p.Groups[i]
			if n >= g.People*g.Rooms {
				continue
			}
			one, err := r.newParticipant(g, n, talks)
			if err != nil {
				return err
			}
			r.participants = append(r.participants, one)
		}
		if len(r.participants) == before {
			return nil
		}
	}
}

// newParticipant creates participant n of a group. Every second participant uses a single peer connection. If
// Plan.Chromium is set, they all do.
func (r *run) newParticipant(g *Group, n int, talks map[string]*conversation) (*participant, error) {
	p := &r.plan
	region := 0
	for i, name := range p.Regions {
		if name == g.Region {
			region = i
		}
	}
	one := &participant{
		run: r, group: g, room: g.Room, identity: fmt.Sprintf("%s%s-%d", p.Prefix, g.Region, n), single: p.Chromium || n%2 == 1 && !p.BuiltInPage,
		rand: rand.New(rand.NewPCG(p.Seed, uint64(region)<<32|uint64(n))), changed: make(chan struct{}, 1), resumed: make(chan struct{}, 1),
		turn: make(chan struct{}, 1),
	}
	if g.Rooms > 1 {
		one.room = fmt.Sprintf("%s-%d", g.Room, n/g.People+1)
	}
	one.receiver = r.collector.add(region, one.rand.Uint32())
	one.receiver.stats.FrameInterval = p.frameInterval()
	for _, k := range []struct {
		kind        livekit.TrackSource
		have, muted int
	}{
		{livekit.TrackSource_MICROPHONE, g.Microphones, g.MutedMicrophones},
		{livekit.TrackSource_CAMERA, g.Cameras, g.MutedCameras},
		{livekit.TrackSource_SCREEN_SHARE, g.Screens, 0},
	} {
		if n%g.People >= k.have {
			continue
		}
		var s *source
		var err error
		if k.kind == livekit.TrackSource_MICROPHONE {
			if talks[one.room] == nil {
				talks[one.room] = &conversation{rand: rand.New(rand.NewPCG(p.Seed, one.rand.Uint64())), share: p.Talk, all: p.Steady, speaker: -1}
			}
			s, err = newMicrophone(one.identity, uint8(region), talks[one.room])
		} else {
			s, err = newCamera(k.kind, one.identity, uint8(region), p)
		}
		if err != nil {
			return nil, err
		}
		if p.startsMuted(n%g.People, k.have, k.muted) {
			s.muted.Store(true)
			s.turnChanged = one.turn
		}
		r.sender.add(s, one.rand)
		one.sources = append(one.sources, s)
	}
	return one, nil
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
	}
	r.mu.Lock() // always locked before collector.mu
	defer r.mu.Unlock()
	r.collector.mu.Lock()
	s.Unix = now.Add(r.phase + time.Since(start)).Unix() // the counts include the wait for an overloaded collector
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
	// The other regions' participants leave at the planned end. If this process is late, their absence is not a freeze.
	r.collector.finish(out, r.plan.Regions, out.Begun.Add(min(out.Ended.Sub(out.Begun), r.plan.Ramp+r.plan.Duration)))
	if r.before == nil {
		out.Tainted = []string{"the run ended before all participants had joined"}
		return nil
	}
	out.GeneratorBehind = len(r.overloadUntil(after).reasons()) > 0
	out.Machines = []result.Machine{m}
	out.Sound.Sent, out.Video.Sent = after.sent[0]-r.before.sent[0], after.sent[1]-r.before.sent[1]
	out.Events.Keyframes = after.keyframes - r.before.keyframes
	return nil
}

func (r *run) joined(p *participant, dialled, now time.Time, cameras bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	out := &r.results.People
	r.results.Join.Add(now.Sub(dialled))
	if p.joined {
		out.Rejoined++
		return
	}
	p.joined = true
	out.Joined++
	if out.Regions == nil {
		out.Regions = make(map[string]int)
	}
	out.Regions[p.group.Region]++
	if cameras {
		r.collector.mu.Lock()
		p.receiver.dialledAt = dialled.UnixNano()
		r.collector.mu.Unlock()
	}
}

// failed records a failed join attempt.
func (r *run) failed(err error) {
	text := reason(err)
	r.mu.Lock()
	defer r.mu.Unlock()
	countReason(&r.results.People.Errors, text)
}

func countReason(counts *map[string]int, text string) {
	if *counts == nil {
		*counts = make(map[string]int)
	}
	if (*counts)[text] == 0 && len(*counts) >= maxReasons {
		text = "other reasons"
	}
	(*counts)[text]++
}

// reason returns the text of err without the URL, which differs between participants because it contains a token or an
// offer.
func reason(err error) string {
	if socket, ok := errors.AsType[*net.OpError](err); ok && socket.Source != nil { // so does the local port
		return socket.Err.Error()
	}
	var to *url.Error
	if errors.As(err, &to) {
		return to.Err.Error()
	}
	text, _, _ := strings.Cut(err.Error(), "\n")
	return strings.TrimPrefix(text, "client: ")
}

// maxReasons limits the number of distinct reasons in the results.
const maxReasons = 20

func (r *run) dropped(why string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.results.People.Dropped++
	countReason(&r.results.People.Disconnections, why)
}

func (r *run) resumed() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.results.People.Resumed++
}
