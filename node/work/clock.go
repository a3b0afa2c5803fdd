package work

import (
	"time"

	"maille/node/cluster"
)

// stampTolerance is how far a node's clock may move against a job's before the job's Stamp changes.
const stampTolerance = 100 * time.Millisecond

// Clock is the time of one job. It advances steadily, whatever its node's clock says or does.
type Clock struct {
	base  time.Time // the job's time at local
	local time.Time // from time.Now, for its monotonic reading
}

// ClockAt returns a clock that reads now. A new job starts at cluster.Cluster.AgreedNow.
func ClockAt(now time.Time) Clock { return Clock{now.Round(0), time.Now()} }

// Now returns the job's time.
func (k Clock) Now() time.Time { return k.At(time.Now()) }

// At converts a result of time.Now. The zero time stays zero.
func (k Clock) At(local time.Time) time.Time {
	if local.IsZero() {
		return local
	}
	return k.base.Add(local.Sub(k.local))
}

// NotBefore returns the clock, advanced if it is behind a time that is known to have passed.
func (k Clock) NotBefore(passed time.Time) Clock {
	if k.Now().Before(passed) {
		return ClockAt(passed)
	}
	return k
}

// Stamp is the stored form of a Clock: how far a node's own clock was ahead of it.
type Stamp struct {
	Node  string
	Ahead time.Duration
}

// Stamp relates the clock to this node's. It returns old if that is still accurate, which spares the store a write.
func (k Clock) Stamp(c *cluster.Cluster, old Stamp) Stamp {
	now := Stamp{c.Self(), c.Now().Round(0).Sub(k.Now())}
	if old.Node == now.Node && (now.Ahead-old.Ahead).Abs() <= stampTolerance {
		return old
	}
	return now
}

// Known reports whether this node has measured the clock of the stamp's node.
func (s Stamp) Known(c *cluster.Cluster) bool {
	_, known := c.ClockAhead(s.Node)
	return known
}

// Clock continues a job's clock on this node. AgreedNow is only a fallback, because it follows the faster clock when a
// failure leaves two nodes.
func (s Stamp) Clock(c *cluster.Cluster) Clock {
	if ahead, known := c.ClockAhead(s.Node); known {
		return ClockAt(c.Now().Add(ahead - s.Ahead))
	}
	return ClockAt(c.AgreedNow())
}

// Learn makes s Known through a peer's stamp of the same clock, if this node has had a link only to that peer.
func (s Stamp) Learn(c *cluster.Cluster, peer Stamp) {
	if ahead, linked := c.ClockAhead(peer.Node); linked && s.Node != "" && !s.Known(c) {
		c.SetClockAhead(s.Node, ahead+s.Ahead-peer.Ahead)
	}
}
