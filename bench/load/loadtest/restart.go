package loadtest

import (
	"context"
	"fmt"
	"sync"
	"syscall"
	"time"
)

const (
	// freezeDuration is how long a frozen node stays suspended. It is longer than the nodes' timeout for an
	// unresponsive peer, but shorter than the clients' reconnection period.
	freezeDuration = 10 * time.Second
	// exitTimeout is how long a node may take to migrate its participants and exit: the default drain_s plus a margin
	// for shutting down.
	exitTimeout = 60 * time.Second
)

// restart performs the actions that bring the same node back into service: start, freeze, restart, upgrade and
// downgrade.
func (r *run) restart(ctx context.Context, a Action, wg *sync.WaitGroup) error {
	switch a.Verb {
	case StartNode:
		old := r.mesh.lastStopped(a.Region)
		if old == nil {
			return fmt.Errorf("no stopped node in region %q", a.Region)
		}
		wg.Go(func() { r.reportFailure(ctx, a, r.startAgain(ctx, old, old.binary)) })
		return nil
	case FreezeNode:
		n, err := r.mesh.choose(ctx, a.Region)
		if err != nil {
			return err
		}
		n.freeze(true)
		r.mark("froze node %s", n.name)
		wg.Go(func() {
			select {
			case <-time.After(freezeDuration):
			case <-ctx.Done():
			}
			n.freeze(false)
			r.mark("unfroze node %s", n.name)
		})
		return nil
	}
	wg.Go(func() { r.reportFailure(ctx, a, r.replace(ctx, a)) })
	return nil
}

// replace stops a node and starts it again, possibly with a different version. Like an operator, it first waits until
// the other nodes are healthy.
func (r *run) replace(ctx context.Context, a Action) error {
	r.mesh.restartMu.Lock()
	defer r.mesh.restartMu.Unlock()
	if err := r.mesh.awaitAll(ctx); err != nil {
		return err
	}
	n, err := r.mesh.choose(ctx, a.Region)
	if err != nil {
		return err
	}
	binary := n.binary
	switch a.Verb {
	case UpgradeNode:
		binary = r.mesh.binary
	case DowngradeNode:
		binary = r.mesh.older
	}
	n.stop(syscall.SIGTERM)
	r.mark("%s: draining %s", a.Text, n.name)
	start := time.Now()
	select {
	case <-n.exited:
	case <-time.After(exitTimeout):
		return fmt.Errorf("%s did not exit within %v", n.name, exitTimeout)
	case <-ctx.Done():
		return ctx.Err()
	}
	r.mark("node %s exited after %.1f s", n.name, time.Since(start).Seconds())
	return r.startAgain(ctx, n, binary)
}

// startAgain restarts a stopped node with its existing data, and waits until it is ready.
func (r *run) startAgain(ctx context.Context, old *member, binary string) error {
	start := time.Now()
	n, err := r.mesh.relaunch(old, binary)
	if err != nil {
		return err
	}
	if err := r.mesh.await(ctx, n.name+" to become ready", func() bool { return n.ready(ctx) }); err != nil {
		return err
	}
	r.mark("node %s is ready again after %.1f s", n.name, time.Since(start).Seconds())
	return nil
}

// relaunch replaces a node's exited process with a new one.
func (m *mesh) relaunch(old *member, binary string) (*member, error) {
	n := &member{
		name: old.name, region: old.region, ip: old.ip, admin: old.admin, http: old.http, exited: make(chan struct{}),
		binary: binary, small: old.small, starts: old.starts + 1,
	}
	if err := m.launch(n, old.expect, old.seeds); err != nil {
		return nil, err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	for i := range m.nodes {
		if m.nodes[i] == old {
			m.nodes[i] = n
		}
	}
	return n, nil
}

// lastStopped returns a node that was killed or drained, or nil.
func (m *mesh) lastStopped(region string) (last *member) {
	for _, n := range m.all() {
		n.mu.Lock()
		frozen := n.frozen
		n.mu.Unlock()
		if !frozen && !n.alive() && (region == "" || n.region.Name() == region) {
			last = n
		}
	}
	if last != nil {
		<-last.exited // immediate after SIGKILL
	}
	return last
}

// freeze suspends or resumes the process. The load balancers send no clients to a suspended node.
func (n *member) freeze(frozen bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.stopped, n.frozen = frozen, frozen
	suspend(n.cmd.Process, frozen)
}
