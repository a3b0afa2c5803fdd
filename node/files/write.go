package files

import (
	"context"
	"path"
	"regexp"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	filespb "maille/proto/files"
)

// Draft describes a file. Room, Group, Kind and Extension identify it.
type Draft struct {
	// Group is the ID of the job that produces the file. It consists of letters, digits, "_" and "-".
	Room, Group string
	Kind        filespb.Kind
	Extension   string // without the dot
	Started     time.Time
	Duration    time.Duration
	// Regions lists the regions in which the content may be read. Empty means all.
	Regions []string
	// Version orders the writes of a document. A writer that can be replaced commits it before it starts; see
	// NextVersion. If it is 0, the write is the latest.
	Version int64
	// Contested means that the writer of an earlier version may still be active.
	Contested bool
	// Lineage is what an edition replaces; see Revise. If it is nil, that is the version which is listed at the write.
	Lineage *filespb.Lineage
}

// file returns an entry with the fields that identify it.
func (d Draft) file() *filespb.File {
	return &filespb.File{Room: d.Room, Group: d.Group, Kind: d.Kind, Extension: d.Extension, WrittenNs: d.Version}
}

// Errors of Write and Mark.
var (
	ErrDeleted    = status.Error(codes.NotFound, "the file was deleted")
	ErrSuperseded = status.Error(codes.Aborted, "a later version of the file is already stored")
)

// topDir holds the directories of the rooms.
const topDir = "meetings"

// plainName matches the room names that are usable as directory names on any storage.
var plainName = regexp.MustCompile(`^[\pL\pN_][\pL\pN_ .@-]{0,59}$`)

// Dir returns the directory of a room's files, relative to the directory of the room's scope.
func Dir(room string) string {
	if !plainName.MatchString(room) {
		room = roomKey(room)
	}
	return path.Join(topDir, room)
}

func (s *Service) scopedDir(room string) string {
	if scope := s.deps.Config.Current().Scopes.OfRoom(room); scope != nil {
		return path.Join(scope.Name, Dir(room))
	}
	return Dir(room)
}

// NextVersion returns a Draft.Version that is later than the given one, and than those of all editions of a group.
func (s *Service) NextVersion(room, group string, after int64) int64 {
	for _, row := range s.index.List(roomKey(room) + Original.Of(group)) { // their nodes' clocks may be ahead
		after = max(after, row.Value.WrittenNs)
	}
	for _, row := range s.tombstones.List(itemPrefix(room) + Original.Of(group)) {
		after = max(after, row.Value.ThroughNs)
	}
	return max(s.now().UnixNano(), after+1)
}

// describe returns the index entry of a file that this node stores now.
func (s *Service) describe(d Draft) *filespb.File {
	if d.Started.IsZero() {
		d.Started = s.now()
	}
	if d.Version == 0 {
		d.Version = s.NextVersion(d.Room, d.Group, 0)
	}
	f := d.file()
	f.Regions, f.StartedNs, f.DurationNs = d.Regions, d.Started.UnixNano(), int64(d.Duration)
	f.Lineage = d.Lineage
	if s.bucket == nil {
		f.Node = s.deps.Cluster.Self()
	}
	if retention := s.manager.Retention(d.Room); retention > 0 {
		f.ExpiresMs = d.Started.Add(d.Duration).Add(retention).UnixMilli()
	}
	return f
}

// checkWanted spares the storage a write that this node already knows to be obsolete.
func (s *Service) checkWanted(f *filespb.File) error {
	if s.buried(f) {
		return ErrDeleted
	}
	listed, _ := s.Get(f.Room, Name(f))
	if listed.GetWrittenNs() > f.WrittenNs && !listed.Adopted {
		return ErrSuperseded
	}
	return nil
}

// Write stores or replaces a file, and returns its index entry and its absolute path or URL. It retries an unavailable
// bucket until ctx is done.
func (s *Service) Write(ctx context.Context, d Draft, data []byte) (f *filespb.File, location string, err error) {
	f = s.describe(d)
	if !s.InRegion(f) {
		return nil, "", regionError(f)
	}
	edition := EditionOf(d.Group) != Original
	if edition && f.Lineage == nil {
		f.Lineage = s.lineage(f)
	}
	if err := s.checkWanted(f); err != nil {
		return nil, "", err
	}
	f.Path, f.Size = path.Join(s.scopedDir(d.Room), Name(f)), int64(len(data))
	copies := []*filespb.File{f}
	if d.Contested || edition { // any node can be writing a host's earlier edit
		copies = []*filespb.File{s.protectedCopy(f), f}
	}
	err = s.withVolume(f, func(v volume) (err error) {
		for _, c := range copies {
			if location, err = v.Write(ctx, c.Path, data); err != nil {
				return err
			}
		}
		for _, c := range copies {
			if err := s.put(c); err != nil { // the content stays, because it may have replaced a listed version
				return err
			}
		}
		return nil
	})
	if err != nil {
		return nil, "", status.Errorf(codes.Unavailable, "cannot store %s: %s", Name(f), status.Convert(err).Message())
	}
	if mark, _ := s.index.Get(markKey(f)); mark.GetWrittenNs() <= f.WrittenNs {
		s.index.Delete(markKey(f))
	}
	return f, location, nil
}

// AwaitCommit waits until Raft has committed the entries that this node has written for a file.
func (s *Service) AwaitCommit(ctx context.Context, d Draft) error {
	for _, row := range s.index.List(markKey(d.file())) {
		if row.Value.WrittenNs == d.Version && !s.index.AwaitCommit(ctx, row.ID) {
			return status.Errorf(codes.Unavailable, "cannot list %s without a quorum; retry", Name(row.Value))
		}
	}
	return nil
}

// Mark lists a file as pending or failed until Write stores its content.
func (s *Service) Mark(d Draft, state filespb.State) error {
	f := s.describe(d)
	f.State, f.Node = state, ""
	if err := s.checkWanted(f); err != nil {
		return err
	}
	return s.put(f)
}
