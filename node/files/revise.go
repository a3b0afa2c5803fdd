package files

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/store"
	filespb "maille/proto/files"
)

// Revising a document needs no quorum, so two nodes can each replace the same version. The later result is the
// document. Each version lists those that it replaces, and one that no other lists becomes a document of its own: a
// conflict copy.

const (
	// lineageLimit keeps an index entry below 1 KiB. An older version is in the lineage of those in between.
	lineageLimit = 32
	// versionJitter keeps two nodes that are behind the same version from choosing the same next one.
	versionJitter = time.Millisecond
	// lastExtension is the format that a writer stores last. A version that lacks it was never saved.
	lastExtension = "json"
)

// Revise runs a read-modify-write of the edition that d identifies, while no other runs on this node. change reads the
// document, and writes each format with the Version and Lineage of the Draft that it receives.
func (s *Service) Revise(ctx context.Context, d Draft, change func(Draft) error) error {
	_, err := store.Transact(ctx, s.deps.Store, func(tx *store.Tx) (none struct{}, err error) {
		if err := tx.Lock(ctx, "document", d.Room); err != nil {
			return none, err
		}
		d.Lineage = s.lineage(d.file())
		d.Version = s.NextVersion(d.Room, d.Group, 0) + rand.Int64N(int64(versionJitter))
		return none, change(d)
	})
	return err
}

// lineage returns the versions that a write of f replaces now: the listed one, and those that it has replaced.
func (s *Service) lineage(f *filespb.File) *filespb.Lineage {
	rows := slices.DeleteFunc(s.index.List(markKey(f)), func(row store.Row[*filespb.File]) bool {
		return row.Value.Path == "" || s.gone(row.Value)
	})
	var versions []int64
	for _, listed := range s.latest(rows) {
		versions = append(versions, listed.Lineage.GetVersionsNs()...)
		for _, row := range rows {
			if row.Value == listed || replaces(listed, row.Value) {
				versions = append(versions, row.Value.WrittenNs)
			}
		}
	}
	slices.Sort(versions)
	versions = slices.Compact(versions)
	return &filespb.Lineage{VersionsNs: versions[max(len(versions)-lineageLimit, 0):]}
}

// replaces reports whether the writer of a knew b. v1.3.0 stored no lineage, and is presumed to have known all earlier ones.
func replaces(a, b *filespb.File) bool {
	if a.Lineage == nil {
		return a.Path != "" && !a.Adopted && Item(a) == Item(b) && a.WrittenNs > b.WrittenNs
	}
	return slices.Contains(a.Lineage.VersionsNs, b.WrittenNs)
}

// documentRows returns the entries of all editions and conflict copies of f's document.
func (s *Service) documentRows(f *filespb.File) []store.Row[*filespb.File] {
	rows := s.index.List(roomKey(f.Room) + Original.Of(f.Group))
	return slices.DeleteFunc(rows, func(row store.Row[*filespb.File]) bool { return row.Value.Kind != f.Kind })
}

// conflicts reports whether f has lost to a version whose writer did not know it. listed may be nil.
func (s *Service) conflicts(f, listed *filespb.File) bool {
	if !f.Protected || f.Lineage == nil || listed.GetPath() == "" || listed.WrittenNs <= f.WrittenNs {
		return false
	}
	return !slices.ContainsFunc(s.documentRows(f), func(row store.Row[*filespb.File]) bool {
		return replaces(row.Value, f)
	})
}

// listConflictCopy moves an entry to the group ID-VERSION. The content stays where it is.
func (s *Service) listConflictCopy(row store.Row[*filespb.File]) error {
	f, saved := row.Value, false
	var ancestors []store.Row[*filespb.File]
	for _, other := range s.documentRows(f) {
		saved = saved || other.Value.WrittenNs == f.WrittenNs && other.Value.Extension == lastExtension
		if other.Value.Protected && replaces(f, other.Value) {
			ancestors = append(ancestors, other)
		}
	}
	if !saved { // or that entry has yet to arrive
		return nil
	}
	c := proto.CloneOf(f)
	c.Group, c.ConflictOf = Original.Of(f.Group)+"-"+Version(f), f.Group
	c.Protected = false // it has no plain name to restore
	if err := s.put(c); err != nil {
		return err
	}
	s.index.Delete(row.ID)
	s.deps.Log.Warn("a document was changed through two nodes; the earlier change is listed as a second document",
		"room", f.Room, "document", Name(f), "second", Name(c))
	return s.delete(ancestors) // they would conflict too, once a host has deleted the copy
}

// conflictCopies returns the groups of the conflict copies among the listed files, other than f's own.
func conflictCopies(listed []*filespb.File, f *filespb.File) (groups []string) {
	for _, other := range listed {
		if other.ConflictOf != "" && other.Group != f.Group {
			groups = append(groups, other.Group)
		}
	}
	return slices.Compact(groups)
}
