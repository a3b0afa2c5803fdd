package track

import (
	"slices"
	"sync/atomic"

	"maille/relay"
)

// Queue moves the work of some sinks to another goroutine. A packet is added once for all of a track's sinks that share
// the queue.
type Queue interface {
	// Add queues a delivery, or returns false if the queue is full. It must not block. The deliveries of a track must be
	// run one at a time, and those of an encoding in the order in which they were added.
	Add(Delivery) bool
}

// Delivery is a packet on its way to the sinks of one Queue.
type Delivery struct {
	track *Track
	taps  []*Tap
	p     *relay.Packet
	since int64
}

// Kind returns whether the packet is audio or video.
func (d Delivery) Kind() relay.Kind { return d.track.kind }

// Track returns the packet's track.
func (d Delivery) Track() *Track { return d.track }

// Size returns the size of the packet's payload in bytes.
func (d Delivery) Size() int { return len(d.p.Payload) }

// IsSmall is Track.IsSmall for the packet.
func (d Delivery) IsSmall() bool { return d.track.IsSmall(d.p) }

// Since returns when the packet arrived at the node, or when it was replayed.
func (d Delivery) Since() int64 { return d.since }

// SameFrame reports whether two packets belong to one frame. Neither delivery may have been run.
func (d Delivery) SameFrame(other Delivery) bool {
	return d.track == other.track && d.p.Timestamp == other.p.Timestamp
}

// Run pushes the packet to the sinks that still receive its layer, and returns their number. It must be called at most
// once.
func (d Delivery) Run() (sinks int) {
	sinks = d.track.push(d.taps, d.p)
	d.p.Release()
	return sinks
}

// tapGroup contains the taps that share a queue, or those that have none.
type tapGroup struct {
	queue Queue
	taps  []*Tap        // never modified, because deliveries refer to it
	gets  atomic.Uint32 // the relay.LayerSet that at least one of the taps receives
}

// regroup rebuilds the group of q after a tap was added or removed. The caller must hold mu.
func (t *Track) regroup(q Queue) {
	g := &tapGroup{queue: q}
	var gets uint32
	for _, tap := range *t.taps.Load() {
		if tap.queue == q {
			g.taps, gets = append(g.taps, tap), gets|tap.gets.Load()
		}
	}
	g.gets.Store(gets)
	groups := slices.DeleteFunc(slices.Clone(*t.groups.Load()), func(g *tapGroup) bool { return g.queue == q })
	if len(g.taps) > 0 {
		groups = append(groups, g)
	}
	t.groups.Store(&groups)
}

func layerOf(p *relay.Packet) uint32 { return uint32(relay.Layer(p.Spatial, p.Temporal)) }

// fanOut passes p to the sinks that receive its layer, and reports whether there are any.
func (t *Track) fanOut(p *relay.Packet, since int64) (wanted bool) {
	for _, g := range *t.groups.Load() {
		if g.gets.Load()&layerOf(p) != 0 {
			wanted = true
			t.dispatch(g.queue, g.taps, p, since)
		}
	}
	return wanted
}

// dispatch passes p to taps that share q, which may be nil.
func (t *Track) dispatch(q Queue, taps []*Tap, p *relay.Packet, since int64) {
	if q == nil {
		t.push(taps, p)
		return
	}
	p.Retain()
	if !q.Add(Delivery{t, taps, p, since}) {
		p.Release()
		t.drops.Add(relay.DropQueueFull)
	}
}
