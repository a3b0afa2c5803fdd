package load

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/url"
	"strings"
	"sync"
	"time"

	"maille/bench/load/result"
	"maille/proto/livekit"
)

// run is a plan that is played.
type run struct {
	plan   Plan
	people []*person
	hall   *hall
	studio *studio

	mu      sync.Mutex // guards results
	results result.Result
	last    counts // at the last second
	// phase moves the ends of seconds to the middle of those of the clock, so that none falls into the same one as
	// the next.
	phase time.Duration
	// before is what was used when the ramp ended. Until then, the run judges nothing.
	before *baseline
}

// counts are sums at a time.
type counts struct {
	received, lost, bytes int64
	generator             time.Duration
}

// Run plays the plan and returns what was measured. It calls progress each second. When ctx ends early, it
// returns what was measured until then.
func Run(ctx context.Context, p Plan, progress func(result.Snapshot)) (*result.Result, error) {
	if err := p.check(); err != nil {
		return nil, fmt.Errorf("bench: %w", err)
	}
	began := time.Now()
	r := &run{plan: p, hall: newHall(len(p.Regions), beat(began)), studio: &studio{began: began, interval: studioInterval}}
	if p.Steady {
		r.studio.interval = promptInterval
	}
	if err := r.cast(); err != nil {
		return nil, fmt.Errorf("bench: %w", err)
	}
	// People leave before the sockets and cameras stop.
	done := make(chan struct{})
	meeting, end := context.WithCancel(ctx)
	defer end()
	var people, others sync.WaitGroup
	others.Go(func() { r.hall.run(done) })
	studio, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	others.Go(func() { r.studio.run(studio, rand.New(rand.NewPCG(p.Seed, 1))) })

	out := &r.results
	out.Seed, out.Begun, out.Ramp, out.People.Planned = p.Seed, time.Now(), p.Ramp, len(r.people)
	for i, one := range r.people {
		people.Go(func() {
			if wait(meeting, (p.Ramp-p.Settle)*time.Duration(i)/time.Duration(len(r.people))) {
				one.play(meeting)
			}
		})
	}
	err := r.measure(meeting, progress)
	if err == nil {
		err = r.finish()
	}
	end()
	people.Wait()
	stop()
	close(done)
	others.Wait()
	r.hall.close()
	return out, err
}

// cast makes the participants. Those of all groups join in turn.
func (r *run) cast() error {
	p := &r.plan
	talks := make(map[string]*conversation) // by room
	for n := 0; ; n++ {
		before := len(r.people)
		for i := range p.Groups {
			g := &p.Groups[i]
			if n >= g.People*g.Rooms {
				continue
			}
			one, err := r.person(g, n, talks)
			if err != nil {
				return err
			}
			r.people = append(r.people, one)
		}
		if len(r.people) == before {
			return nil
		}
	}
}

// person makes participant n of a group. Every other one joins with a single peer connection, or all with Plan.Chromium.
func (r *run) person(g *Group, n int, talks map[string]*conversation) (*person, error) {
	p := &r.plan
	region := 0
	for i, name := range p.Regions {
		if name == g.Region {
			region = i
		}
	}
	one := &person{
		run: r, group: g, room: g.Room, identity: fmt.Sprintf("%s%s-%d", p.Prefix, g.Region, n), single: p.Chromium || n%2 == 1,
		rand: rand.New(rand.NewPCG(p.Seed, uint64(region)<<32|uint64(n))), changed: make(chan struct{}, 1), resumed: make(chan struct{}, 1),
		turn: make(chan struct{}, 1),
	}
	if g.Rooms > 1 {
		one.room = fmt.Sprintf("%s-%d", g.Room, n/g.People+1)
	}
	one.ear = r.hall.add(region, one.rand.Uint32())
	one.ear.account.FrameInterval = p.frameInterval()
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
		if n%g.People < k.muted {
			s.muted.Store(true)
			s.turnChanged = one.turn
		}
		r.studio.add(s, one.rand)
		one.sources = append(one.sources, s)
	}
	return one, nil
}

// measure waits for the end of the plan and reports each second.
func (r *run) measure(ctx context.Context, progress func(result.Snapshot)) error {
	r.phase = time.Second/2 - time.Duration(time.Now().Nanosecond())
	second := time.NewTicker(time.Second)
	defer second.Stop()
	ramp := r.plan.Ramp
	ramped, end := time.After(ramp), time.After(ramp+r.plan.Duration)
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-end:
			return nil
		case <-ramped:
			if err := r.begin(); err != nil {
				return err
			}
		case now := <-second.C:
			s, err := r.second(now)
			if err != nil {
				return err
			}
			if progress != nil {
				progress(s)
			}
		}
	}
}

// begin forgets what was measured during the ramp, except for the joins and the timeline.
func (r *run) begin() error {
	before, err := r.baseline()
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.before, r.results.Paths = &before, nil
	// The second that has begun counts as a whole on the timeline.
	sum := r.hall.begin(time.Now())
	r.last.received, r.last.lost, r.last.bytes = r.last.received-sum.received, r.last.lost-sum.lost, r.last.bytes-sum.bytes
	return nil
}

// maxMissed bounds the seconds that are filled in after a machine slept.
const maxMissed = 60

// second adds the last second to the results.
func (r *run) second(now time.Time) (s result.Snapshot, err error) {
	_, used, tainted, err := r.judge()
	if err != nil {
		return s, err
	}
	generator := used.generator
	s.Tainted = tainted
	s.Unix = now.Add(r.phase).Unix()
	for _, p := range r.people {
		if p.connected.Load() {
			s.People++
		}
	}
	r.mu.Lock() // always before that of the hall
	defer r.mu.Unlock()
	r.hall.mu.Lock()
	t := r.hall.totals
	sum := r.hall.sum()
	sum.generator = generator
	for _, l := range r.hall.listeners {
		still, watched := l.account.Still(now.UnixNano())
		s.Frozen, s.Watched = s.Frozen+still, s.Watched+watched
	}
	for from := range t.Delay {
		for to := range t.Delay[from] {
			h := &t.Delay[from][to]
			s.Delay.Merge(h)
			r.results.AddPath(r.plan.Regions[from], r.plan.Regions[to], h)
			h.Reset()
		}
	}
	r.hall.mu.Unlock()
	s.Received, s.Lost, s.Bytes = sum.received-r.last.received, max(sum.lost-r.last.lost, 0), sum.bytes-r.last.bytes
	s.Generator = generator - r.last.generator
	r.last = sum
	if err := s.Delay.Pack(); err != nil {
		return s, err
	}
	all := &r.results.Seconds
	if n := len(*all); n > 0 { // of a busy machine: nobody left in the seconds that it missed
		for u := max((*all)[n-1].Unix+1, s.Unix-maxMissed); u < s.Unix; u++ {
			*all = append(*all, result.Second{Unix: u, People: s.People, Frozen: s.Frozen, Watched: s.Watched})
		}
	}
	*all = append(*all, s.Second)
	s.Planned = r.results.People.Planned
	for _, n := range r.results.People.Errors {
		s.Errors += n
	}
	return s, nil
}

// finish writes the sums since the ramp ended into the results.
func (r *run) finish() error {
	m, after, tainted, err := r.judge()
	if err != nil {
		return err
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	out := &r.results
	out.Ended, out.Tainted = time.Now(), tainted
	r.hall.finish(out, r.plan.Regions, out.Ended)
	if r.before == nil {
		out.Tainted = []string{"the run ended before all had joined"}
		return nil
	}
	out.Machines = []result.Machine{m}
	out.Sound.Sent, out.Video.Sent = after.sent[0]-r.before.sent[0], after.sent[1]-r.before.sent[1]
	out.Events.Keyframes = after.keyframes - r.before.keyframes
	return nil
}

func (r *run) joined(p *person, dialled, now time.Time, cameras bool) {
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
		r.hall.mu.Lock()
		p.ear.hoped = dialled.UnixNano()
		r.hall.mu.Unlock()
	}
}

// failed counts a join that failed.
func (r *run) failed(err error) {
	text := reason(err)
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.results.People.Errors == nil {
		r.results.People.Errors = make(map[string]int)
	}
	if len(r.results.People.Errors) < maxReasons {
		r.results.People.Errors[text]++
	}
}

// reason returns an error without what differs between participants: the URL, which has a token or an offer.
func reason(err error) string {
	var to *url.Error
	if errors.As(err, &to) {
		return to.Err.Error()
	}
	text, _, _ := strings.Cut(err.Error(), "\n")
	return strings.TrimPrefix(text, "client: ")
}

// maxReasons bounds the different reasons for failed joins in the results.
const maxReasons = 20

func (r *run) dropped() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.results.People.Dropped++
}

func (r *run) resumed() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.results.People.Resumed++
}
