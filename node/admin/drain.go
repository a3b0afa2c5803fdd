package admin

import (
	"cmp"
	"context"
	"log/slog"
	"sync"
	"time"

	"maille/mesh/view"
	"maille/node/cluster"
	"maille/node/config"
	"maille/node/feature"
	"maille/relay/fault"
)

// Drain is a node's drain state. A node drains before it stops, or on an operator's command: it accepts no new work,
// and moves its existing work to other nodes. It is safe for concurrent use.
type Drain struct {
	mesh     *cluster.Mesh
	drainers func() []feature.Drainer
	limit    time.Duration
	faults   *fault.Monitor
	log      *slog.Logger
	ctx      context.Context // canceled when the shutdown starts
	leave    context.CancelFunc

	mu   sync.Mutex // guards the fields below
	stop context.CancelFunc
	done chan struct{} // closed when no more work can be moved; nil unless the node is draining
}

// NewDrain returns the drain state of a node. drainers returns the parts that have work to move.
func NewDrain(cfg config.Config, mesh *cluster.Mesh, drainers func() []feature.Drainer, faults *fault.Monitor, log *slog.Logger) *Drain {
	d := &Drain{mesh: mesh, drainers: drainers, limit: drainLimit(cfg), faults: faults, log: log}
	d.ctx, d.leave = context.WithCancel(context.Background())
	return d
}

func drainLimit(cfg config.Config) time.Duration {
	return time.Duration(cmp.Or(cfg.DrainS, config.Default().DrainS)) * time.Second
}

// Active reports whether the node is draining or drained.
func (d *Drain) Active() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.done != nil
}

// Start starts a drain unless one is already active. The returned channel is closed when no more work can be moved.
func (d *Drain) Start() <-chan struct{} {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.done == nil {
		ctx, stop := context.WithCancel(d.ctx)
		done := make(chan struct{})
		d.stop, d.done = stop, done
		d.faults.Unit(fault.Service, func(error) { stop() }, "loop", "drain").Go(nil, func() { // interrupt waits for this goroutine
			defer close(done)
			d.run(ctx)
		})
	}
	return d.done
}

func (d *Drain) run(ctx context.Context) {
	if d.ctx.Err() != nil {
		return
	}
	d.advertise(view.Draining)
	var wg sync.WaitGroup
	for _, part := range d.drainers() {
		// After a panic in one part, the others still move their work.
		d.faults.Unit(fault.Service, nil, "loop", "drain").Go(&wg, func() { part.Drain(ctx, d.limit) })
	}
	wg.Wait()
}

// interrupt stops moving work. It returns the done channel of the interrupted drain, or nil if there was none.
func (d *Drain) interrupt() chan struct{} {
	d.mu.Lock()
	stop, done := d.stop, d.done
	d.mu.Unlock()
	if done != nil {
		stop()
		<-done
	}
	return done
}

// Undo makes the node accept new work again. If it fails, call it again.
func (d *Drain) Undo(ctx context.Context) error {
	done := d.interrupt()
	for _, part := range d.drainers() {
		part.Undrain()
	}
	d.advertise(view.Serving)
	if err := d.mesh.RecordState(ctx, view.Serving); err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.done == done {
		d.done = nil
	}
	return nil
}

func (d *Drain) advertise(s view.State) {
	if err := d.mesh.Gossip().Update(func(m *view.Node) { m.State = s }); err != nil {
		d.log.Warn("failed to advertise this node's state", "state", s.String(), "err", err)
	}
}

// Leave cancels a drain that is still moving work.
func (d *Drain) Leave() { d.leave() }

// Close waits for the drain's goroutines.
func (d *Drain) Close() error {
	d.leave()
	d.interrupt()
	return nil
}
