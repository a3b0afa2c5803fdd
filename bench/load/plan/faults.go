package plan

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"syscall"
	"time"

	"maille/bench/load/netpath"
	"maille/bench/load/result"
	"maille/bench/load/wan"
)

// mark puts an event on the timeline.
func (r *run) mark(format string, args ...any) {
	m := result.Mark{At: time.Now(), Text: fmt.Sprintf(format, args...)}
	r.mu.Lock()
	r.marks = append(r.marks, m)
	r.mu.Unlock()
	r.say("         *** %s", m.Text)
}

// causeFaults does each fault at its time after begun.
func (r *run) causeFaults(ctx context.Context, begun time.Time) {
	var wg sync.WaitGroup
	defer wg.Wait()
	for _, f := range r.s.Faults {
		select {
		case <-time.After(time.Until(begun.Add(f.At))):
		case <-ctx.Done():
			return
		}
		r.report(ctx, f.Action, r.do(ctx, f.Action, &wg))
	}
}

// report puts a fault that could not be caused on the timeline, and into the result.
func (r *run) report(ctx context.Context, a Action, err error) {
	if err == nil || ctx.Err() != nil {
		return
	}
	r.mark("%s failed: %v", a.Text, err)
	r.mu.Lock()
	r.notes = append(r.notes, fmt.Sprintf("%s failed: %v", a.Text, err))
	r.mu.Unlock()
}

// do causes a fault. What takes longer goes on in wg, so that the next one is in time.
func (r *run) do(ctx context.Context, a Action, wg *sync.WaitGroup) error {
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
		begun := time.Now()
		wg.Go(func() {
			select {
			case <-n.ended:
				r.mark("node %s has left after %.1f s", n.name, time.Since(begun).Seconds())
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
		begun := time.Now()
		wg.Go(func() {
			err := r.mesh.await(ctx, "the new one ready", func() bool { return n.ready(ctx) })
			if r.report(ctx, a, err); err == nil {
				r.mark("node %s takes people after %.1f s", n.name, time.Since(begun).Seconds())
			}
		})
	case StartNode, RestartNode, UpgradeNode, DowngradeNode, FreezeNode:
		return r.restart(ctx, a, wg)
	case OpenRoom:
		return r.openRoom(ctx, a, wg)
	case DamageDisk, FillDisk, FreeDisk:
		return r.disturbDisk(ctx, a)
	default:
		if err := r.changePath(a, a.From, a.To); err != nil {
			return err
		}
		if !a.OneWay {
			if err := r.changePath(a, a.To, a.From); err != nil {
				return err
			}
		}
		r.mark("%s", a.Text)
	}
	return nil
}

func (r *run) changePath(a Action, from, to string) error {
	switch a.Verb {
	case Cut:
		return r.net.Cut(from, to, true)
	case Heal:
		profile, err := wan.ProfileNamed(r.s.WAN)
		if err != nil {
			return err
		}
		names := r.net.Names()
		usual := profile.Path(slices.Index(names, from), slices.Index(names, to))
		if err := r.net.Change(from, to, func(p *netpath.Path) { *p = usual }); err != nil {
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
		case Rate:
			p.Rate, p.Queue = a.Rate, 0
		}
	})
}

// sampleInterval is how often nodes say what they used. The last value of a killed node is as old.
const sampleInterval = 2 * time.Second

// sample reads the metrics of all nodes until the end. What they used before begun does not count.
func (m *mesh) sample(ctx context.Context, begun, end time.Time) {
	var last time.Time
	due := time.Now()
	for {
		now, used := time.Now(), time.Duration(0)
		next := now.Add(sampleInterval)
		for _, t := range []time.Time{begun, end} { // exactly then as well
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
				continue // it starts or has ended
			}
			n.mu.Lock()
			used += r.cpu - n.after.cpu
			if n.after = r; !due.After(begun) { // it is always a little later than it is due
				n.before = r
			}
			n.mu.Unlock()
		}
		if !last.IsZero() {
			m.mu.Lock()
			m.cores = used.Seconds() / now.Sub(last).Seconds()
			m.mu.Unlock()
		}
		last, due = now, next
		select {
		case <-time.After(time.Until(next)):
		case <-ctx.Done():
			return
		}
	}
}
