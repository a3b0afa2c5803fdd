package files

import (
	"context"
	"fmt"
	"time"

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

func (s *Service) onChange(key string) {
	if f, _ := s.index.Get(key); f.GetState() == filespb.State_DELETED {
		select {
		case s.deleted <- struct{}{}:
		default:
		}
	}
}

// expire removes the content of deleted and expired files until the Service is closed.
func (s *Service) expire() {
	timer := time.NewTimer(firstSweepDelay)
	defer timer.Stop()
	for {
		select {
		case <-s.deleted:
			s.sweep(s.index.Find(deletedLabel))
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

// sweep reports whether it removed everything for which this node is responsible.
func (s *Service) sweep(rows []store.Row[*filespb.File]) (complete bool) {
	c, now := s.deps.Cluster, time.Now()
	sweepsBucket := c.Successor(c.Nodes()) == c.Self()
	complete = true
	for _, row := range rows {
		switch f := row.Value; {
		case s.ctx.Err() != nil:
			return false
		case f.Path == "" || !gone(f, now):
		case f.Node == c.Self() || f.Node == "" && sweepsBucket:
			if err := s.remove(f); err != nil {
				complete = false
				s.trouble.removal.Store(&adminpb.Problem{
					Node: c.Self(), Text: fmt.Sprintf("deleted or expired meeting files are still stored: %v", err),
					Next: "check that this node may delete files in record.dir and record.s3",
				})
				continue
			}
			s.index.Delete(row.ID)
			s.deps.Log.Info("removed a meeting's file", "room", f.Room, "path", f.Path, "expired", f.State != filespb.State_DELETED)
		case s.stranded(f): // the entry stays, because the directory may not be shared
			_ = s.remove(f)
		}
	}
	return complete
}

func (s *Service) remove(f *filespb.File) error {
	ctx, cancel := context.WithTimeout(s.ctx, removeTimeout)
	defer cancel()
	return s.withVolume(f, func(v volume) error { return v.Remove(ctx, f.Path) })
}
