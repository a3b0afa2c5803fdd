package transcribe

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"google.golang.org/protobuf/encoding/protodelim"
	"google.golang.org/protobuf/proto"

	transcribepb "maille/proto/transcribe"
)

// This file keeps one node's copy of an unfinished transcript, in memory and in an append-only file. Adding the same
// entries in any order, any number of times, gives the same transcript, so nodes exchange them without coordination.

const (
	// maxJournalSize limits a journal to about 40 hours of conversation, or 11 with voice prints, in bytes. Later
	// utterances are dropped.
	maxJournalSize = 12 << 20
	// journalPageSize keeps a Page well below the size limit of a call between nodes, in bytes.
	journalPageSize = 128 << 10
	// maxClocks allows for five restarts of each of 100 nodes, and adds up to 200 KiB to a Page. The utterances of
	// further clocks keep their times.
	maxClocks = 500
)

// draftJournal is safe for concurrent use, except that only one goroutine may call Save and Remove. The messages that
// it takes and returns must not be modified.
type draftJournal struct {
	path string
	// What the file contains.
	savedHeader  *transcribepb.Header
	savedEntries int
	savedBytes   int64
	savedClocks  int  // see clockChanges
	loaded       bool // false while the file cannot be read

	mu           sync.Mutex // guards the fields below
	header       *transcribepb.Header
	entries      []*transcribepb.Utterance          // in order of arrival
	latest       map[string]*transcribepb.Utterance // by ID
	size         int
	clocks       map[string]*transcribepb.Clock // by ID
	clockChanges int
}

// openJournal reads the journal at path, up to any record that a crash has left incomplete. The file need not exist.
// With an error, the journal is empty but usable, and Save retries the read.
func openJournal(path string) (*draftJournal, error) {
	j := &draftJournal{path: path, latest: make(map[string]*transcribepb.Utterance)}
	j.clocks = make(map[string]*transcribepb.Clock)
	err := j.load()
	j.savedHeader, j.savedEntries, j.savedClocks = j.header, len(j.entries), j.clockChanges
	return j, err
}

// load adds the file's records, unless it has done so before.
func (j *draftJournal) load() error {
	if j.loaded {
		return nil
	}
	data, err := os.ReadFile(j.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	j.loaded = true
	for r := bytes.NewReader(data); ; {
		batch := new(transcribepb.Batch)
		if protodelim.UnmarshalFrom(r, batch) != nil {
			return nil
		}
		j.Add(batch)
		j.savedBytes = int64(len(data) - r.Len())
	}
}

// Add merges a batch, whose header may be nil, and reports whether anything was new.
func (j *draftJournal) Add(b *transcribepb.Batch) (changed bool) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if b.Header != nil && replaces(b.Header, j.header) {
		j.header, changed = b.Header, true
	}
	for _, c := range b.Clocks { // a clock only changes by being compared with more nodes
		old := j.clocks[c.Id]
		if len(c.AheadMs) > len(old.GetAheadMs()) && (old != nil || len(j.clocks) < maxClocks) {
			j.clocks[c.Id], changed = c, true
			j.clockChanges++
		}
	}
	for _, u := range b.Utterances {
		if old := j.latest[u.Id]; old == nil && j.size < maxJournalSize || old != nil && advances(u, old) {
			j.entries, j.latest[u.Id], changed = append(j.entries, u), u, true
			j.size += proto.Size(u)
			if len(old.GetTurns()) > 0 { // a provisional text must not shorten the longest transcript
				j.size -= proto.Size(old)
			}
		}
	}
	return changed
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
func (j *draftJournal) Header() *transcribepb.Header {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.header
}

// Len returns the number of entries, which is the offset after the last Page.
func (j *draftJournal) Len() int {
	j.mu.Lock()
	defer j.mu.Unlock()
	return len(j.entries)
}

// Full reports whether the journal drops new utterances.
func (j *draftJournal) Full() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.size >= maxJournalSize
}

// Page returns the header, and the next entries from an offset with their clocks. A page at the end has all clocks.
func (j *draftJournal) Page(offset int) *transcribepb.Batch {
	j.mu.Lock()
	defer j.mu.Unlock()
	b := &transcribepb.Batch{Header: j.header}
	for i, size := offset, 0; i < len(j.entries) && size < journalPageSize; i++ {
		b.Utterances = append(b.Utterances, j.entries[i])
		size += proto.Size(j.entries[i])
		if c := j.clocks[j.entries[i].Clock]; c != nil && !slices.Contains(b.Clocks, c) {
			b.Clocks = append(b.Clocks, c)
		}
	}
	if len(b.Utterances) == 0 {
		b.Clocks = slices.Collect(maps.Values(j.clocks))
	}
	return b
}

// Clocks returns the clocks of the utterances, in no particular order.
func (j *draftJournal) Clocks() []*transcribepb.Clock {
	clocks, _ := j.versionedClocks()
	return clocks
}

func (j *draftJournal) versionedClocks() (clocks []*transcribepb.Clock, changes int) {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Collect(maps.Values(j.clocks)), j.clockChanges
}

// Utterances returns the latest state of each utterance, in no particular order.
func (j *draftJournal) Utterances() []*transcribepb.Utterance {
	j.mu.Lock()
	defer j.mu.Unlock()
	return slices.Collect(maps.Values(j.latest))
}

// Save writes what is new to disk. After an error, the next call writes it again.
func (j *draftJournal) Save() error {
	if err := j.load(); err != nil { // append would truncate what has not been read
		return err
	}
	for {
		b := j.Page(j.savedEntries)
		header := b.Header
		clocks, clockChanges := j.versionedClocks()
		b.Clocks = nil
		if clockChanges != j.savedClocks {
			b.Clocks = clocks
		}
		if header == j.savedHeader {
			b.Header = nil
			if len(b.Utterances)+len(b.Clocks) == 0 {
				return nil
			}
		}
		n, err := j.append(b)
		if err != nil {
			return err
		}
		j.savedHeader, j.savedEntries, j.savedBytes = header, j.savedEntries+len(b.Utterances), j.savedBytes+int64(n)
		j.savedClocks = clockChanges
	}
}

func (j *draftJournal) append(b *transcribepb.Batch) (n int, err error) {
	if err := os.MkdirAll(filepath.Dir(j.path), 0o700); err != nil {
		return 0, err
	}
	f, err := os.OpenFile(j.path, os.O_WRONLY|os.O_CREATE, 0o600) // with O_APPEND, Windows would refuse Truncate
	if err != nil {
		return 0, err
	}
	if err = f.Truncate(j.savedBytes); err == nil { // drops an incomplete record
		n, err = protodelim.MarshalTo(io.NewOffsetWriter(f, j.savedBytes), b)
	}
	return n, errors.Join(err, f.Sync(), f.Close())
}

// Remove deletes the file.
func (j *draftJournal) Remove() error {
	if err := os.Remove(j.path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
