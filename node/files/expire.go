package files

import (
	"context"
	"errors"
	"fmt"
	"time"

	"maille/node/cluster"
	"maille/node/store"
	adminpb "maille/proto/admin"
	filespb "maille/proto/files"
)

const (
	// sweepInterval is how often the whole index is scanned. An expired file is hidden in the meantime.
	sweepInterval = 10 * time.Minute
	// firstSweepDelay lets a node that has just started find its peers.
	firstSweepDelay = 10 * time.Second
	// removeTimeout limits the removal of one file, including the retries of the S3 client.
	removeTimeout = 30 * time.Second
)

// sweepChore is the part of a sweep that one node does for all: the bucket, and the report of stranded files. Its delay
// is below firstSweepDelay, so that a node's first sweep includes the bucket even if a peer is down.
var sweepChore = cluster.Chore{Delay: 5 * time.Second}

func (s *Service) onChange(key string) {
	f, ok := s.index.Get(key)
	if f.GetNode() != "" || !ok {
		s.copier.changed.add(key)
	}
	if ok && (s.gone(f) || s.index.CountUnder(markKey(f)) > 1) {
		s.changed.add(key)
	}
}

// expire removes the content of deleted, expired and superseded files until the Service is closed.
func (s *Service) expire() {
	timer := time.NewTimer(firstSweepDelay)
	defer timer.Stop()
	var checkDesignation <-chan time.Time
	if s.bucket != nil {
		checkDesignation = time.Tick(sweepChore.Delay)
	}
	designated := true // the first sweep is due in any case
	for {
		select {
		case <-checkDesignation:
			before := designated
			designated = s.deps.Cluster.Designated(sweepChore)
			if designated && !before { // no node has removed what was deleted during the delay
				s.sweep(s.index.List(""))
			}
		case <-s.changed.wake:
			rooms := s.changed.peek()
			for room := range rooms {
				s.sweep(s.index.List(room))
			}
			s.changed.done(rooms)
		case <-timer.C:
			s.trouble.scan.Store(s.scan())
			rows := s.index.List("")
			if s.sweep(rows) {
				s.trouble.removal.Store(nil)
			}
			s.trouble.sole.Store(new(s.soleCopies(rows)))
			timer.Reset(sweepInterval)
		case <-s.ctx.Done():
			return
		}
	}
}

// stores reports whether this node maintains a copy: it is on this node's disk, or this node sweeps the bucket.
func (s *Service) stores(f *filespb.File) bool {
	c := s.deps.Cluster
	return f.Node == c.Self() || f.Node == "" && c.Designated(sweepChore)
}

// sweep takes all entries of some rooms. It reports whether it did everything for which this node is responsible.
func (s *Service) sweep(rows []store.Row[*filespb.File]) (complete bool) {
	listed := make(map[string]*filespb.File) // by markKey and by path
	for _, f := range s.latest(rows) {
		listed[markKey(f)], listed[f.Path] = f, f
	}
	complete = true
	for _, row := range rows {
		if s.ctx.Err() != nil {
			return false
		}
		f := row.Value
		if err := s.sweepEntry(row, listed[markKey(f)], listed[f.Path]); err != nil {
			complete = false
			s.trouble.removal.Store(&adminpb.Problem{
				Node: s.deps.Cluster.Self(),
				Text: fmt.Sprintf("deleted or expired meeting files are still stored: %v", err),
				Next: "check that this node may delete files in record.dir and record.s3",
			})
		}
	}
	return complete
}

// sweepEntry takes the listed files with the entry's name and with its path. Each may be nil.
func (s *Service) sweepEntry(row store.Row[*filespb.File], named, atPath *filespb.File) error {
	f := row.Value
	gone := s.gone(f)
	if f.State == filespb.State_DELETED && !f.Protected && !s.buried(f) { // v1.3.0 stored no tombstone
		s.buryItem(f, f.WrittenNs)
	}
	switch {
	case f.Path == "":
	case !gone && f == named:
		if f.Protected {
			s.restore(f)
		}
	case !gone && s.conflicts(f, named):
		if s.stores(f) {
			return s.listConflictCopy(row)
		}
	case atPath != nil && f.State != filespb.State_DELETED && !s.buried(f): // the path has a later version's content
		if f.Node == "" && s.stores(f) && s.replaced(f, atPath) {
			s.index.Delete(row.ID)
		}
	case !gone && !(f.Protected && s.replaced(f, named)):
	case s.stores(f):
		if err := s.remove(f); err != nil {
			return errors.Join(err, s.hide(row))
		}
		s.buryExpired(f)
		s.index.Delete(row.ID)
		s.deps.Log.Info("removed a meeting's file", "room", f.Room, "path", f.Path, "expired", s.expired(f))
	case s.Stranded(f): // the entry stays, because the directory may not be shared
		_ = s.remove(f)
		return s.hide(row)
	}
	return nil
}

// hide marks an entry that a tombstone covers as deleted, because the entry can outlast the tombstone.
func (s *Service) hide(row store.Row[*filespb.File]) error {
	if row.Value.State == filespb.State_DELETED || !s.buried(row.Value) {
		return nil
	}
	return s.delete([]store.Row[*filespb.File]{row})
}

// replaced reports whether a later version has been stored for so long that no download of f is still in progress.
// later may be nil.
func (s *Service) replaced(f, later *filespb.File) bool {
	return later.GetPath() != "" && compareVersions(later, f) > 0 && !s.Stranded(later) &&
		s.now().Sub(time.Unix(0, later.WrittenNs)) >= sweepInterval
}

func (s *Service) remove(f *filespb.File) error {
	ctx, cancel := context.WithTimeout(s.ctx, removeTimeout)
	defer cancel()
	return s.withVolume(f, func(v volume) error { return v.Remove(ctx, f.Path) })
}
