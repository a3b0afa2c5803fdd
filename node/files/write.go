package files

import (
	"context"
	"path"
	"regexp"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	filespb "maille/proto/files"
	"maille/proto/livekit"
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
}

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

// describe returns the index entry of a file that this node stores now.
func (s *Service) describe(d Draft) *filespb.File {
	now := s.deps.Cluster.Now()
	if d.Started.IsZero() {
		d.Started = now
	}
	f := &filespb.File{
		Room: d.Room, Group: d.Group, Kind: d.Kind, Extension: d.Extension, Regions: d.Regions,
		StartedNs: d.Started.UnixNano(), DurationNs: int64(d.Duration), WrittenNs: now.UnixNano(),
	}
	if previous, err := s.Get(d.Room, Name(f)); err == nil { // its node's clock may be ahead
		f.WrittenNs = max(f.WrittenNs, previous.WrittenNs+1)
	}
	if s.bucket == nil {
		f.Node = s.deps.Cluster.Self()
	}
	if retention := s.manager.Retention(d.Room); retention > 0 {
		f.ExpiresMs = d.Started.Add(d.Duration).Add(retention).UnixMilli()
	}
	return f
}

// Write stores or replaces a file, and returns its index entry and its absolute path or URL. It retries an unavailable
// bucket until ctx is done.
func (s *Service) Write(ctx context.Context, d Draft, data []byte) (f *filespb.File, location string, err error) {
	f = s.describe(d)
	if !s.InRegion(f) {
		return nil, "", regionError(f)
	}
	f.Path, f.Size = path.Join(s.scopedDir(d.Room), Name(f)), int64(len(data))
	err = s.withVolume(f, func(v volume) (err error) {
		if location, err = v.Write(ctx, f.Path, data); err != nil {
			return err
		}
		if err = s.put(f); err != nil && f.ExpiresMs != 0 { // nothing else would ever delete it
			_ = v.Remove(ctx, f.Path)
		}
		return err
	})
	if err != nil {
		return nil, "", status.Errorf(codes.Unavailable, "cannot store %s: %s", Name(f), status.Convert(err).Message())
	}
	s.index.Delete(markKey(f))
	return f, location, nil
}

// Mark lists a file as pending or failed until Write stores its content.
func (s *Service) Mark(d Draft, state filespb.State) error {
	f := s.describe(d)
	f.State, f.Node = state, ""
	return s.put(f)
}

// RecordingGroup returns the group of one file of a recording, which can have several after a failover.
func RecordingGroup(egressID string, startedNs int64) string {
	return egressID + "_" + strconv.FormatInt(startedNs, 36)
}

// AddRecording indexes a recording that this node has just written to the default storage, if it is in the Dir of a
// managed room. Any other recording belongs to the backend that chose its path.
func (s *Service) AddRecording(room, egressID string, file *livekit.FileInfo, regions []string) {
	if s.manager.Retention(room) == 0 || path.Dir(file.Filename) != s.scopedDir(room) {
		return
	}
	f := s.describe(Draft{
		Room: room, Group: RecordingGroup(egressID, file.StartedAt), Extension: strings.TrimPrefix(path.Ext(file.Filename), "."),
		Kind: filespb.Kind_RECORDING, Started: time.Unix(0, file.StartedAt), Duration: time.Duration(file.Duration), Regions: regions,
	})
	f.Path, f.Size = file.Filename, file.Size
	for _, row := range s.index.List(roomKey(room) + adoptedPrefix) { // a scan may have been quicker
		if row.Value.Path == f.Path {
			s.index.Delete(row.ID)
		}
	}
	if err := s.put(f); err != nil {
		s.deps.Log.Error("cannot index a recording, so it is not listed until the quota allows it", "room", room, "path", f.Path, "err", err)
	}
}
