package transcripts

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"google.golang.org/protobuf/encoding/protodelim"

	"maille/node/blob"
	"maille/node/work"
	transcribepb "maille/proto/transcribe"
)

// A segment is a sequence of batches, each after its length. It starts with a header, so it can be used without any
// other. A process only writes what it has observed itself, and package blob copies that.

const (
	// segmentSize is the size at which the next segment starts, in bytes. Each write replaces the whole segment, and
	// this much takes about 6 minutes of conversation.
	segmentSize = 32 << 10
	// callTimeout allows for one segment on an intercontinental link.
	callTimeout = 3 * time.Second
)

// validID matches the ID of a transcript.
var validID = regexp.MustCompile(`^TX_[A-Za-z0-9_-]{1,64}$`)

// openSpace uses a directory that v1.4.0 ignores after a rollback.
func (s *Service) openSpace() *blob.Space {
	return s.parts.Blobs.Open(blob.Kind{
		Name: "transcripts", Noun: "unfinished transcripts", Dir: filepath.Join(s.dir, "segments"), Mode: 0o600, Durable: true,
		Policy: s.policy, OnCopy: func(id, name string) { s.noteSegments(id, blob.Object{Name: name}) },
	})
}

func (s *Service) policy(id string) blob.Policy {
	h := s.findJournal(id).header()
	switch {
	case h == nil:
		return blob.Policy{Action: blob.Hold}
	case s.deleted(h):
		return blob.Policy{Action: blob.Delete}
	}
	return blob.Policy{Action: blob.Copy, Regions: h.Regions}
}

// addSegment merges a segment, up to any record that a crash of v1.4.0 or earlier has left incomplete.
func (d *draft) addSegment(data []byte) {
	for r := bytes.NewReader(data); ; {
		b := new(transcribepb.Batch)
		if protodelim.UnmarshalFrom(r, b) != nil {
			return
		}
		d.Add(b)
	}
}

// segmenter divides the batches of one process into segments. It does no I/O.
type segmenter struct {
	writer   string
	sequence int
	data     []byte // of the current segment
	written  int    // how much of data has been stored
}

// next adds batches to the current segment, and returns those that belong in the next one. first starts a new segment.
func (w *segmenter) next(first *transcribepb.Batch, batches []*transcribepb.Batch) (rest []*transcribepb.Batch) {
	if w.written >= segmentSize {
		w.sequence, w.data, w.written = w.sequence+1, nil, 0
	}
	for len(batches) > 0 && len(w.data) < segmentSize {
		if w.data == nil {
			w.add(first)
		}
		w.add(batches[0])
		batches = batches[1:]
	}
	return batches
}

func (w *segmenter) add(b *transcribepb.Batch) {
	buffer := bytes.NewBuffer(w.data)
	if _, err := protodelim.MarshalTo(buffer, b); err == nil { // only a string that is not UTF-8 fails
		w.data = buffer.Bytes()
	}
}

func (w *segmenter) name() string { return fmt.Sprintf("%s.%05d", w.writer, w.sequence) }

// save stores what this process has recorded. After an error, the next call writes it again.
func (j *Journal) save() (err error) {
	defer func() { j.failing.Store(err != nil) }()
	for w := &j.own; ; w.written = len(w.data) {
		if !j.nextSegment() {
			return nil
		}
		if err := j.put(w.name(), w.data); err != nil {
			return err
		}
	}
}

// nextSegment reports whether the current segment has to be written.
func (j *Journal) nextSegment() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.pending = j.own.next(&transcribepb.Batch{Header: j.header(), Clocks: j.ownClock}, j.pending)
	j.unsaved = j.own.written < len(j.own.data)
	return j.unsaved
}

// put uses the disk of another node if this one's fails.
func (j *Journal) put(name string, data []byte) error {
	s := j.service
	err := s.space.Put(j.id, name, data)
	if err == nil || errors.Is(err, blob.ErrDeleted) {
		j.loaded[name] = int64(len(data))
		return nil
	}
	ctx, cancel := context.WithTimeout(s.ctx, callTimeout)
	defer cancel()
	regions := j.header().Regions
	if _, failed := s.space.Send(ctx, s.parts.Blobs.Recipients(j.id, regions), j.id, name, data, regions); failed != nil {
		return err
	}
	return nil
}

// noteSegments has segments on this node's disk merged into their journal, in one step.
func (s *Service) noteSegments(id string, segments ...blob.Object) {
	j := s.acquire(id)
	if j == nil {
		return
	}
	defer j.Release()
	j.locked(func() {
		for _, o := range segments {
			j.unread[o.Name] = true
		}
	})
	j.wakeUp()
}

// load merges the segments that noteSegments has named. After an error, the next call reads them again.
func (j *Journal) load() (failed error) {
	var names []string
	j.locked(func() {
		names = slices.Sorted(maps.Keys(j.unread))
		clear(j.unread)
	})
	for _, name := range names {
		switch data, err := j.service.space.Read(j.id, name); {
		case err == nil:
			j.draft.addSegment(data)
			j.loaded[name] = int64(len(data))
		case !errors.Is(err, fs.ErrNotExist):
			j.locked(func() { j.unread[name] = true })
			failed = err
		}
	}
	return failed
}

// resume opens the journals that an earlier process has left. Repeating it does no harm.
func (s *Service) resume() error {
	failed := s.importJournals()
	for _, id := range s.space.Owners() {
		objects, err := s.space.List(id, "")
		failed = errors.Join(failed, err)
		s.noteSegments(id, objects...)
	}
	return failed
}

// importJournals turns the journals of v1.4.0 and earlier, which are one file for each transcript, into segments.
func (s *Service) importJournals() (failed error) {
	entries, err := os.ReadDir(s.dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	for _, e := range entries {
		if !validID.MatchString(e.Name()) {
			continue
		}
		path := filepath.Join(s.dir, e.Name())
		data, err := os.ReadFile(path)
		if err == nil {
			err = s.space.Put(e.Name(), (&segmenter{writer: work.NewWriter(0, s.self)}).name(), data)
		}
		if err == nil || errors.Is(err, blob.ErrDeleted) {
			err = os.Remove(path)
		}
		failed = errors.Join(failed, err)
	}
	return failed
}
