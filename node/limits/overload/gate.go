package overload

import (
	"sync/atomic"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/mesh/view"
)

// Work is a kind of new work. As the load rises, the kinds are refused in this order. Resumed sessions are never
// refused, and therefore have no Work.
type Work uint8

const (
	Recording Work = iota
	Room
	Join // includes phone calls and WHIP
	numWork
)

// names are used as metric label values and must not change.
var names = [numWork]string{"recording", "room", "join"}

func (w Work) String() string { return names[w] }

// RefusedAt reports whether a node at the given level refuses w.
func (w Work) RefusedAt(l view.Overload) bool { return uint8(l) > uint8(w) }

// Gate holds the current overload level of a node. The zero value and a nil *Gate admit everything.
type Gate struct {
	level    atomic.Uint32
	shedding atomic.Uint32
	stall    atomic.Int64
	behind   atomic.Bool
	refused  [numWork]atomic.Uint64
}

func (g *Gate) Set(l view.Overload) { g.level.Store(uint32(l)) }

func (g *Gate) Level() view.Overload {
	if g == nil {
		return 0
	}
	return view.Overload(g.level.Load())
}

// Admit returns an Unavailable status error, and counts the refusal, if the node is too busy for w.
func (g *Gate) Admit(w Work) error {
	if !w.RefusedAt(g.Level()) {
		return nil
	}
	g.refused[w].Add(1)
	return status.Errorf(codes.Unavailable, "the node is overloaded and accepts no new %ss; retry later", w)
}

// Refused returns the number of refusals by the name of their Work, including zeros.
func (g *Gate) Refused() map[string]uint64 {
	out := make(map[string]uint64, numWork)
	for w := range numWork {
		out[w.String()] = g.refused[w].Load()
	}
	return out
}
