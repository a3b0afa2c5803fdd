package robustness

import (
	"context"
	"math/rand/v2"
	"net/netip"
	"strings"
	"sync"
	"time"

	"maille/bench/robustness/history"
	"maille/bench/robustness/schedule"
	"maille/node/admin/summary"
	adminpb "maille/proto/admin"
)

const (
	diskPause      = 7 * time.Second
	clockError     = -2 * time.Minute
	pathLoss       = .25
	flapDown       = 2 * time.Second
	flapPeriod     = 8 * time.Second
	statusInterval = 4 * time.Second
)

// degrade starts one of the faults of schedule/degraded.go, and observes the pages and the status while it lasts. It
// returns false if the step is another.
func (r *run) degrade(s schedule.Step) bool {
	promise, ok := promises[s.Op]
	if !ok {
		return false
	}
	a, b := r.resolve(s.Target), r.resolve(s.Arg)
	e := history.Event{Kind: history.Degraded, Reason: string(s.Op), Key: promise.problem}
	switch onPath := promise.problem == summary.LinkDetour; {
	case a == nil, onPath && (b == nil || a == b):
		return true
	case onPath:
		e.Node, e.Peer = min(a.Name(), b.Name()), max(a.Name(), b.Name())
	case s.Op != schedule.NoFault:
		e.Node = a.Name()
	}
	e.Until, e.Bound = r.now()+history.Time(s.For.Milliseconds()), history.Time(promise.silence.Milliseconds())
	r.record(e)
	r.sample()
	r.startDegradation(s, a, b)
	r.steps.Go(func() {
		for range s.For / sampleInterval {
			time.Sleep(sampleInterval)
			r.sample()
		}
	})
	r.steps.Go(func() {
		for random, end := r.random("status"), time.Now().Add(s.For-statusInterval); time.Now().Before(end); {
			time.Sleep(statusInterval)
			all := r.running()
			r.record(all[random.IntN(len(all))].diagnosis())
		}
	})
	return true
}

// promises holds, from docs/guarantees.md, the longest silence that each fault may cause and the kind of problem that
// the status must show.
var promises = map[schedule.Op]struct {
	silence time.Duration
	problem string
}{
	schedule.DropFlow:   {2 * time.Second, summary.LinkDetour},
	schedule.CutPath:    {2 * time.Second, summary.LinkDetour},
	schedule.CutOneWay:  {2 * time.Second, summary.LinkDetour},
	schedule.LossyPath:  {2 * time.Second, summary.LinkDetour},
	schedule.FlapPath:   {2 * time.Second, summary.LinkDetour},
	schedule.LoseUDP:    {10 * time.Second, summary.NodeCutOff},
	schedule.PauseDisk:  {time.Second, summary.DiskSlow},
	schedule.SlowClock:  {time.Second, summary.ClockOffset},
	schedule.CloseMedia: {6 * time.Second, summary.MediaUnreachable},
	schedule.NoFault:    {time.Second, ""},
}

func (r *run) startDegradation(s schedule.Step, a, b *process) {
	ip := func(p *process) netip.Addr { return netip.MustParseAddr(p.options.Config.Bind) }
	between := func(from, to netip.AddrPort) bool {
		return from.Addr() == ip(a) && to.Addr() == ip(b) || from.Addr() == ip(b) && to.Addr() == ip(a)
	}
	cutBoth := func(d time.Duration) {
		r.cut(a.Name(), b.Name(), d)
		r.cut(b.Name(), a.Name(), d)
	}
	effect := history.Harmless
	switch s.Op {
	case schedule.DropFlow:
		port := uint16(a.options.Config.Ports.Link)
		r.dropUDP(s.For, func(from, to netip.AddrPort) bool {
			return between(from, to) && from.Port() == port && to.Port() == port
		})
	case schedule.CutPath:
		cutBoth(s.For)
	case schedule.CutOneWay:
		r.cut(a.Name(), b.Name(), s.For)
	case schedule.LossyPath:
		r.dropUDP(s.For, randomly(r.random("loss"), between))
	case schedule.FlapPath:
		r.steps.Go(func() {
			for range s.For / flapPeriod {
				cutBoth(flapDown)
				time.Sleep(flapPeriod)
			}
		})
	case schedule.LoseUDP:
		effect = history.Unreachable
		r.dropUDP(s.For, func(from, to netip.AddrPort) bool {
			return nodeNetwork.Contains(from.Addr()) && nodeNetwork.Contains(to.Addr()) &&
				(from.Addr() == ip(a)) != (to.Addr() == ip(a))
		})
	case schedule.PauseDisk:
		a.diskResumes.Store(new(time.Now().Add(diskPause)))
	case schedule.SlowClock: // see newMachine
		effect = history.Skewed
	case schedule.CloseMedia:
		r.blockMedia(s, a.machine)
		return
	}
	r.recordFault(s, history.Event{Name: effect, Node: a.Name()})
}

func randomly(random *rand.Rand, matches packetFilter) packetFilter {
	var mu sync.Mutex
	return func(from, to netip.AddrPort) bool {
		mu.Lock()
		defer mu.Unlock()
		return matches(from, to) && random.Float64() < pathLoss
	}
}

// writeToDisk is the node's Options.RaftDisk.
func (m *machine) writeToDisk(string) error {
	if until := m.diskResumes.Load(); until != nil {
		time.Sleep(time.Until(*until))
	}
	return nil
}

// diagnosis returns the problems that `maille status` shows on a node.
func (p *process) diagnosis() history.Event {
	s, err := p.node.Admin().Status(context.Background(), new(adminpb.StatusRequest))
	e := history.Event{Kind: history.Diagnosed, Node: p.Name(), Error: errorText(err)}
	for _, problem := range s.GetProblems() {
		blamed := problem.Link
		if problem.Node != "" {
			blamed = []string{problem.Node}
		}
		e.Problems = append(e.Problems, history.Problem{
			Kind: problem.Kind, Blames: strings.Join(blamed, " "), Text: problem.Text + "; " + problem.Next,
		})
	}
	return e
}
