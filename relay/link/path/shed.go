package path

import (
	"cmp"
	"slices"
	"time"
)

// Shedder decides which layers to drop (shed) while the peer's demand exceeds the link's capacity. An overflowing queue
// would drop packets from all layers and corrupt every frame, whereas shedding the upper layers lets the lower ones
// arrive intact. Shedder does no I/O.
type Shedder struct {
	overloadedDecisions int   // consecutive Decide calls with overload
	calmSince           int64 // when overload was last seen
	restoredAt          int64 // when layers were last restored
	restoreWait         int64 // time without overload before layers are restored; doubles after each failure
	restoreCount        int   // number of upper layers to restore next; 0 means all
	started             bool
}

// Layer is one layer of one stream.
type Layer struct {
	Handle            uint16 // identifies the stream
	Spatial, Temporal uint8
	Watchers          uint32
	Rate              float64 // bytes per second, as received by this node
	Shed              bool
}

const (
	// If the overload persists for baseDecisions intervals of 200 ms after all upper layers have been shed, entire
	// streams are shed. Delivering a few videos intact is better than corrupting all of them.
	baseDecisions = 10
	// Layers are shed until the load is at most shedTo times the capacity, and are restored as long as the load stays
	// within restoreTo times the capacity. The hysteresis prevents oscillation.
	shedTo, restoreTo = 0.9, 0.8
	// restoreMin covers the RTT of most paths plus a probe interval, so that the effect of restoring layers is visible
	// before more are restored.
	restoreMin = int64(400 * time.Millisecond)
	restoreMax = int64(15 * time.Second)
	// Overload that occurs within restoreFailureWindow of a restore is attributed to that restore.
	restoreFailureWindow = int64(2 * time.Second)
	// Past failures are forgotten after stablePeriod without overload and with all layers restored.
	stablePeriod = int64(10 * time.Second)
)

// Decide updates the Shed field of each layer and reports whether any changed. capacity is in bytes per second, or 0 if
// unknown.
func (d *Shedder) Decide(now int64, overloaded bool, capacity float64, layers []Layer) bool {
	if !d.started {
		d.started, d.calmSince, d.restoredAt, d.restoreWait = true, now, now-restoreFailureWindow, restoreMin
	}
	if !overloaded {
		d.overloadedDecisions = 0
		return d.restore(now, capacity, layers)
	}
	d.calmSince = now
	d.overloadedDecisions++
	d.restoreFailed(now)
	total := SentRate(layers)
	// Shed the highest layers first. Break ties by fewest watchers, then highest bitrate, then newest stream.
	slices.SortFunc(layers, func(a, b Layer) int {
		return cmp.Or(cmp.Compare(b.Spatial, a.Spatial), cmp.Compare(b.Temporal, a.Temporal),
			cmp.Compare(a.Watchers, b.Watchers), cmp.Compare(b.Rate, a.Rate), cmp.Compare(b.Handle, a.Handle))
	})
	changed := false
	for i := range layers {
		l := &layers[i]
		if total <= shedTo*capacity || l.base() && d.overloadedDecisions < baseDecisions {
			break
		}
		if !l.Shed && total > l.Rate { // at least one stream is always sent
			l.Shed, changed = true, true
			total -= l.Rate
		}
	}
	if changed {
		d.overloadedDecisions = 0 // wait for the change to take effect
	}
	return changed
}

func (l *Layer) base() bool { return l.Spatial == 0 && l.Temporal == 0 }

// restoreFailed doubles the wait before the next restore if overload occurred soon after the last one.
func (d *Shedder) restoreFailed(now int64) {
	if now-d.restoredAt < restoreFailureWindow {
		d.restoreWait, d.restoreCount = min(2*d.restoreWait, restoreMax), 1
		d.restoredAt = now - restoreFailureWindow // count each failed restore only once
	}
}

// restore resumes the shed layers that fit within the capacity, lowest first. If there is no known capacity limit and
// no recent failure, it restores all layers together. Otherwise it restores the base layers together and then the upper
// layers in batches of one, two, four and so on, because their cost can only be estimated.
func (d *Shedder) restore(now int64, capacity float64, layers []Layer) bool {
	if now-d.calmSince < d.restoreWait || now-d.restoredAt < restoreMin {
		return false
	}
	slices.SortFunc(layers, restoreOrder)
	total, changed, left, all := SentRate(layers), false, max(d.restoreCount, 1), capacity == 0 && d.restoreCount == 0
	whole := true
	for i := range layers {
		l := &layers[i]
		if !l.Shed {
			continue
		}
		if capacity > 0 && total+l.Rate > restoreTo*capacity || !all && !l.base() && left == 0 {
			whole = false
			break
		}
		if !l.base() {
			left--
		}
		l.Shed, d.restoredAt, changed = false, now, true
		total += l.Rate
	}
	switch {
	case changed:
		d.restoreCount = 2 * max(d.restoreCount, 1)
	case whole && now-d.calmSince > stablePeriod:
		d.restoreCount, d.restoreWait = 0, restoreMin
	}
	return changed
}

func restoreOrder(a, b Layer) int {
	return cmp.Or(cmp.Compare(a.Spatial, b.Spatial), cmp.Compare(a.Temporal, b.Temporal),
		cmp.Compare(b.Watchers, a.Watchers), cmp.Compare(a.Rate, b.Rate), cmp.Compare(a.Handle, b.Handle))
}

func SentRate(layers []Layer) (sum float64) {
	for _, l := range layers {
		if !l.Shed {
			sum += l.Rate
		}
	}
	return sum
}
