// Package files stores, lists, serves and expires the files of rooms: recordings, transcripts and minutes.
//
// The content is in the default storage of recordings, which is the bucket record.s3 or else the record.dir of the node
// that produced it. A replicated index (index.go) says where, so any node in a file's regions can read it (read.go). An
// entry stays in the index until its content has been removed (expire.go), so a deletion also reaches a node that was
// down at the time. A meeting's file on a disk gets a copy on a second node (copies.go, fetch.go), and what it was made
// from is kept until then (safe.go). Files that the index lacks, as after a restore, are added to it (adopt.go). Only
// that needs a quorum.
//
// # Outside effects
//
// A node can freeze before any write, or reach the storage but not its peers. No write to the storage is conditional.
//
//   - Writing a document is fenced by its version, which the writer commits first. If another writer may be active, the
//     listed content is a protected copy, whose path no other version uses (protect.go). The file with the plain name
//     is reconciled with that copy.
//   - A host's edit is reconciled: of two concurrent edits, the earlier becomes a document of its own (revise.go).
//   - Listing a recording is idempotent, and the report with the most samples applies (recording.go).
//   - A copy and an adoption are idempotent. Neither replaces content, or outranks the entry of a file's writer.
//   - Removal is idempotent and reconciled: a tombstone hides whatever is stored later, and has it removed
//     (tombstone.go).
//
// A plain name that a frozen node overwrites within a day is restored within 10 minutes. In an application's room, the
// protected copy is removed after 7 days, or once the plain file has been deleted. Edits need no quorum. If one side of
// a partition deletes a document, the other side's edits are deleted too.
package files

import (
	"context"
	"errors"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"maille/node/blob"
	"maille/node/egress/storage"
	"maille/node/feature"
	"maille/node/limits/destination"
	"maille/node/store"
	filespb "maille/proto/files"
	"maille/proto/livekit"
	"maille/relay/fault"
)

// Service is one node's access to the files. It is safe for concurrent use. Errors are gRPC status errors.
type Service struct {
	deps       feature.Deps
	blobs      *blob.Service
	index      *store.Table[*filespb.File]
	tombstones *store.Table[*filespb.Tombstone]
	manager    Manager
	retry      func(ctx context.Context, room, group string) error
	// bucket is nil without record.s3. It opens the bucket on first use, because that needs a DNS lookup.
	bucket func() (*storage.S3, error)
	opened atomic.Pointer[storage.S3]

	ctx     context.Context // canceled by Close
	cancel  context.CancelFunc
	wg      sync.WaitGroup
	changed changedRooms

	draining atomic.Bool
	copier   copier
	trouble  trouble
}

// New returns a Service. It touches neither the disk nor the bucket.
func New(d feature.Deps, blobs *blob.Service) (*Service, error) {
	unit := d.Faults.Unit(fault.Service, nil)
	bucket, err := storage.NewDefault(d.Config.Record.S3, destination.InUnit(unit, d.Net.DialContext), d.Log)
	if err != nil {
		return nil, err
	}
	s := &Service{deps: d, blobs: blobs, index: openIndex(d.Store), changed: newChangedRooms()}
	s.copier = copier{changed: newChangedRooms(), tasks: tasks{rooms: make(map[string]roomTasks)}}
	s.copier.stale.Add(1)
	s.tombstones = store.NewTable[*filespb.Tombstone](d.Store, tombstoneKind, nil)
	s.manager = Manager{Retention: func(string) time.Duration { return 0 }, CatchUp: func(context.Context) bool { return false }}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	if bucket != nil {
		s.bucket = sync.OnceValues(func() (*storage.S3, error) {
			b, err := storage.OpenS3(storage.Bucket{
				To: new(livekit.S3Upload), Default: bucket, Dial: d.Net.DialContext, Resolve: net.DefaultResolver.LookupHost,
				Proxy: http.ProxyFromEnvironment, Unit: unit, OnWait: func(error) {}, Leave: s.ctx.Done(),
			})
			s.opened.Store(b)
			return b, err
		})
	}
	s.index.Watch(s.onChange)
	s.tombstones.Watch(s.changed.add)
	readMethod.Serve(d.Cluster, s.answerRead)
	copyMethod.Serve(d.Cluster, s.answerCopy)
	d.Problems(s.problems)
	blobs.Track("meeting files", s.backlog)
	return s, nil
}

// Manager knows the rooms whose files expire.
type Manager struct {
	// Retention returns the retention period of a room's new files. It returns 0 for a room that belongs to an
	// application, whose files are never deleted.
	Retention func(room string) time.Duration
	// Deleted reports whether a room's meeting was deleted recently.
	Deleted func(room string) bool
	// CatchUp waits briefly until this node has applied the Raft leader's log, and reports whether it has.
	CatchUp func(context.Context) bool
}

// Manage must be called before Start.
func (s *Service) Manage(m Manager) { s.manager = m }

// OnRetry sets the function that produces failed minutes again. It must mark them as pending and return quickly. Call
// OnRetry before Start.
func (s *Service) OnRetry(fn func(ctx context.Context, room, group string) error) { s.retry = fn }

// Start implements feature.Starter.
func (s *Service) Start() {
	s.deps.Faults.Loop(s.ctx, &s.wg, "file expiry", s.expire)
	s.deps.Faults.Loop(s.ctx, &s.wg, "file copies", s.keepCopies)
}

// Close implements feature.Feature.
func (s *Service) Close() error {
	s.copyLast()
	s.cancel()
	s.wg.Wait()
	if b := s.opened.Load(); b != nil {
		return b.Close()
	}
	return nil
}

// volume is the bucket or this node's directory.
type volume interface {
	Write(ctx context.Context, name string, data []byte) (location string, err error)
	ReadAt(ctx context.Context, name string, p []byte, offset int64) error
	Remove(ctx context.Context, name string) error
	Walk(ctx context.Context, dir string, fn func(storage.Stored)) error
}

// withVolume calls fn with the bucket if f is stored there, and otherwise with this node's directory.
func (s *Service) withVolume(f *filespb.File, fn func(volume) error) error {
	if f.Node != "" {
		dir, err := storage.OpenDirectory(storage.DefaultDir(s.deps.Config))
		if err != nil {
			return err
		}
		defer dir.Close()
		return fn(storage.DurableDirectory{Directory: dir}) // a transcript's journals are removed once it is written
	}
	if s.bucket == nil {
		return errors.New("the file is in a bucket, but this node has no record.s3")
	}
	bucket, err := s.bucket()
	if err != nil {
		return err
	}
	return fn(bucket)
}
