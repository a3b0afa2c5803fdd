package files

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"path"
	"strings"
	"time"

	"maille/node/egress"
	"maille/node/egress/timeline"
	filespb "maille/proto/files"
)

// gapLimit keeps an index entry below 1 KiB. Shorter gaps only count towards the total.
const gapLimit = 32

// recordingGroup depends only on the file's name, because its start can change when a node completes it, and two parts
// can have the same start.
func recordingGroup(egressID, filename string) string {
	sum := sha256.Sum256([]byte(path.Base(filename)))
	return egressID + "_" + hex.EncodeToString(sum[:6])
}

// EgressID returns the ID of the recording to which a file belongs. It is empty if a scan has found the file.
func EgressID(f *filespb.File) string {
	if f.Kind != filespb.Kind_RECORDING || strings.HasPrefix(f.Group, adoptedPrefix) {
		return ""
	}
	return f.Group[:max(strings.LastIndex(f.Group, "_"), 0)]
}

// Timeline returns the place of a file in its recording.
func Timeline(f *filespb.File) timeline.File {
	t := timeline.File{Start: time.Unix(0, f.StartedNs), Duration: time.Duration(f.DurationNs)}
	for _, g := range f.Part.GetGaps() {
		t.Gaps = append(t.Gaps, timeline.Span{From: time.Duration(g.FromNs), To: time.Duration(g.ToNs)})
	}
	return t
}

// compareSamples ranks two reports of a file as the storage does. It returns 0 for documents, and for an entry of
// v1.3.0, which has no count.
func compareSamples(a, b *filespb.File) int {
	if a.Part == nil || b.Part == nil {
		return 0
	}
	return cmp.Compare(a.Part.Samples, b.Part.Samples)
}

func partOf(file egress.StoredFile) *filespb.Part {
	p := &filespb.Part{MissingNs: int64(file.Gaps.Total()), Samples: file.Samples}
	if !file.Started.IsZero() {
		p.RecordingStartedNs = file.Started.UnixNano()
	}
	if !file.Ended.IsZero() {
		p.RecordingEndedNs = file.Ended.UnixNano()
	}
	for _, g := range file.Gaps.Longest(gapLimit) {
		p.Gaps = append(p.Gaps, &filespb.Gap{FromNs: int64(g.From), ToNs: int64(g.To)})
	}
	return p
}

// AddRecording implements egress.Archive.
func (s *Service) AddRecording(file egress.StoredFile) {
	room, info := file.Room, file.Info
	if !s.Keeps(room, info.Filename) {
		return
	}
	f := s.describe(Draft{
		Room: room, Group: recordingGroup(file.EgressID, info.Filename), Kind: filespb.Kind_RECORDING,
		Extension: strings.TrimPrefix(path.Ext(info.Filename), "."), Regions: file.Regions,
		Started: time.Unix(0, info.StartedAt), Duration: time.Duration(info.Duration),
	})
	f.Path, f.Size, f.Part = info.Filename, info.Size, partOf(file)
	if s.buried(f) {
		f.State = filespb.State_DELETED
	} else if held, ok := s.index.Get(keyOf(f)); ok && compareSamples(held, f) > 0 {
		return
	}
	if err := s.put(f); err != nil {
		s.deps.Log.Error("cannot index a recording, so it is not listed until the quota allows it",
			"room", room, "path", f.Path, "err", err)
		return
	}
	for _, row := range s.index.List(roomKey(room) + adoptedPrefix) { // a scan may have been quicker
		if row.Value.Path == f.Path && row.Value.Node == f.Node {
			s.index.Delete(row.ID)
		}
	}
}
