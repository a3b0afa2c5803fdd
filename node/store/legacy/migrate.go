package legacy

import (
	"errors"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/store"
	"maille/placement"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
)

const (
	// expireInterval is how often expired entries are removed.
	expireInterval = time.Minute
	// retryInterval is the delay after a failed command.
	retryInterval = time.Second
	// turnDelay staggers the import of entries that other nodes wrote: each node waits this much longer than the
	// previous one. By then the entries are usually in Raft already, so they pass through the log once instead of once
	// per node.
	turnDelay = 500 * time.Millisecond
)

// run maintains the format 1 entries until Raft switches to format 2, and then migrates them.
func (b *Bridge) run() {
	switched := make(chan struct{}, 1)
	stop := b.cfg.Raft.Watch(func(s *state.State) {
		if s.Format() >= 2 {
			select {
			case switched <- struct{}{}:
			default:
			}
		}
	})
	defer stop()
	beat, expire := time.NewTicker(heartbeatInterval), time.NewTicker(expireInterval)
	defer beat.Stop()
	defer expire.Stop()
	for {
		select {
		case <-b.ctx.Done():
			return
		case <-beat.C:
			b.beat()
		case <-expire.C:
			b.removeExpired()
		case <-switched:
			b.migrate()
			return
		}
	}
}

// migrate imports the entries into Raft and then empties shared.db. If the node stops before that, the next start
// resumes the import.
func (b *Bridge) migrate() {
	b.mu.Lock()
	wasActive, hooks := b.active, b.beforeImport
	b.mu.Unlock()
	for _, fn := range hooks {
		fn()
	}
	b.mu.Lock()
	b.active = false
	all, written := slices.Collect(maps.Values(b.entries)), maps.Clone(b.written)
	b.mu.Unlock()
	b.file.SetFormat(fileMigrated)

	self := b.cfg.Cluster.Self()
	var own, others []*meshpb.Entry
	for _, e := range all {
		switch {
		case isLocal(e):
		case written[e.Key]:
			own = append(own, e)
		default:
			others = append(others, e)
		}
	}
	// Entries written by this process are up to date, so commit them even if the node joined too recently to be listed
	// as an importer.
	if b.commit(own, "") != nil {
		return
	}
	if len(others) > 0 && !b.sleep(time.Duration(slices.Index(b.cfg.Cluster.Nodes(), self))*turnDelay) {
		return
	}
	err := b.commit(others, self)
	if err == nil && b.cfg.Raft.State().Imports(self) {
		err = b.submit(&meshpb.WriteEntries{Importer: self, ImportDone: true})
	}
	switch {
	case errors.Is(err, placement.ErrNotFound):
		if len(others) > 0 {
			b.cfg.Log.Warn("the cluster switched to store format 2 without this node; discarding its outdated shared.db", "entries", len(others))
		}
	case err != nil:
		return
	case b.cfg.Member && (wasActive || len(others) > 0):
		b.cfg.Log.Info("migrated to store format 2; this node can no longer be downgraded", "entries", len(own)+len(others))
	}
	b.cfg.Store.Unlearn()
	b.mu.Lock()
	defer b.mu.Unlock()
	for key := range b.entries {
		b.forget(key)
	}
}

// commit writes entries to Raft, skipping those that Raft already contains.
func (b *Bridge) commit(entries []*meshpb.Entry, importer string) error {
	for len(entries) > 0 {
		st, write := b.cfg.Raft.State(), &meshpb.WriteEntries{Importer: importer}
		for size := 0; len(entries) > 0 && size < store.BatchSize; entries = entries[1:] {
			if e := entries[0]; state.Newer(e, st.Entry(e.Key)) && e.ExpiresMs > time.Now().UnixMilli() {
				write.Entries, size = append(write.Entries, e), size+proto.Size(e)
			}
		}
		if len(write.Entries) == 0 {
			continue
		}
		if err := b.submit(write); err != nil {
			return err
		}
	}
	return nil
}

// submit retries a command until this node has applied it. It fails only after Close, or with placement.ErrNotFound if
// this node is not listed as an importer.
func (b *Bridge) submit(write *meshpb.WriteEntries) error {
	for {
		res, err := b.cfg.Raft.Submit(b.ctx, &meshpb.Command{Body: &meshpb.Command_WriteEntries{WriteEntries: write}})
		if errors.Is(err, placement.ErrNotFound) {
			return err
		}
		for err == nil {
			if b.cfg.Raft.State().Index() >= res.Index {
				return nil
			}
			if !b.sleep(retryInterval) {
				return b.ctx.Err()
			}
		}
		b.cfg.Log.Debug("entries not imported yet", "err", err)
		if !b.sleep(retryInterval) {
			return b.ctx.Err()
		}
	}
}

// sleep waits for d. It returns false if the Bridge is closed first.
func (b *Bridge) sleep(d time.Duration) bool {
	select {
	case <-b.ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
