package egress

import (
	"cmp"
	"time"

	meshpb "maille/proto/mesh"
)

// clock is the time of one recording. It starts from the time that most nodes agree on, and then advances steadily on
// every node that runs the recording, whatever that node's own clock says or does.
type clock struct {
	base  time.Time // the recording's time at local
	local time.Time // from time.Now, for its monotonic reading
}

func clockAt(now time.Time) clock { return clock{now.Round(0), time.Now()} }

func (c clock) now() time.Time { return c.at(time.Now()) }

// at converts a result of time.Now. The zero time stays zero.
func (c clock) at(local time.Time) time.Time {
	if local.IsZero() {
		return local
	}
	return c.base.Add(local.Sub(c.local))
}

// notBefore returns the clock, advanced if it is behind a time that is known to have passed.
func (c clock) notBefore(passed time.Time) clock {
	if c.now().Before(passed) {
		return clockAt(passed)
	}
	return c
}

// clockNode returns the node to whose clock a record relates that of its recording.
func clockNode(rec *meshpb.Recording) string { return cmp.Or(rec.ClockNode, rec.Node) }

// clockOf returns the clock of a recording. Cluster.AgreedNow is only a fallback, because it follows the faster clock
// when a failure leaves two nodes.
func (t *topology) clockOf(rec *meshpb.Recording) clock {
	now := t.cluster.AgreedNow()
	if ahead, known := t.cluster.ClockAhead(clockNode(rec)); known {
		now = t.cluster.Now().Add(ahead - time.Duration(rec.ClockAheadNs))
	}
	return clockAt(now).notBefore(time.Unix(0, rec.BeatNs))
}

// clockTolerance is how far a node's clock may move against a recording's before the record is written again.
const clockTolerance = 100 * time.Millisecond

// stamp relates a recording's clock to this node's in its record.
func (t *topology) stamp(rec *meshpb.Recording, c clock) {
	self, ahead := t.cluster.Self(), t.cluster.Now().Sub(c.now())
	if rec.ClockNode != self || (ahead-time.Duration(rec.ClockAheadNs)).Abs() > clockTolerance {
		rec.ClockNode, rec.ClockAheadNs = self, int64(ahead)
	}
}

// learnClock derives the clock of a recording's node from a peer's stamp, if this node has had no link to the former.
func (t *topology) learnClock(rec, stamped *meshpb.Recording, peer string) {
	_, known := t.cluster.ClockAhead(clockNode(rec))
	ahead, linked := t.cluster.ClockAhead(peer)
	if !known && linked && clockNode(rec) != "" && stamped.GetClockNode() == peer {
		t.cluster.SetClockAhead(clockNode(rec), ahead+time.Duration(rec.ClockAheadNs-stamped.ClockAheadNs))
	}
}
