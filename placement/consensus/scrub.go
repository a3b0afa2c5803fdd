package consensus

import (
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"

	"maille/mesh/filesystem"
	"maille/placement/state"
)

// Deleted data stays in the log, in older snapshots and in bbolt's free pages, on a quiet cluster for months. After a write
// to state.ScrubKey, each server removes all of these.

const (
	// scrubInterval separates the steps. Followers fetch the entries in that time, and snapshots get distinct names.
	scrubInterval = 3 * time.Second
	// scrubShare limits scrubbing to a hundredth of the time, because a large snapshot takes seconds.
	scrubShare         = 100
	scrubRetryInterval = time.Minute
)

// keyScrubbed holds the version of the request that this store has fulfilled.
var keyScrubbed = []byte("Scrubbed")

func (c *Consensus) scrubLoop() {
	done, _ := c.store.GetUint64(keyScrubbed) // 0 if there was no request
	for pause := scrubInterval; c.sleep(pause); {
		s, start := c.State(), time.Now()
		requested := uint64(s.Entry(state.ScrubKey).GetVersion())
		if pause = scrubInterval; requested <= done {
			continue
		}
		err := c.scrub(s.Index())
		switch {
		case err == nil && c.store.SetUint64(keyScrubbed, requested) == nil:
			c.cfg.Log.Info("erased data was removed from the Raft log and snapshots")
			done, pause = requested, scrubShare*(time.Since(start)-keepSnapshots*scrubInterval)
		case c.ctx.Err() == nil:
			c.cfg.Log.Warn("erased data is still in the Raft log; retrying", "err", err)
			pause = scrubRetryInterval
		}
	}
}

// sleep reports whether Raft is still running.
func (c *Consensus) sleep(d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-c.raftDown:
		return false
	}
}

// scrub leaves nothing on disk that the state at an applied index no longer contains. That entry itself stays, because a
// follower checks new entries against their predecessor.
func (c *Consensus) scrub(index uint64) error {
	for range keepSnapshots {
		if !c.sleep(scrubInterval) {
			return raft.ErrRaftShutdown
		}
		if err := c.raft.Snapshot().Error(); err != nil {
			return err
		}
	}
	return c.store.write("scrub", func() error {
		db := c.store.backend.(*boltStore)
		if err := db.DeleteRange(0, index-1); err != nil {
			return err
		}
		return db.rewrite(c.cfg.Dir)
	})
}

// rewrite replaces the file with a copy that has no free pages.
func (b *boltStore) rewrite(dir string) (err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.db, err = filesystem.RewriteBolt(b.db, filepath.Join(dir, dbFile), boltOptions(false))
	return err
}
