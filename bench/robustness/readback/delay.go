package readback

import (
	"slices"
	"time"

	"maille/bench/robustness/history"
)

// rerouteDelay is how long a packet can wait between nodes while a link fails or recovers.
const rerouteDelay = time.Second

// Delays are the faults that hold up packets. A node dates media by its arrival, so it can date those too late.
type Delays []delay

type delay struct {
	span
	node string
	// frozen is set if the packets wait in a socket until the end of the fault.
	frozen bool
}

// Add adds a node fault.
func (d *Delays) Add(fault history.Event, frozen bool) {
	*d = append(*d, delay{span{fault.At.Duration(), fault.Until.Duration()}, fault.Node, frozen})
}

// explain reports whether a fault accounts for the time at which media is dated.
func (d Delays) explain(sent, dated time.Duration) bool {
	return slices.ContainsFunc(d, func(fault delay) bool {
		arrival := span{sent, sent + rerouteDelay}
		if fault.frozen {
			arrival.to = max(arrival.to, fault.to)
		}
		return fault.contains(sent, FrameInterval) && arrival.contains(dated, timeTolerance)
	})
}

// frozen reports whether a node was frozen at a time.
func (d Delays) frozen(at time.Duration) bool {
	return slices.ContainsFunc(d, func(fault delay) bool { return fault.frozen && fault.contains(at, 0) })
}

// Takeover is a node's takeover of a recording.
type Takeover struct {
	Node string
	At   time.Duration
}

// frozenSinceTakeover reports whether a frame was sent during the freeze of a node that had taken over, but had not
// recorded a frame yet. That node has nothing to date the waiting packets by, so they can displace others.
func (d Delays) frozenSinceTakeover(sent time.Duration, takeovers []Takeover) bool {
	return slices.ContainsFunc(d, func(fault delay) bool {
		during := fault.frozen && fault.contains(sent, FrameInterval)
		return during && slices.ContainsFunc(takeovers, func(t Takeover) bool {
			return t.Node == fault.node && fault.contains(t.At, FrameInterval)
		})
	})
}

// wipeLoss is how much of a running recording or transcript may go with a disk.
const wipeLoss = 10 * time.Second

// Wipes has the times at which a node has lost its disks.
type Wipes []time.Duration

func (w Wipes) explain(sent time.Duration) bool {
	return slices.ContainsFunc(w, func(at time.Duration) bool { return span{at - wipeLoss, at}.contains(sent, 0) })
}
