package egress

import (
	"cmp"
	"time"

	"maille/node/work"
	meshpb "maille/proto/mesh"
)

// stampOf returns the stored form of a recording's clock.
func stampOf(rec *meshpb.Recording) work.Stamp {
	return work.Stamp{Node: cmp.Or(rec.GetClockNode(), rec.GetNode()), Ahead: time.Duration(rec.GetClockAheadNs())}
}

func (t *topology) clockOf(rec *meshpb.Recording) work.Clock {
	return stampOf(rec).Clock(t.cluster).NotBefore(time.Unix(0, rec.BeatNs))
}

// stamp relates a recording's clock to this node's in its record.
func (t *topology) stamp(rec *meshpb.Recording, c work.Clock) {
	s := c.Stamp(t.cluster, work.Stamp{Node: rec.ClockNode, Ahead: time.Duration(rec.ClockAheadNs)})
	rec.ClockNode, rec.ClockAheadNs = s.Node, int64(s.Ahead)
}
