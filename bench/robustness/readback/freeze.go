package readback

import (
	"slices"
	"time"

	"maille/bench/robustness/history"
)

// Freezes are the periods in which a node was frozen. Such a node finds what it was sent in its socket when it thaws,
// and only knows when it has read it.
type Freezes []span

// Add adds the period of a fault.
func (f *Freezes) Add(fault history.Event) {
	*f = append(*f, span{time.Duration(fault.At) * time.Millisecond, time.Duration(fault.Until) * time.Millisecond})
}

// explain reports whether media that was sent during a freeze is dated between then and the thaw.
func (f Freezes) explain(sent, dated time.Duration) bool {
	return slices.ContainsFunc(f, func(freeze span) bool {
		return freeze.contains(sent, FrameInterval) && span{sent, freeze.to}.contains(dated, timeTolerance)
	})
}
