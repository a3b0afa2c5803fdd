package transcripts

import (
	"crypto/rand"
	"time"

	"maille/node/cluster"
	"maille/node/transcripts/transcript"
	"maille/node/work"
	transcribepb "maille/proto/transcribe"
)

// clockPeerLimit is how many peers a journal's clock is compared with. A few outvote those whose clocks have been set.
const clockPeerLimit = 8

// journalClock dates this process's utterances in one transcript. It starts at Cluster.AgreedNow, but never jumps. That
// start can be wrong, so the journal also says how the clock relates to those of other nodes; see transcript.Align.
type journalClock struct {
	work.Clock
	cluster   *cluster.Cluster
	id        string
	opened    time.Time // its first reading
	witnesses uint32
}

func newJournalClock(c *cluster.Cluster) *journalClock {
	now := c.AgreedNow()
	k := &journalClock{Clock: work.ClockAt(now), cluster: c, id: rand.Text()[:10], opened: now, witnesses: 1}
	for _, n := range c.Members().Nodes {
		if _, known := c.ClockAhead(n.Name); known && n.Name != c.Self() && c.Health(n.Name).Linked() {
			k.witnesses++
		}
	}
	return k
}

// UnixMilli converts a result of time.Now to the time of an utterance.
func (j *Journal) UnixMilli(t time.Time) int64 { return j.clock.At(t).UnixMilli() }

// describe compares the clock with this node's, and with those of the given nodes that have been measured.
func (k *journalClock) describe(nodes []string) *transcribepb.Clock {
	c := k.cluster
	own := k.Stamp(c, work.Stamp{}).Ahead
	ahead := map[string]int64{c.Self(): own.Milliseconds()}
	for _, node := range nodes {
		if offset, known := c.ClockAhead(node); known {
			ahead[node] = (own + offset).Milliseconds()
		}
	}
	return &transcribepb.Clock{
		Id: k.id, Node: c.Self(), OpenedMs: k.opened.UnixMilli(), Witnesses: k.witnesses, AheadMs: ahead,
	}
}

// measuredPeers returns the first peers whose clocks are known, so that all nodes choose much the same ones.
func (k *journalClock) measuredPeers() (nodes []string) {
	for _, n := range k.cluster.Members().Nodes {
		if _, known := k.cluster.ClockAhead(n.Name); known && n.Name != k.cluster.Self() {
			nodes = append(nodes, n.Name)
		}
	}
	return nodes[:min(len(nodes), clockPeerLimit)]
}

// noteClock adds this process's clock to the journal, with any peers that it has measured since.
func (j *Journal) noteClock() {
	if j.dating.Load() {
		j.record(&transcribepb.Batch{Clocks: []*transcribepb.Clock{j.clock.describe(j.clock.measuredPeers())}})
	}
}

// reference chooses the clock that dates the files.
func (j *Journal) reference() *transcribepb.Clock {
	return transcript.Reference(j.clocks(), len(j.service.recordingsOf(j.header())) > 0)
}

// clocks returns the journal's clocks, and one that relates the nodes that this node has measured, in case nothing else
// does.
func (j *Journal) clocks() []*transcribepb.Clock {
	clocks, bridge := j.draft.Clocks(), newJournalClock(j.service.deps.Cluster)
	nodes := bridge.measuredPeers()
	for _, c := range clocks {
		nodes = append(nodes, c.Node)
	}
	described := bridge.describe(nodes)
	if len(described.AheadMs) == 1 && len(clocks) > 0 { // it relates nothing, and this node's clock may have been set since
		return clocks
	}
	return append(clocks, described)
}
