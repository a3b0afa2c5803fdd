package transcripts

import (
	"cmp"
	"maps"
	"slices"
	"sync"

	"google.golang.org/protobuf/proto"

	transcribepb "maille/proto/transcribe"
)

const (
	// maxJournalSize limits a transcript to about 40 hours of conversation, or 11 with voice prints, in bytes. Later
	// utterances are dropped.
	maxJournalSize = 12 << 20
	// maxClocks allows for five restarts of each of 100 nodes. The utterances of further clocks keep their times.
	maxClocks = 500
)

// draft is what a node knows of an unfinished transcript. Adding the same batches in any order, any number of times,
// gives the same utterances, so it can be assembled from whatever segments exist. It is safe for concurrent use. The
// messages that it takes and returns must not be modified.
type draft struct {
	mu      sync.Mutex // guards the fields below
	header  *transcribepb.Header
	entries map[string]entry               // by ID
	clocks  map[string]*transcribepb.Clock // by ID
	size    int                            // of the entries
	full    bool
	version int
}

// entry is the latest state of an utterance, with the size of all its states in bytes.
type entry struct {
	*transcribepb.Utterance
	size int
}

func newDraft() *draft {
	return &draft{entries: make(map[string]entry), clocks: make(map[string]*transcribepb.Clock)}
}

// Add merges a batch, whose header may be nil, and reports whether anything was new.
func (d *draft) Add(b *transcribepb.Batch) (changed bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if b.Header != nil && replaces(b.Header, d.header) {
		d.header, changed = b.Header, true
	}
	for _, c := range b.Clocks { // a clock only changes by being compared with more nodes
		old := d.clocks[c.Id]
		if len(c.AheadMs) > len(old.GetAheadMs()) && (old != nil || len(d.clocks) < maxClocks) {
			d.clocks[c.Id], changed = c, true
		}
	}
	for _, u := range b.Utterances {
		old, known := d.entries[u.Id]
		if known && !advances(u, old.Utterance) {
			continue
		}
		growth := proto.Size(u)
		if len(old.GetTurns()) > 0 { // a provisional text must not shorten the longest transcript
			growth -= proto.Size(old.Utterance)
		}
		d.entries[u.Id], d.size, changed = entry{u, old.size + growth}, d.size+growth, true
		d.full = d.full || d.size >= maxJournalSize
	}
	if changed {
		d.version++
	}
	return changed
}

// Version increases with each change.
func (d *draft) Version() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.version
}

// advances reports whether u is a later state of an utterance. One that has ended can get a provisional text.
func advances(u, old *transcribepb.Utterance) bool {
	provisional := u.State == transcribepb.Utterance_ENDED && len(u.Turns) > 0
	return old.State < u.State || provisional && old.State == u.State && len(old.Turns) == 0
}

func replaces(h, old *transcribepb.Header) bool {
	return old == nil || h.UpdatedMs > old.UpdatedMs && (h.Language != old.Language || h.Minutes != old.Minutes || !slices.Equal(h.Regions, old.Regions))
}

// Header returns nil if no batch has had one.
func (d *draft) Header() *transcribepb.Header {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.header
}

// Full reports whether the size limit has been reached.
func (d *draft) Full() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.full
}

// Admits reports whether an utterance is worth storing. One that started before the limit still gets its text.
func (d *draft) Admits(id string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return !d.full || d.entries[id].Utterance != nil
}

// Clocks returns the clocks of the utterances, in no particular order.
func (d *draft) Clocks() []*transcribepb.Clock {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Collect(maps.Values(d.clocks))
}

// Utterances returns the latest state of the earliest utterances, up to the size limit. No single node applies that to
// the segments of all.
func (d *draft) Utterances() (out []*transcribepb.Utterance) {
	d.mu.Lock()
	defer d.mu.Unlock()
	size := 0
	for _, e := range slices.SortedFunc(maps.Values(d.entries), byStart) {
		if size >= maxJournalSize {
			break
		}
		out, size = append(out, e.Utterance), size+e.size
	}
	return out
}

func byStart(a, b entry) int {
	return cmp.Or(cmp.Compare(a.StartMs, b.StartMs), cmp.Compare(a.Id, b.Id))
}
