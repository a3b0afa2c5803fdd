package files

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/status"

	"maille/mesh/view"
	"maille/node/blob"
	"maille/node/cluster"
	"maille/node/egress/storage"
	"maille/node/store"
	"maille/node/util/pause"
	filespb "maille/proto/files"
	"maille/relay/fault"
)

// Each node sees to it that the meeting service's files on its disk are also on another's, and fetches those that its
// own disk has lost.

const (
	// lossTimeout is how long a node must be down until its copies are replaced. It outlasts a reboot.
	lossTimeout = 5 * time.Minute
	// copyInterval is how often a node looks for failed nodes and for copies to retry.
	copyInterval = time.Second
	// patienceInterval is how often the whole index is reviewed while files wait for a node that is down.
	patienceInterval = 30 * time.Second
	// copyShare is the part of the index's quota beyond which no copy is made, so that recordings can still start.
	copyShare = 0.8
	// lastCopyTimeout is for the recordings and transcripts that a node finishes while it shuts down.
	lastCopyTimeout = 5 * time.Second
	// drainInterval is how often a drain checks whether the copies are complete.
	drainInterval = 100 * time.Millisecond
)

var errIndexFull = errors.New("the cluster's quota for meeting files is nearly used up")

// copier is the state of keepCopies.
type copier struct {
	tasks   tasks
	changed changedRooms
	// stale counts the requests for a review of the whole index that have yet to be completed.
	stale atomic.Int64
	// owns is set once this node has had a file, which with a bucket it never does. Only the loop uses it.
	owns bool
}

func (s *Service) holders() holders {
	c := s.deps.Cluster
	down := func(node string) bool { return !c.Health(node).Alive() }
	h := holders{alive: slices.DeleteFunc(c.Nodes(), down), draining: s.draining.Load()}
	for _, n := range c.Members().Nodes {
		if n.State == view.Serving && slices.Contains(h.alive, n.Name) {
			h.serving = append(h.serving, n.Name)
		}
	}
	slices.Sort(h.serving)
	h.recentNs = s.now().Add(-lossTimeout).UnixNano()
	h.lost = func(node string) bool { return c.Health(node).DownFor(lossTimeout, time.Now()) }
	return h
}

// keepCopies finds and runs the tasks until the Service is closed.
func (s *Service) keepCopies() {
	c, unit := &s.copier, s.deps.Faults.Unit(fault.Service, nil)
	var running sync.WaitGroup
	defer running.Wait()
	tick := time.NewTicker(copyInterval)
	defer tick.Stop()
	var before holders
	var verified, reviewed time.Time
	for waiting := false; ; {
		requests, rooms, h := c.stale.Load(), c.changed.peek(), s.holders()
		verify := time.Since(verified) >= sweepInterval
		changed := requests > 0 || !slices.Equal(h.serving, before.serving) || !slices.Equal(h.alive, before.alive)
		if verify || requests > 0 || c.owns && changed || waiting && time.Since(reviewed) >= patienceInterval {
			waiting = s.reviewAll(h, verify, changed)
			if before, reviewed = h, time.Now(); verify {
				verified = reviewed
			}
			c.stale.Add(-requests)
		}
		for room := range rooms {
			waiting = s.review(room, s.index.List(room), h, true, false) || waiting
		}
		c.changed.done(rooms)
		for _, t := range c.tasks.start() {
			unit.Go(&running, func() {
				err := fault.ErrPanic
				_ = unit.Do(func() { err = s.perform(t) })
				c.tasks.conclude(t, err, time.Now())
				c.changed.add(roomKey(t.file.Room))
			})
		}
		select {
		case now := <-tick.C:
			c.tasks.requeue(now)
		case <-c.changed.wake:
		case <-s.ctx.Done():
			return
		}
	}
}

// reviewAll is like review, for all rooms.
func (s *Service) reviewAll(h holders, verify, retry bool) (waiting bool) {
	rooms := make(map[string][]store.Row[*filespb.File])
	s.copier.tasks.each(func(room string, _ *task) { rooms[room] = nil })
	for _, row := range s.index.List("") {
		room := row.ID[:min(len(row.ID), roomKeySize)]
		rooms[room] = append(rooms[room], row)
	}
	for room, rows := range rooms {
		waiting = s.review(room, rows, h, verify, retry) || waiting
	}
	return waiting
}

// review replaces the tasks of a roomKey, and reports whether some need patience. verify also checks the disk.
func (s *Service) review(room string, rows []store.Row[*filespb.File], h holders, verify, retry bool) (waiting bool) {
	self, queue, next := s.deps.Cluster.Self(), &s.copier.tasks, make(roomTasks)
	own := func(row store.Row[*filespb.File]) bool { return row.Value.Node == self && row.Value.ExpiresMs != 0 }
	byName := make(map[string][]*filespb.File)
	if slices.ContainsFunc(rows, own) && s.manager.Retention(rows[0].Value.Room) > 0 {
		s.copier.owns = true
		for _, row := range rows {
			if f := row.Value; f.Path != "" && !s.gone(f) {
				byName[Name(f)] = append(byName[Name(f)], f)
			}
		}
	}
	for _, all := range byName {
		for _, f := range all {
			if f.Node != self || f.ExpiresMs == 0 {
				continue
			}
			n := needOf(f, all, h)
			if (verify || n != needsNothing || queue.needs(room, keyOf(f), needsContent)) && s.lacks(f) {
				n = needsContent
			}
			if n != needsNothing {
				next[keyOf(f)], waiting = &task{file: f, need: n}, waiting || n == needsPatience
			}
		}
	}
	queue.replace(room, next, retry)
	return waiting
}

// lacks reports whether this node's disk has lost the content of one of its entries.
func (s *Service) lacks(f *filespb.File) bool {
	dir, err := storage.OpenDirectory(storage.DefaultDir(s.deps.Config))
	if err != nil {
		return false
	}
	defer dir.Close()
	size, err := dir.StoredSize(s.ctx, f.Path)
	return err == nil && size == 0 && f.Size > 0
}

func (s *Service) perform(t *task) error {
	f := t.file
	if t.need == needsContent {
		return s.refetch(f)
	}
	if s.usage() >= copyShare {
		return errIndexFull
	}
	err := blob.ErrNoRecipient
	for _, node := range s.blobs.Recipients(f.Room, f.Regions) {
		if _, err = copyMethod.Call(s.ctx, s.deps.Cluster, node, cluster.Scope{}, &filespb.CopyRequest{Key: keyOf(f)}); err == nil {
			return nil
		}
		err = status.Errorf(status.Code(err), "node %s: %s", node, status.Convert(err).Message())
	}
	return err
}

// backlog counts a review that is due as one file, because it may find some.
func (s *Service) backlog() blob.Backlog {
	c := &s.copier
	unreviewed := c.stale.Load() > 0 || len(c.changed.peek()) > 0
	b := c.tasks.backlog()
	if unreviewed {
		b.Copying = max(b.Copying, 1)
	}
	return b
}

// Drain implements feature.Drainer. It waits until each file has a copy on a serving node, or no node takes it. A
// draining node cannot know whether it will return, so it keeps its own.
func (s *Service) Drain(ctx context.Context, _ time.Duration) {
	s.setDraining(true)
	s.awaitCopies(ctx)
}

// Undrain implements feature.Drainer.
func (s *Service) Undrain() { s.setDraining(false) }

func (s *Service) setDraining(draining bool) {
	s.draining.Store(draining)
	s.copier.stale.Add(1)
	wake(s.copier.changed.wake)
}

func (s *Service) awaitCopies(ctx context.Context) {
	for s.backlog().Copying > 0 && pause.For(ctx, drainInterval) {
	}
}

// copyLast copies what a draining node has finished since its drain.
func (s *Service) copyLast() {
	if s.draining.Load() {
		ctx, cancel := context.WithTimeout(s.ctx, lastCopyTimeout)
		defer cancel()
		s.awaitCopies(ctx)
	}
}
