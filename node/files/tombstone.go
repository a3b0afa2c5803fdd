package files

import (
	"path"
	"slices"
	"time"

	"maille/node/store"
	filespb "maille/proto/files"
)

// A node that was frozen, cut off or down can store a file after its deletion. A tombstone hides such a file, and the
// sweep removes it. Its key starts with the roomKey, and names the room, an item, a file name or a recording.

// tombstoneKind's Life covers the 7 days in which a node can finish a recording or a transcript, and the purge of its
// chunks. The tombstone of a deletion also lasts for the retention period, after which an adopted file has expired.
var tombstoneKind = store.Kind{ // an entry takes about 100 bytes
	Name: "deleted meeting files", Prefix: "filedeleted/", MaxEntries: 500_000, MaxBytes: 64 << 20,
	Life: 9 * 24 * time.Hour,
}

func itemPrefix(room string) string { return roomKey(room) + "/item/" }

func egressKey(room, egressID string) string { return roomKey(room) + "/egress/" + egressID }

// itemKey identifies a recording's file by its name, which is all that a scan knows.
func itemKey(f *filespb.File) string {
	if f.Kind == filespb.Kind_RECORDING {
		return itemPrefix(f.Room) + path.Base(plainPath(f))
	}
	return itemPrefix(f.Room) + Item(f)
}

// originalKey is the itemKey of the original of a document's edition.
func originalKey(f *filespb.File) string {
	return itemPrefix(f.Room) + Item(&filespb.File{Group: Original.Of(f.Group), Kind: f.Kind})
}

// recordingKeys identify the recording to which a file belongs: by its egress ID, and by the random part of its names.
func recordingKeys(f *filespb.File) (keys []string) {
	if f.Kind != filespb.Kind_RECORDING {
		return nil
	}
	if id := EgressID(f); id != "" {
		keys = append(keys, egressKey(f.Room, id))
	}
	if m := recordingName.FindStringSubmatch(path.Base(plainPath(f))); m != nil {
		keys = append(keys, roomKey(f.Room)+"/name/"+m[1])
	}
	return keys
}

// buried reports whether a tombstone covers a file.
func (s *Service) buried(f *filespb.File) bool {
	if s.tombstones.CountUnder(roomKey(f.Room)) == 0 {
		return false
	}
	keys := append(recordingKeys(f), roomKey(f.Room), itemKey(f), originalKey(f))
	if f.ConflictOf != "" {
		edition := &filespb.File{Room: f.Room, Group: f.ConflictOf, Kind: f.Kind}
		keys = append(keys, itemKey(edition), originalKey(edition))
	}
	// An edit of a deleted version is deleted with it, however late it was saved.
	oldest := slices.Min(append([]int64{f.WrittenNs}, f.Lineage.GetVersionsNs()...))
	return slices.ContainsFunc(keys, func(key string) bool {
		t, ok := s.tombstones.Get(key)
		return ok && (t.ThroughNs == 0 || oldest <= t.ThroughNs) && !slices.Contains(t.Spared, f.Group)
	})
}

// Deleted reports whether a document, or its room's files, were deleted.
func (s *Service) Deleted(d Draft) bool { return s.buried(d.file()) }

// Discarded reports whether a recording was deleted or has expired, so that no further file of it is wanted.
func (s *Service) Discarded(room, egressID string) bool {
	_, roomDeleted := s.tombstones.Get(roomKey(room))
	_, deleted := s.tombstones.Get(egressKey(room, egressID))
	return roomDeleted || deleted
}

// bury never fails the deletion of the files that exist.
func (s *Service) bury(room, key string, t *filespb.Tombstone) {
	life := tombstoneKind.Life + s.manager.Retention(room)
	if err := s.tombstones.PutFor(key, t, life); err != nil {
		s.deps.Log.Error("cannot remember a deletion, so a node that is behind can undo it", "room", room, "err", err)
	}
}

// buryItem covers an edition only up to a version, because a host can edit the original again.
func (s *Service) buryItem(f *filespb.File, throughNs int64) {
	if EditionOf(f.Group) == Original {
		throughNs = 0
	}
	spared := conflictCopies(s.latest(s.documentRows(f)), f)
	s.bury(f.Room, itemKey(f), &filespb.Tombstone{ThroughNs: throughNs, Spared: spared})
}

// DiscardRest is for a file of an ended recording, after Delete. Unless another of its files is still listed, the whole
// recording counts as deleted, including the parts that nodes have yet to finish.
func (s *Service) DiscardRest(f *filespb.File) {
	keys := recordingKeys(f)
	for _, other := range s.List(f.Room) {
		if slices.ContainsFunc(recordingKeys(other), func(key string) bool { return slices.Contains(keys, key) }) {
			return
		}
	}
	for _, key := range keys {
		s.bury(f.Room, key, new(filespb.Tombstone))
	}
}

// buryExpired discards the recording of a file if even its end has expired.
func (s *Service) buryExpired(f *filespb.File) {
	ended, retention := f.Part.GetRecordingEndedNs(), s.manager.Retention(f.Room)
	if ended != 0 && retention > 0 && s.now().Sub(time.Unix(0, ended)) >= retention && !s.buried(f) {
		s.DiscardRest(f)
	}
}
