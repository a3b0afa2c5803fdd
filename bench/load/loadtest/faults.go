package loadtest

import (
	"context"
	"fmt"
	"os"
	"slices"
	"sync"
	"syscall"
	"time"

	"maille/bench/load/netpath"
	"maille/bench/load/result"
	"maille/bench/load/usage"
	"maille/bench/load/wan"
)

// mark adds an event to the timeline.
func (r *run) mark(format string, args ...any) {
	m := result.Mark{At: time.Now(), Text: fmt.Sprintf(format, args...)}
	r.mu.Lock()
	r.marks = append(r.marks, m)
	r.mu.Unlock()
	r.logf("         *** %s", m.Text)
}

// injectFaults injects each fault at its scheduled offset from start.
func (r *run) injectFaults(ctx context.Context, start time.Time) {
	var wg sync.WaitGroup
	defer wg.Wait()
	r.flapping = make(map[[2]string]func())
	for _, f := range r.s.Faults {
		select {
		case <-time.After(time.Until(start.Add(f.At))):
		case <-ctx.Done():
			return
		}
		r.reportFailure(ctx, f.Action, r.inject(ctx, f.Action, &wg))
	}
}

// reportFailure records a fault that could not be injected, on the timeline and in the result.
func (r *run) reportFailure(ctx context.Context, a Action, err error) {
	if err == nil || ctx.Err() != nil {
		return
	}
	r.mark("%s failed: %v", a.Text, err)
	r.mu.Lock()
	r.notes = append(r.notes, fmt.Sprintf("%s failed: %v", a.Text, err))
	r.mu.Unlock()
}

// inject injects one fault. Slow steps continue in the background, tracked by wg, so that they do not delay the next
// fault.
func (r *run) inject(ctx context.Context, a Action, wg *sync.WaitGroup) error {
	switch a.Verb {
	case KillNode, DrainNode:
		n, err := r.mesh.choose(ctx, a.Region)
		if err != nil {
			return err
		}
		if a.Verb == KillNode {
			n.stop(syscall.SIGKILL)
			r.mark("killed node %s", n.name)
			return nil
		}
		n.stop(syscall.SIGTERM)
		r.mark("draining node %s", n.name)
		start := time.Now()
		wg.Go(func() {
			select {
			case <-n.exited:
				r.mark("node %s exited after %.1f s", n.name, time.Since(start).Seconds())
			case <-ctx.Done():
			}
		})
	case KillLeader:
		n, err := r.mesh.leader(ctx)
		if err != nil {
			return err
		}
		n.stop(syscall.SIGKILL)
		r.mark("killed the leader, %s", n.name)
	case AddNode:
		region := a.Region
		if region == "" {
			region = r.s.Regions[0].Name
		}
		n, err := r.mesh.add(region)
		if err != nil {
			return err
		}
		r.mark("adding node %s", n.name)
		start := time.Now()
		wg.Go(func() {
			err := r.mesh.await(ctx, "the new node to become ready", func() bool { return n.ready(ctx) })
			if r.reportFailure(ctx, a, err); err == nil {
				r.mark("node %s is ready after %.1f s", n.name, time.Since(start).Seconds())
			}
		})
	case StartNode, RestartNode, UpgradeNode, DowngradeNode, FreezeNode:
		return r.restart(ctx, a, wg)
	case StarveNode:
		return r.starve(ctx, a, wg)
	case OpenRoom:
		return r.openRoom(ctx, a, wg)
	case DamageDisk, FillDisk, FreeDisk:
		return r.injectDiskFault(ctx, a)
	case PauseDisk:
		r.disks[a.Region].pause(diskPause)
		r.mark("%s", a.Text)
	case CloseMedia, OpenMedia:
		return r.setMediaPorts(a)
	default:
		if err := r.changePath(ctx, a, a.From, a.To, wg); err != nil {
			return err
		}
		if !a.OneWay {
			if err := r.changePath(ctx, a, a.To, a.From, wg); err != nil {
				return err
			}
		}
		r.mark("%s", a.Text)
	}
	return nil
}

func (r *run) changePath(ctx context.Context, a Action, from, to string, wg *sync.WaitGroup) error {
	if stop := r.flapping[[2]string{from, to}]; stop != nil && slices.Contains([]Verb{Cut, Flap, Heal}, a.Verb) {
		stop()
	}
	switch a.Verb {
	case Flap:
		r.flap(ctx, from, to, wg)
		return nil
	case Cut:
		return r.net.Cut(from, to, true)
	case Block:
		return r.net.Block(from, to, a.Filter)
	case Heal:
		profile, err := wan.ProfileNamed(r.s.WAN)
		if err != nil {
			return err
		}
		names := r.net.Names()
		original := profile.Path(slices.Index(names, from), slices.Index(names, to))
		if err := r.net.Change(from, to, func(p *netpath.Path) { *p = original }); err != nil {
			return err
		}
		return r.net.Cut(from, to, false)
	}
	return r.net.Change(from, to, func(p *netpath.Path) {
		switch a.Verb {
		case Loss:
			p.Loss = a.Loss
		case Delay:
			p.Delay = a.Delay
		case Reorder:
			p.Reorder, p.ReorderDelay = 0, a.Delay
			if a.Delay > 0 {
				p.Reorder = .5
			}
		case MTU:
			p.MTU = a.MTU
		case Rate:
			p.Rate, p.Queue = a.Rate, 0
		}
	})
}

// sampleInterval is how often the nodes' metrics are scraped. The last reading of a killed node can be this old.
const sampleInterval = 2 * time.Second

// sample scrapes the metrics of all nodes until end. Usage before start is not counted.
func (m *mesh) sample(ctx context.Context, start, end time.Time) {
	var last time.Time
	due := time.Now()
	for {
		now, used := time.Now(), time.Duration(0)
		next := now.Add(sampleInterval)
		for _, t := range []time.Time{start, end} { // also sample at exactly these times
			if now.Before(t) && next.After(t) {
				next = t
			}
		}
		if now.After(end.Add(time.Second)) {
			return
		}
		for _, n := range m.all() {
			r, err := scrape(ctx, n.http, n.admin)
			if err != nil {
				continue // the node is starting or has exited
			}
			n.mu.Lock()
			used += r.cpu - n.after.cpu
			if n.after = r; !due.After(start) { // compare the scheduled time, because the actual time is always slightly later
				n.before = r
			}
			n.mu.Unlock()
		}
		m.mu.Lock()
		if !last.IsZero() {
			m.cores = used.Seconds() / now.Sub(last).Seconds()
		}
		if own, err := usage.Process(os.Getpid()); err == nil {
			if m.ownAfter = own; !due.After(start) {
				m.ownBefore = own
			}
		}
		m.mu.Unlock()
		last, due = now, next
		select {
		case <-time.After(time.Until(next)):
		case <-ctx.Done():
			return
		}
	}
}
