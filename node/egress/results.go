package egress

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/egress/footage"
	"maille/node/egress/timeline"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// results is the finished files of a recording, from all nodes. The code in this file does no I/O.
type results []*meshpb.RecordingFile

// resultsOf combines the files in a recording's record with those that were listed separately. Of several versions of a
// file, it keeps the one that the storage has, or will have after its repair.
func resultsOf(rec *meshpb.Recording, info *livekit.EgressInfo, separate []*meshpb.RecordingFile) (out results) {
	for _, f := range rec.Files {
		if f.Filename == "" {
			f = proto.CloneOf(f)
			named := fileStartedAt(info, f.StartedNs)
			f.Filename, f.Location, f.Size = named.GetFilename(), named.GetLocation(), named.GetSize()
		}
		out = out.with(f)
	}
	for _, f := range separate {
		out = out.with(f)
	}
	for _, f := range info.FileResults {
		described := func(other *meshpb.RecordingFile) bool {
			return other.Location == f.Location && other.StartedNs == f.StartedAt
		}
		if f.Filename != "" && !slices.ContainsFunc(out, described) { // v1.3.0 and earlier stored only this
			out = append(out, &meshpb.RecordingFile{
				Filename: f.Filename, Location: f.Location, Size: f.Size,
				StartedNs: f.StartedAt, DurationNs: f.Duration,
			})
		}
	}
	return out
}

func fileStartedAt(info *livekit.EgressInfo, ns int64) *livekit.FileInfo {
	for _, f := range info.GetFileResults() {
		if f.StartedAt == ns {
			return f
		}
	}
	return nil
}

// with adds a file, or replaces a lesser version. The location does not identify a file, because nodes with separate
// disks can use the same path.
func (r results) with(f *meshpb.RecordingFile) results {
	same := func(other *meshpb.RecordingFile) bool {
		return other.Location == f.Location && other.StartedNs == f.StartedNs && other.Node == f.Node
	}
	switch i := slices.IndexFunc(r, same); {
	case i < 0:
		return append(r, f)
	case supersedes(f, r[i]):
		r[i] = f
	}
	return r
}

// supersedes reports whether f is a better version of a file than other, by the rule of storage.Copied.Offer.
func supersedes(f, other *meshpb.RecordingFile) bool {
	return cmp.Or(cmp.Compare(f.Samples, other.Samples), cmp.Compare(f.Revision, other.Revision)) > 0
}

// main returns the file with the requested name that was built from the chunks of an origin, or nil.
func (r results) main(originNs int64) (best *meshpb.RecordingFile) {
	for _, f := range r {
		if !f.Extra && f.StartedNs == originNs && (best == nil || supersedes(f, best)) {
			best = f
		}
	}
	return best
}

// legacyMargin is how far the last samples of a file can be dated after its duration.
const legacyMargin = 500 * time.Millisecond

// held returns the offset up to which the files hold a writer's media. It is negative if they hold none.
func (r results) held(w footage.Writer) time.Duration {
	held := time.Duration(-1)
	for _, f := range r {
		if until, ok := f.HeldNs[w.ID]; ok {
			held = max(held, time.Duration(until))
		}
		if f.OriginNs == 0 && f.StartedNs == w.OriginNs { // v1.3.0 and earlier do not say what they have used
			held = max(held, time.Duration(f.DurationNs)+legacyMargin)
		}
	}
	return held
}

func placeOf(f *meshpb.RecordingFile) timeline.File {
	out := timeline.File{Start: time.Unix(0, f.StartedNs), Duration: time.Duration(f.DurationNs)}
	for i := 0; i+1 < len(f.GapsNs); i += 2 {
		out.Gaps = append(out.Gaps, timeline.Span{From: time.Duration(f.GapsNs[i]), To: time.Duration(f.GapsNs[i+1])})
	}
	return out
}

func byStart(a, b *meshpb.RecordingFile) int { return cmp.Compare(a.StartedNs, b.StartedNs) }

func fileInfoOf(f *meshpb.RecordingFile) *livekit.FileInfo {
	return &livekit.FileInfo{
		Filename: f.Filename, Location: f.Location, Size: f.Size,
		StartedAt: f.StartedNs, EndedAt: f.StartedNs + f.DurationNs, Duration: f.DurationNs,
	}
}

// expectedEnd returns the Unix time until which an ended recording should have media. If it ends in a gap, its
// participants did not leave but were lost, and their media is missing up to the stop request.
func (r results) expectedEnd(rec *meshpb.Recording, info *livekit.EgressInfo) int64 {
	end := max(rec.ExpectedEndNs, info.EndedAt)
	if last := time.Unix(0, end); len(timeline.Missing(r.places(), last.Add(-timeline.MinGap), last)) > 0 {
		return max(end, rec.CutNs)
	}
	return end
}

func (r results) places() (out []timeline.File) {
	for _, f := range r {
		out = append(out, placeOf(f))
	}
	return out
}

// missing returns the parts of an ended recording that no file holds, as offsets from its start.
func (r results) missing(rec *meshpb.Recording, info *livekit.EgressInfo) timeline.Spans {
	liveOnly := len(info.FileResults)+len(r) == 0
	if liveOnly || info.StartedAt == 0 || info.EndedAt == 0 {
		return nil
	}
	return timeline.Missing(r.places(), time.Unix(0, info.StartedAt), time.Unix(0, r.expectedEnd(rec, info)))
}

// maxGapsInDetails keeps EgressInfo.details readable. The manifest lists all gaps.
const maxGapsInDetails = 10

func describeMissing(gaps timeline.Spans) string {
	shown := gaps.Longest(maxGapsInDetails)
	text := "Missing media: " + shown.String()
	if more := len(gaps) - len(shown); more > 0 {
		text += fmt.Sprintf(", and %v in %d shorter gaps", (gaps.Total() - shown.Total()).Round(time.Second), more)
	}
	return text
}

// lostBeforeStored is the error of a recording that is aborted although it had media.
const lostBeforeStored = "its node failed before it had stored any media"

// show adds the files, and what they lack, to a copy of a recording's info. The stored info must not have them: every
// release takes its last file for the current one, and compares its details.
func (r results) show(rec *meshpb.Recording, info *livekit.EgressInfo) {
	showFileName(rec, info)
	if len(r) > 0 && info.StartedAt == 0 && ended(info) { // the node that ended it knew of no media
		info.StartedAt = slices.MinFunc(r, byStart).StartedNs
	}
	gaps := r.missing(rec, info)
	rest := slices.Clone(r)
	for i, listed := range info.FileResults {
		f := r.main(listed.StartedAt)
		rest = slices.DeleteFunc(rest, func(other *meshpb.RecordingFile) bool { return other == f })
		if recording := !ended(info) && listed.StartedAt == rec.OriginNs; f != nil && !recording {
			info.FileResults[i] = fileInfoOf(f)
		}
	}
	info.FileResults = slices.DeleteFunc(info.FileResults, func(listed *livekit.FileInfo) bool {
		replaced := func(f *meshpb.RecordingFile) bool { return f.OriginNs == listed.StartedAt }
		concluded := listed.EndedAt > 0 || info.Status == livekit.EgressStatus_EGRESS_FAILED // see concludePart
		empty := concluded && len(r) > 0
		return listed.Filename == "" && (empty || slices.ContainsFunc(rest, replaced))
	})
	for _, f := range rest {
		info.FileResults = append(info.FileResults, fileInfoOf(f))
	}
	slices.SortStableFunc(info.FileResults, func(a, b *livekit.FileInfo) int {
		return cmp.Compare(uint64(a.StartedAt-1), uint64(b.StartedAt-1)) // a file that has not started comes last
	})
	if !ended(info) {
		return
	}
	if f := r.main(info.GetFile().GetStartedAt()); f != nil {
		info.Result = &livekit.EgressInfo_File{File: fileInfoOf(f)}
	}
	if len(r) > 0 && info.Status == livekit.EgressStatus_EGRESS_ABORTED {
		info.Status, info.Error = livekit.EgressStatus_EGRESS_COMPLETE, ""
	}
	unbuilt := func(f *livekit.FileInfo) bool { return f.EndedAt == 0 }
	allEmpty := len(r) == 0 && len(info.FileResults) > 0 && !slices.ContainsFunc(info.FileResults, unbuilt)
	if allEmpty && info.Status == livekit.EgressStatus_EGRESS_COMPLETE { // it ended before its first part turned out empty
		info.Status, info.Error = livekit.EgressStatus_EGRESS_ABORTED, lostBeforeStored
		info.FileResults = info.FileResults[:1]
	}
	if len(gaps) > 0 {
		info.Details = strings.TrimPrefix(info.Details+". "+describeMissing(gaps), ". ")
	}
}
