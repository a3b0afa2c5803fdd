// Package fault starts every goroutine of a node, and limits the damage of a panic to the unit of work that raised it.
//
// Each goroutine belongs to one of three classes:
//
//   - It works for one unit, such as a recording or a session: Unit.Go. A panic fails that unit.
//   - It is the background loop of a feature: Monitor.Loop. A panic restarts the loop.
//   - The node cannot be trusted without it, as with Raft, gossip and the store: Critical. A panic ends the process,
//     and the other nodes take over.
//
// A recovered panic runs deferred calls only. Code that runs under a Unit or a Loop must therefore defer the release of
// any lock that other units need.
package fault

import (
	"context"
	"errors"
	"log/slog"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"maille/relay/leaky"
)

// Kind is a kind of unit.
type Kind uint8

const (
	Room      Kind = iota
	Session        // one client's signalling or media connection, including WHIP and TURN
	APICall        // a call of the server API, the admin service or another node
	Recording      // an egress
	Stream         // one live output of an egress
	Call           // a phone call
	AgentJob       // an agent job, or the connection of a worker
	Webhook        // one delivery attempt
	Link           // the session with another node
	Service        // the background loop of a feature
	Ingress        // one stream of an ingress, from the encoder's connection to its tracks
	numKinds
)

// names are used as metric label values and must not change.
var names = [numKinds]string{"room", "session", "api_call", "recording", "stream", "call", "agent_job", "webhook", "link", "service", "ingress"}

func (k Kind) String() string { return names[k] }

// ErrPanic is the error of a unit that panicked. It omits the panic value, because it is shown to clients.
var ErrPanic = errors.New("internal server error; see the server log for the cause")

// Monitor logs and counts the panics of one node. A nil *Monitor recovers nothing, so that a panic fails a unit test.
type Monitor struct {
	log    *slog.Logger
	counts [numKinds]atomic.Uint64
	last   atomic.Int64 // Unix nanoseconds

	mu     sync.Mutex // guards logged
	logged [numKinds]leaky.Bucket
}

func NewMonitor(log *slog.Logger) *Monitor { return &Monitor{log: log} }

// A client that can trigger a panic repeatedly must not fill the disk with stacks, which take a few KiB each.
const (
	logBurst = 20
	logRate  = 0.1 // per second and Kind
)

// count counts a panic, and reports whether to log it.
func (m *Monitor) count(k Kind, now time.Time) bool {
	m.counts[k].Add(1)
	m.last.Store(now.UnixNano())
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.logged[k].Take(1, now.UnixNano(), logRate, logBurst)
}

// Counts returns the number of recovered panics by the name of their Kind, including zeros.
func (m *Monitor) Counts() map[string]uint64 {
	out := make(map[string]uint64, numKinds)
	for k := range numKinds {
		out[k.String()] = 0
		if m != nil {
			out[k.String()] = m.counts[k].Load()
		}
	}
	return out
}

// Last returns the time of the latest recovered panic, or the zero time.
func (m *Monitor) Last() time.Time {
	if m == nil || m.last.Load() == 0 {
		return time.Time{}
	}
	return time.Unix(0, m.last.Load())
}

// Unit is work that fails as a whole. A nil *Unit recovers nothing.
type Unit struct {
	monitor *Monitor
	kind    Kind
	attrs   []any
	fail    func(error)
	failed  atomic.Bool
}

// Unit returns a new unit. attrs identify it in the log. After the unit's first panic, fail is called with ErrPanic on
// the goroutine that panicked. It must make the unit's other goroutines exit without waiting for them, and may be nil.
func (m *Monitor) Unit(kind Kind, fail func(error), attrs ...any) *Unit {
	if m == nil {
		return nil
	}
	return &Unit{monitor: m, kind: kind, attrs: attrs, fail: fail}
}

// Do calls fn on the current goroutine, and returns ErrPanic if it panics. It does not allocate.
func (u *Unit) Do(fn func()) (err error) {
	if u != nil {
		defer func() {
			if v := recover(); v != nil {
				u.panicked(v)
				err = ErrPanic
			}
		}()
	}
	fn()
	return nil
}

func (u *Unit) panicked(v any) {
	m := u.monitor
	if m.count(u.kind, time.Now()) {
		m.log.With(u.attrs...).Error("recovered from a panic; please report this bug", "unit", u.kind.String(), "panic", v, "stack", string(debug.Stack()))
	}
	if !u.failed.Swap(true) && u.fail != nil {
		_ = u.Do(func() { u.fail(ErrPanic) }) // the state that caused the panic can make the cleanup panic too
	}
}

// Failed reports whether the unit has panicked.
func (u *Unit) Failed() bool { return u != nil && u.failed.Load() }

// Go calls fn on a new goroutine, which wg tracks unless it is nil.
func (u *Unit) Go(wg *sync.WaitGroup, fn func()) {
	Critical(wg, func() { _ = u.Do(fn) })
}

// Each calls fn with 0 to n-1 on at most limit goroutines, and waits for them. A panic skips some of the calls.
func (u *Unit) Each(n, limit int, fn func(i int)) {
	var wg sync.WaitGroup
	for first := range min(limit, n) {
		u.Go(&wg, func() {
			for i := first; i < n; i += limit {
				fn(i)
			}
		})
	}
	wg.Wait()
}

// AfterFunc is time.AfterFunc for a function that belongs to the unit.
func (u *Unit) AfterFunc(d time.Duration, fn func()) *time.Timer {
	return time.AfterFunc(d, func() { _ = u.Do(fn) })
}

// The restart delay doubles between these limits, so that a loop that always panics cannot fill the log.
const (
	minRestartDelay = 100 * time.Millisecond
	maxRestartDelay = 30 * time.Second
)

// Loop calls fn on a new goroutine, and calls it again after each panic until ctx is done. The goroutine ends when fn
// returns.
func (m *Monitor) Loop(ctx context.Context, wg *sync.WaitGroup, name string, fn func()) {
	u := m.Unit(Service, nil, "loop", name)
	Critical(wg, func() {
		for delay := minRestartDelay; ; delay = min(2*delay, maxRestartDelay) {
			started := time.Now()
			if u.Do(fn) == nil {
				return
			}
			if time.Since(started) > maxRestartDelay {
				delay = minRestartDelay
			}
			select {
			case <-ctx.Done():
				return
			case <-time.After(delay):
			}
		}
	})
}

// Critical calls fn on a new goroutine, which wg tracks unless it is nil. A panic in fn ends the process.
func Critical(wg *sync.WaitGroup, fn func()) {
	if wg == nil {
		go fn()
		return
	}
	wg.Go(fn)
}
