package files

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"strconv"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node/store"
	filespb "maille/proto/files"
)

const (
	indexPrefix = "file/"
	// removalTimeout is how long after a file's expiry the index waits for its node or bucket to remove it. A node
	// that returns later finds the file by its scan.
	removalTimeout = 30 * 24 * time.Hour
	// unmanagedTTL is how long the index lists a file that is never deleted, so that its minutes can be retried.
	unmanagedTTL = 7 * 24 * time.Hour
	// pendingTimeout is how long a file may be pending before its producer is presumed to have failed.
	pendingTimeout = time.Hour

	// roomLimit allows a daily meeting to keep its recording, transcript and minutes for a year.
	roomLimit = 2000
	// admitShare is the part of the quota beyond which no recording starts. The rest is for those that are running.
	admitShare = 0.9
	// unmanagedShare is the part of the quota beyond which the files of applications are not indexed.
	unmanagedShare = 0.5
)

var errNotFound = status.Error(codes.NotFound, "the file does not exist or has expired")

func openIndex(s *store.Store) *store.Table[*filespb.File] {
	return store.NewTable[*filespb.File](s, store.Kind{ // an entry takes about 250 bytes
		Name: "meeting files", Prefix: "file/", MaxEntries: 1_000_000, MaxBytes: 256 << 20, Life: unmanagedTTL,
		Advice: "lower meetings.recording_retention_days",
	}, nil)
}

// roomKeySize is fixed, so that no room's key is a prefix of another's.
const roomKeySize = 32

func roomKey(room string) string {
	sum := sha256.Sum256([]byte(room))
	return hex.EncodeToString(sum[:roomKeySize/2])
}

// Item returns the ID that all formats of a recording, a transcript or minutes share.
func Item(f *filespb.File) string { return f.Group + "-" + strings.ToLower(f.Kind.String()) }

// Name returns the name of a file within its room.
func Name(f *filespb.File) string { return Item(f) + "." + f.Extension }

// Version returns an ID of a file's content. Those of one document have the same length, and increase.
func Version(f *filespb.File) string { return strconv.FormatInt(f.WrittenNs, 36) }

// markKey is the key of a file that has no content.
func markKey(f *filespb.File) string { return roomKey(f.Room) + Name(f) + "/" }

// keyOf differs for each copy of a file, so that a copy which another node has superseded is still removed. In the
// bucket it also differs for each version, so that a node which is behind cannot replace a later entry.
func keyOf(f *filespb.File) string {
	if f.Path == "" {
		return markKey(f)
	}
	key := markKey(f) + "@" + f.Node
	if f.Protected {
		return key + "/" + Version(f) + "/protected"
	}
	if f.Node == "" {
		return key + "/" + Version(f)
	}
	return key
}

func (s *Service) put(f *filespb.File) error {
	if f.ExpiresMs == 0 {
		if s.usage() >= unmanagedShare {
			return nil
		}
		return s.index.Put(keyOf(f), f)
	}
	return s.index.PutFor(keyOf(f), f, s.lifeOf(f))
}

// lifeOf returns how long the entry of a file that expires must last.
func (s *Service) lifeOf(f *filespb.File) time.Duration {
	life := time.UnixMilli(f.ExpiresMs).Sub(s.now())
	if f.Path == "" {
		return life
	}
	return max(life, 0) + removalTimeout
}

func (s *Service) now() time.Time { return s.deps.Cluster.AgreedNow() }

// usage returns the used part of the index's quota.
func (s *Service) usage() float64 {
	for _, u := range s.deps.Store.Usage() {
		if u.Prefix == indexPrefix {
			return max(float64(u.Entries)/float64(u.MaxEntries), float64(u.Bytes)/float64(u.MaxBytes))
		}
	}
	return 0
}

// Admit returns ResourceExhausted if no work that produces files should start in a room.
func (s *Service) Admit(room string) error {
	if len(s.List(room)) >= roomLimit {
		return status.Errorf(codes.ResourceExhausted, "the meeting has %d files; delete some first", roomLimit)
	}
	if s.usage() >= admitShare {
		return status.Error(codes.ResourceExhausted, "the cluster's quota for meeting files is used up; delete some first")
	}
	return nil
}

// gone reports whether a file was deleted or has expired.
func (s *Service) gone(f *filespb.File) bool {
	return f.State == filespb.State_DELETED || s.expired(f) || s.buried(f)
}

func (s *Service) expired(f *filespb.File) bool {
	return f.ExpiresMs != 0 && f.ExpiresMs <= s.now().UnixMilli()
}

// List returns the latest copy of each of a room's files, sorted by Name.
func (s *Service) List(room string) []*filespb.File { return s.latest(s.index.List(roomKey(room))) }

// Get returns the latest copy of the file with the given Name.
func (s *Service) Get(room, name string) (*filespb.File, error) {
	found := s.latest(s.index.List(roomKey(room) + name + "/"))
	if len(found) == 0 {
		return nil, errNotFound
	}
	return found[0], nil
}

// Listed is like Get for the file that d identifies. It returns nil if there is none.
func (s *Service) Listed(d Draft) *filespb.File {
	f, _ := s.Get(d.Room, Name(d.file()))
	return f
}

// compareVersions returns a positive number if a supersedes b, and 0 if they have the same content.
func compareVersions(a, b *filespb.File) int {
	if a.Adopted != b.Adopted && a.Path == b.Path { // the storage's time says nothing about the version
		return compareBools(b.Adopted, a.Adopted)
	}
	return cmp.Or(compareSamples(a, b), cmp.Compare(a.WrittenNs, b.WrittenNs))
}

func compareBools(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

// preferred reports whether to read a instead of b, which is a copy of the same file.
func (s *Service) preferred(a, b *filespb.File) bool {
	order := compareVersions(a, b)
	if a.Kind == filespb.Kind_RECORDING { // a lesser version was built because the other is out of reach
		order = cmp.Or(compareBools(s.Stranded(b), s.Stranded(a)), order)
	}
	if order == 0 {
		order = cmp.Or(compareBools(s.Stranded(b), s.Stranded(a)), compareBools(a.Protected, b.Protected))
	}
	return order > 0
}

// latest returns the preferred copy of each file. It relies on the order of keys, in which the copies are adjacent.
func (s *Service) latest(rows []store.Row[*filespb.File]) (out []*filespb.File) {
	// One path can be listed under several names: by a scan, by v1.3.0, and by its writer.
	best := make(map[string]*filespb.File)
	var live []*filespb.File
	for _, row := range rows {
		if f := row.Value; !s.gone(f) {
			live = append(live, f)
			if other := best[f.Path]; other == nil || s.preferred(f, other) {
				best[f.Path] = f
			}
		}
	}
	for _, f := range live {
		if f.State == filespb.State_PENDING && s.now().Sub(time.Unix(0, f.WrittenNs)) > pendingTimeout {
			f.State = filespb.State_FAILED
		}
		switch last := len(out) - 1; {
		case f.Path != "" && best[f.Path] != f:
		case last < 0 || out[last].Room != f.Room || Name(out[last]) != Name(f):
			out = append(out, f)
		case s.preferred(f, out[last]):
			out[last] = f
		}
	}
	return out
}

// Delete hides all formats of an Item immediately. Their content is removed as soon as its storage is reachable.
func (s *Service) Delete(room, item string) error {
	rows := s.index.List(roomKey(room) + item + ".")
	if len(rows) == 0 {
		return errNotFound
	}
	s.buryItem(rows[0].Value, s.NextVersion(room, rows[0].Value.Group, 0))
	return s.delete(rows)
}

// DeleteAll is like Delete, for all files of a room, including those that are stored later.
func (s *Service) DeleteAll(room string) error {
	s.bury(room, roomKey(room), new(filespb.Tombstone))
	return s.delete(s.index.List(roomKey(room)))
}

func (s *Service) delete(rows []store.Row[*filespb.File]) error {
	for _, row := range rows {
		if row.Value.Path == "" {
			s.index.Delete(row.ID)
			continue
		}
		row.Value.State = filespb.State_DELETED
		if err := s.index.PutFor(row.ID, row.Value, s.lifeOf(row.Value)); err != nil {
			return err
		}
	}
	return nil
}

// Retry has failed minutes produced again.
func (s *Service) Retry(ctx context.Context, room, item string) error {
	found := s.latest(s.index.List(roomKey(room) + item + "."))
	i := slices.IndexFunc(found, func(f *filespb.File) bool { return f.State == filespb.State_FAILED })
	switch {
	case len(found) == 0 || found[0].Kind != filespb.Kind_MINUTES:
		return errNotFound
	case i < 0: // another host was quicker
		return nil
	case s.retry == nil:
		return status.Error(codes.FailedPrecondition, "minutes are not configured on this node")
	}
	return s.retry(ctx, room, found[i].Group)
}
