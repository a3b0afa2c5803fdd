package legacy

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/cluster"
	"maille/node/store"
	"maille/placement"
	"maille/placement/state"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

const (
	// retryInterval is the delay after a failed command.
	retryInterval = time.Second
	// turnDelay staggers the imports: each node waits this much longer than the previous one. By then its entries are
	// usually in Raft already, so they pass through the log once instead of once per node.
	turnDelay = 500 * time.Millisecond
)

// Config configures an Importer.
type Config struct {
	File    *File
	Cluster *cluster.Cluster
	Raft    cluster.Log
	Store   *store.Store
	Outbox  Outbox
	Log     *slog.Logger
}

// Importer moves the contents of a File to Raft and to the outbox. If the node stops before it has finished, the next
// start resumes the import.
type Importer struct {
	cfg    Config
	ctx    context.Context // canceled by Close
	cancel context.CancelFunc
	wg     sync.WaitGroup
}

// NewImporter passes this node's webhooks to the outbox, which must not have started, and must be closed last.
func NewImporter(cfg Config) *Importer {
	im := &Importer{cfg: cfg}
	im.ctx, im.cancel = context.WithCancel(context.Background())
	im.adoptOwnWebhooks()
	return im
}

// Start runs the import in the background.
func (im *Importer) Start() { fault.Critical(&im.wg, im.run) }

// Close interrupts the import.
func (im *Importer) Close() error {
	im.cancel()
	im.wg.Wait()
	return nil
}

func (im *Importer) run() {
	file := im.cfg.File
	if !im.awaitFormat() {
		return
	}
	err := im.importEntries()
	switch {
	case errors.Is(err, placement.ErrNotFound) && len(file.entries) > 0:
		im.cfg.Log.Warn("the cluster has left store format 1 without this node; discarding its outdated shared.db", "entries", len(file.entries))
	case im.ctx.Err() != nil:
		return
	case len(file.entries) > 0:
		im.cfg.Log.Info("imported shared.db", "entries", len(file.entries))
	}
	if file.migrated {
		return
	}
	im.cfg.Store.Unlearn()
	if !im.adoptAbandonedWebhooks() {
		return
	}
	if err := file.empty(); err != nil {
		im.cfg.Log.Warn("shared.db was imported, but not emptied; the next start retries", "err", err)
	}
}

// awaitFormat waits until Raft has store format 2. It returns false if the Importer is closed first.
func (im *Importer) awaitFormat() bool {
	switched, signal := context.WithCancel(im.ctx)
	defer signal()
	defer im.cfg.Raft.Watch(func(s *state.State) {
		if s.Format() >= 2 {
			signal()
		}
	})()
	<-switched.Done()
	return im.ctx.Err() == nil
}

// importEntries commits the entries that Raft lacks, and removes this node from the importers.
func (im *Importer) importEntries() error {
	self, entries := im.cfg.Cluster.Self(), im.cfg.File.entries
	if len(entries) > 0 && !im.sleep(time.Duration(slices.Index(im.cfg.Cluster.Nodes(), self))*turnDelay) {
		return im.ctx.Err()
	}
	for len(entries) > 0 {
		st, write := im.cfg.Raft.State(), &meshpb.WriteEntries{Importer: self}
		for size := 0; len(entries) > 0 && size < store.BatchSize; entries = entries[1:] {
			if e := entries[0]; state.Newer(e, st.Entry(e.Key)) {
				write.Entries, size = append(write.Entries, e), size+proto.Size(e)
			}
		}
		if len(write.Entries) == 0 {
			continue
		}
		if err := im.submit(write); err != nil {
			return err
		}
	}
	if !im.cfg.Raft.State().Imports(self) {
		return nil
	}
	err := im.submit(&meshpb.WriteEntries{Importer: self, ImportDone: true})
	if errors.Is(err, placement.ErrNotFound) { // an earlier attempt has succeeded
		return nil
	}
	return err
}

// submit retries a command until this node has applied it. It fails only after Close, or with placement.ErrNotFound if
// this node is not listed as an importer.
func (im *Importer) submit(write *meshpb.WriteEntries) error {
	for {
		res, err := im.cfg.Raft.Submit(im.ctx, &meshpb.Command{Body: &meshpb.Command_WriteEntries{WriteEntries: write}})
		if errors.Is(err, placement.ErrNotFound) {
			return err
		}
		for err == nil {
			if im.cfg.Raft.State().Index() >= res.Index {
				return nil
			}
			if !im.sleep(retryInterval) {
				return im.ctx.Err()
			}
		}
		im.cfg.Log.Debug("entries not imported yet", "err", err)
		if !im.sleep(retryInterval) {
			return im.ctx.Err()
		}
	}
}

// sleep waits for d. It returns false if the Importer is closed first.
func (im *Importer) sleep(d time.Duration) bool {
	select {
	case <-im.ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
