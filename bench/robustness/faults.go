package robustness

import (
	"context"
	"os"
	"slices"
	"time"

	"maille/bench/robustness/history"
	"maille/bench/robustness/schedule"
)

// stopDrainTimeout is how long a stopping node drains. It is short, so that some clients are left when it shuts down.
const stopDrainTimeout = 2 * time.Second

// inject starts a node fault. It returns false if the step is not one.
func (r *run) inject(s schedule.Step) bool {
	p := r.resolve(s.Target)
	if p == nil && s.Op != schedule.AddNode {
		return true
	}
	switch s.Op {
	case schedule.Kill, schedule.PowerOff:
		r.kill(s, p)
	case schedule.LoseQuorum:
		_, voters := r.raft()
		majority := len(voters)/2 + 1
		for _, other := range r.running() {
			if other != p && majority > 0 && slices.Contains(voters, other.Name()) {
				r.kill(s, other)
				majority--
			}
		}
	case schedule.Freeze:
		r.recordFault(s, history.Event{Name: history.Unreachable, Node: p.Name()})
		r.markUnhealthy(p, s.For)
		r.net.Freeze(p.Name(), s.For)
		r.after(s.For, func() {})
	case schedule.Partition:
		r.recordFault(s, history.Event{Name: history.Unreachable, Node: p.Name()})
		for _, m := range r.machines {
			if m != p.machine {
				r.cut(p.Name(), m.Name(), s.For)
				r.cut(m.Name(), p.Name(), s.For)
			}
		}
	case schedule.OneWay:
		if to := r.resolve(s.Arg); to != nil && to != p {
			r.recordFault(s, history.Event{Name: history.Unreachable, Node: p.Name(), Peer: to.Name()})
			r.cut(p.Name(), to.Name(), s.For)
		}
	case schedule.BucketOutage:
		r.recordFault(s, history.Event{Name: history.Harmless, Node: p.Name()})
		r.cut(p.Name(), bucketHost, s.For)
		r.cut(bucketHost, p.Name(), s.For)
	case schedule.Overload:
		r.overload(s, p.machine)
	case schedule.BlockMedia:
		r.blockMedia(s, p.machine)
	case schedule.Drain:
		r.recordFault(s, history.Event{Name: history.Harmless, Node: p.Name()})
		r.steps.Go(func() { r.drain(p, s.For) })
	case schedule.Stop:
		r.stop(s, p)
	case schedule.RemoveNode:
		if len(r.running()) > 3 {
			r.stop(s, p)
		}
	case schedule.AddNode:
		m := r.addMachine()
		r.recordFault(s, history.Event{Name: history.Harmless, Node: m.Name()})
		if s.Arg == "unchecked" { // as with round-robin DNS, clients arrive before the node is ready
			r.locked(func() { m.unhealthyUntil = time.Time{} })
		}
		r.steps.Go(func() { r.boot(m) })
	case schedule.Skew: // see newMachine
		r.record(history.Event{Kind: history.Fault, Name: history.Skewed, Reason: string(s.Op), Node: p.Name(), Until: history.Forever})
	default:
		return false
	}
	return true
}

// resolve returns the running node that a step's target stands for, or nil.
func (r *run) resolve(target string) *process {
	if target == schedule.Leader {
		target, _ = r.raft()
	} else if v, ok := r.view(target); ok {
		target = v.Node
	}
	for _, p := range r.running() {
		if p.Name() == target {
			return p
		}
	}
	return nil
}

func (r *run) recordFault(s schedule.Step, e history.Event) {
	e.Kind, e.Reason, e.Until = history.Fault, string(s.Op), r.now()+history.Time(s.For.Milliseconds())
	r.record(e)
}

func (r *run) markUnhealthy(p *process, d time.Duration) {
	r.locked(func() { p.unhealthyFrom, p.unhealthyUntil = time.Now().Add(healthCheckDelay), time.Now().Add(d) })
}

// takeDown removes a process from those that are running.
func (r *run) takeDown(p *process) {
	r.markUnhealthy(p, time.Hour)
	r.locked(func() { p.process = nil })
}

// kill ends a process. Its successor gets a copy of the data directory, because closing the node still writes to it.
func (r *run) kill(s schedule.Step, p *process) {
	r.recordFault(s, history.Event{Name: history.Down, Node: p.Name()})
	r.takeDown(p)
	disk := r.newDir()
	if s.Arg != schedule.Wiped {
		check(os.CopyFS(disk, os.DirFS(p.options.Config.DataDir)))
	}
	p.options.Config.DataDir = disk
	p.dead.Store(true)
	if r.OpensFiles() {
		r.files.disks.unmount(p)
	}
	if s.Arg == schedule.Wiped {
		r.files.disks.wipe(p.Name())
	}
	if s.Op == schedule.PowerOff {
		r.net.Kill(p.Name())
	} else {
		r.net.Crash(p.Name())
	}
	r.cleanups.Go(p.close)
	r.after(s.For, func() {
		r.net.Revive(p.Name())
		r.boot(p.machine)
	})
}

func (r *run) stop(s schedule.Step, p *process) {
	r.takeDown(p)
	r.steps.Go(func() {
		ctx, cancel := context.WithTimeout(context.Background(), stopDrainTimeout)
		defer cancel()
		p.node.Drain(ctx)
		fault := history.Event{Kind: history.Fault, Name: history.Stopping, Reason: string(s.Op), Node: p.Name(), At: r.now()}
		p.close()
		r.net.Crash(p.Name()) // the process exits
		fault.Until = r.now() + history.Time(s.For.Milliseconds())
		r.locked(func() { r.events = append(r.events, fault) })
		r.logf("%v", fault)
		if leader, voters := r.raft(); leader != "" {
			r.record(history.Event{Kind: history.Stopped, Node: p.Name(), Voters: len(voters)})
		}
		if s.Op == schedule.Stop {
			time.Sleep(s.For)
			r.boot(p.machine)
		}
	})
}

func (r *run) drain(p *process, d time.Duration) {
	ctx, cancel := context.WithTimeout(context.Background(), d)
	defer cancel()
	p.node.Drain(ctx)
	<-ctx.Done()
	retries, stop := context.WithTimeout(context.Background(), settleTimeout)
	defer stop()
	for slices.Contains(r.running(), p) && p.node.Undrain(retries) != nil && retries.Err() == nil {
		time.Sleep(time.Second) // it needs a quorum
	}
}

// cut drops the packets from one host or region to another for d. Cuts may overlap.
func (r *run) cut(from, to string, d time.Duration) {
	change := func(by int) {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.cuts[[2]string{from, to}] += by
		r.net.Heal(from, to)
		for _, ends := range [][2]string{{from, to}, {to, from}} {
			if r.cuts[ends] > 0 {
				r.net.CutOneWay(ends[0], ends[1])
			}
		}
	}
	change(1)
	r.after(d, func() { change(-1) })
}
