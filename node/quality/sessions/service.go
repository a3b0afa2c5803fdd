package sessions

import (
	"cmp"
	"context"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/types/known/timestamppb"

	"maille/node/config"
	"maille/node/feature"
	"maille/node/quality/sessions/archive"
	"maille/node/store"
	"maille/proto/livekit"
	pb "maille/proto/sessions"
	"maille/relay/fault"
)

// closeTimeout is how long a shutdown waits for the last checkpoint.
const closeTimeout = 2 * time.Second

// Service is one node's session history. It is safe for concurrent use.
type Service struct {
	deps     feature.Deps
	off      bool
	metrics  *Metrics
	disk     *disk
	refusals *refusals
	erasures *store.Table[*pb.Erasure]
	// erasuresApplied is cleared when the table changes.
	erasuresApplied atomic.Bool
	holders         *store.Table[*timestamppb.Timestamp]
	holdsHistory    atomic.Bool

	ctx    context.Context // canceled by Close
	cancel context.CancelFunc
	wg     sync.WaitGroup

	mu sync.Mutex // guards the fields below; it is never held during I/O, or while locking a Recorder
	// recorders holds the live sessions and the ended ones that are not yet on disk, by part.Key.
	recorders map[string]*Recorder
	queued    map[archive.Series]int // the number of ended ones
}

// New returns a node's session history. It does not use the disk, so that a bad disk cannot fail the node's start.
func New(d feature.Deps) (*Service, error) {
	c, defaults := d.Config.History, config.Default().History
	s := &Service{
		deps: d, off: c.Enabled.Off, metrics: NewMetrics(), refusals: newRefusals(),
		erasures:  store.NewTable[*pb.Erasure](d.Store, erasureKind, nil),
		holders:   store.NewTable[*timestamppb.Timestamp](d.Store, holderKind, nil),
		recorders: make(map[string]*Recorder), queued: make(map[archive.Series]int),
	}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	files := archive.Config{Dir: filepath.Join(d.Config.DataDir, "history"), Probe: archive.Probe, Faults: d.Faults}
	if !s.off {
		files.Retention = time.Duration(cmp.Or(c.RetentionDays, defaults.RetentionDays)) * 24 * time.Hour
		files.MaxSize = int64(cmp.Or(c.MaxSizeMB, defaults.MaxSizeMB)) << 20
	}
	s.disk = newDisk(s, files)
	s.erasures.Watch(func(string) { s.erasuresApplied.Store(false) })
	queryMethod.Serve(d.Cluster, s.answer)
	eraseMethod.Serve(d.Cluster, s.confirmErasure)
	refusalMethod.Serve(d.Cluster, s.acceptRefusal)
	d.Problems(s.disk.health.problems)
	d.Metrics(s.metrics)
	d.Events.SubscribeConnections((&connections{service: s}).observe)
	return s, nil
}

// Start implements feature.Starter.
func (s *Service) Start() {
	s.deps.Faults.Loop(s.ctx, &s.wg, "session history", s.disk.run)
	s.deps.Faults.Loop(s.ctx, &s.wg, "refused joins", s.forwardRefusals)
}

// Close ends and stores the live sessions. If the disk is stalled, it returns after closeTimeout, and the goroutine that
// waits for the disk exits later.
func (s *Service) Close() error {
	for _, r := range s.allRecorders() {
		r.End(livekit.DisconnectReason_SERVER_SHUTDOWN.String())
	}
	s.cancel()
	done := make(chan struct{})
	fault.Critical(nil, func() {
		s.wg.Wait()
		close(done)
	})
	select {
	case <-done:
	case <-time.After(closeTimeout):
		s.deps.Log.Warn("the latest session history is lost, because the disk is too slow")
	}
	s.announce(0)
	return nil
}

// allRecorders returns the recorders in the order of their keys, in which neighbours share pages on disk.
func (s *Service) allRecorders() []*Recorder {
	s.mu.Lock()
	all := slices.Collect(maps.Values(s.recorders))
	s.mu.Unlock()
	slices.SortFunc(all, func(a, b *Recorder) int { return cmp.Compare(a.key, b.key) })
	return all
}
