package store

import (
	"context"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/cluster"
	meshpb "maille/proto/mesh"
)

const (
	// BatchSize is the size of a Raft command, in bytes, above which no more entries are added. It is limited because
	// room commands queue behind it.
	BatchSize = 256 << 10
	// retryInterval is the delay between attempts to commit while there is no quorum.
	retryInterval = time.Second
)

// entryTakeover gives later nodes a turn, because earlier ones may not have received a failed node's entries.
var entryTakeover = cluster.Takeover{Stagger: 2 * time.Second}

func (s *Store) wakeCommitter() {
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// commitLoop commits provisional entries. Only one command is in flight at a time, so a burst of writes is batched into
// a few commands.
func (s *Store) commitLoop() {
	for {
		scrub := s.scrubDue.Swap(false) // before the batch, which then has the deletions that precede the request
		batch, waiting := s.nextBatch()
		if scrub && (len(batch) > 0 || !s.commitScrub()) {
			s.scrubDue.Store(true)
			waiting = true
		}
		wake, retry := s.wake, (<-chan time.Time)(nil)
		if len(batch) > 0 {
			if s.commit(batch) {
				continue
			}
			wake = nil
		}
		if waiting {
			retry = time.After(retryInterval)
		}
		select {
		case <-s.ctx.Done():
			return
		case <-wake:
		case <-retry:
		}
	}
}

// nextBatch returns the provisional entries that this node should commit now, and whether any provisional entries
// exist.
func (s *Store) nextBatch() (batch []*overlayEntry, waiting bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	due := map[string]bool{s.cfg.Cluster.Self(): true} // by source
	size := 0
	for _, o := range s.durable {
		if !o.provisional {
			continue
		}
		waiting = true
		if _, known := due[o.source]; !known {
			due[o.source] = s.takesOver(o.source)
		}
		if due[o.source] {
			batch = append(batch, o)
			if size += proto.Size(o.Entry); size >= BatchSize {
				break
			}
		}
	}
	return batch, waiting
}

// takesOver reports whether this node should now commit another node's provisional entries. Without a quorum it returns
// false, because this node cannot tell which of them have already been committed.
func (s *Store) takesOver(node string) bool {
	return s.cfg.Cluster.Inherits(node, entryTakeover) && s.cfg.Raft.Quorum()
}

func (s *Store) commit(batch []*overlayEntry) bool {
	write := new(meshpb.WriteEntries)
	for _, o := range batch {
		write.Entries = append(write.Entries, o.Entry)
	}
	res, err := s.submit(s.ctx, write)
	if err != nil {
		s.cfg.Log.Debug("provisional entries not committed yet", "entries", len(batch), "err", err)
		return false
	}
	s.mu.Lock()
	for _, o := range batch {
		o.provisional, o.index = false, res.Index
	}
	s.mu.Unlock()
	s.follow()
	return true
}

func (s *Store) submit(ctx context.Context, write *meshpb.WriteEntries) (*meshpb.Result, error) {
	return s.cfg.Raft.Submit(ctx, &meshpb.Command{Body: &meshpb.Command_WriteEntries{WriteEntries: write}})
}
