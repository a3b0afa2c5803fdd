package egress

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/egress/file"
	"maille/node/egress/footage"
	"maille/node/egress/storage"
	"maille/node/work"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// finisher stores the files of one set of chunks, for the job that has recorded them or for a salvage.
type finisher struct {
	*job
	// rec and info are copies of the job's, which its loop continues to change.
	rec     *meshpb.Recording
	info    *livekit.EgressInfo
	archive *footage.Archive
	stored  results
	lost    []string // the names of listed files that no node can deliver
	// repairs is set while the storage has another version of the file than the listed one.
	repairs bool
}

// newFinisher must be called from the goroutine that owns the job's record.
func (j *job) newFinisher() *finisher {
	return &finisher{job: j, rec: proto.CloneOf(j.record), info: proto.CloneOf(j.info)}
}

// open lists the chunks again.
func (f *finisher) open(ctx context.Context) (err error) {
	f.archive, err = footage.Open(ctx, f.store, f.rec.OriginNs, f.log)
	return err
}

// known returns all files of the recording that this node knows of.
func (f *finisher) known() results {
	all := f.registry.results(f.rec, f.info)
	if rec, info := f.registry.get(f.info.EgressId); info != nil { // it may have changed since the job read it
		for _, file := range f.registry.results(rec, info) {
			all = all.with(file)
		}
	}
	all = slices.DeleteFunc(all, func(file *meshpb.RecordingFile) bool { return slices.Contains(f.lost, file.Filename) })
	for _, file := range f.stored {
		all = all.with(file)
	}
	return all
}

func (f *finisher) options(originNs int64) footage.Options {
	o := footage.Options{OriginNs: originNs, Composite: f.plan.Composite(), End: footage.NoLimit, Cut: footage.NoLimit}
	if f.info.EndedAt > 0 {
		o.End = time.Duration(max(f.info.EndedAt-originNs, 0))
	}
	if cut := f.registry.cutTime(f.rec, f.info.EgressId); cut > 0 {
		o.Cut = time.Duration(cut - originNs)
	}
	return o
}

// storeWhole builds the file with the requested name from all chunks of an origin. It returns storage.ErrTaken if that
// name is another node's, and file.ErrEmpty if there is no media.
func (f *finisher) storeWhole(ctx context.Context, originNs int64) error {
	outdated, err := f.compositionOutdated(ctx, originNs)
	switch c := f.composition; {
	case err != nil:
	case c != nil && !outdated:
		err = c.deliver(ctx, func(r rendering, _ bool) error {
			held := r.media.Held()
			held[f.writer] = f.length()
			return f.offer(ctx, r, held)
		})
	default:
		media := f.archive.Whole(f.options(originNs))
		err = f.render(ctx, media, func(r rendering, last bool) error {
			if r.media.Start() == 0 {
				return f.offer(ctx, r, heldIf(last, media))
			}
			return f.storeExtra(ctx, r, heldIf(last, media))
		})
	}
	if errors.Is(err, fs.ErrNotExist) { // the node that has stored the file is deleting the chunks
		return fmt.Errorf("%w: %w", storage.ErrTaken, err)
	}
	return err
}

// compositionOutdated reports whether other nodes have added media since the job's composition started.
func (f *finisher) compositionOutdated(ctx context.Context, originNs int64) (bool, error) {
	for _, w := range f.archive.Writers {
		if f.composition == nil || w.ID == f.writer || w.OriginNs != originNs {
			continue
		}
		held := f.composition.media.Held()[w.ID]
		if added, err := f.archive.Remainder(ctx, w, held, f.options(originNs)); added != nil || err != nil {
			return true, err
		}
	}
	return false, nil
}

// heldIf credits a selection's media to the last of its files, so that none counts as stored before all are.
func heldIf(last bool, media *footage.Selection) map[string]time.Duration {
	if !last {
		return nil
	}
	return media.Held()
}

// remainder selects the media of a writer that no file holds, or returns nil.
func (f *finisher) remainder(ctx context.Context, w footage.Writer) (*footage.Selection, error) {
	return f.archive.Remainder(ctx, w, f.known().held(w), f.options(w.OriginNs))
}

// storeRemainder stores that media as a further file.
func (f *finisher) storeRemainder(ctx context.Context, w footage.Writer) error {
	media, err := f.remainder(ctx, w)
	if media == nil {
		return err
	}
	err = f.render(ctx, media, func(r rendering, last bool) error { return f.storeExtra(ctx, r, heldIf(last, media)) })
	if errors.Is(err, file.ErrEmpty) { // only video without a keyframe
		return nil
	}
	return err
}

// maxGaps limits the gaps that a record keeps for a file. The longest ones are kept.
const maxGaps = 50

func describeRendering(r rendering, held map[string]time.Duration) *meshpb.RecordingFile {
	out := &meshpb.RecordingFile{
		Size: r.size, OriginNs: r.media.OriginNs(), StartedNs: r.media.OriginNs() + int64(r.media.Start()),
		DurationNs: int64(r.duration), Samples: r.media.Count(), HeldNs: make(map[string]int64),
	}
	for writer, until := range held {
		out.HeldNs[writer] = int64(until)
	}
	for _, gap := range r.media.Gaps(r.duration).Longest(maxGaps) {
		out.GapsNs = append(out.GapsNs, int64(gap.From), int64(gap.To))
	}
	return out
}

// offer stores a file under the requested name.
func (f *finisher) offer(ctx context.Context, r rendering, held map[string]time.Duration) error {
	out, known := describeRendering(r, held), f.known()
	name := f.fileName(f.info, f.nameTime(f.rec, out.OriginNs), r.extension)
	if f.copies != nil {
		out.Node = f.env.cluster.Self()
	}
	// The archive takes files of one name for copies, but each side of a partition can have what the other lacks.
	if f.copies != nil && severalNodes(r.media.Held()) && f.workspace.archive.Keeps(f.info.RoomName, name) {
		name = f.contentName(r, out)
	}
	before := known.main(out.OriginNs)
	if before != nil {
		out.Revision = before.Revision + 1
	}
	if before != nil && supersedes(before, out) || f.mayCollide(name, out.OriginNs, known) {
		return storage.ErrTaken
	}
	version := storage.Version{
		Node: work.Tag(f.env.cluster.Self()), OriginNs: out.OriginNs, Samples: out.Samples, Size: r.size,
	}
	// Without a quorum, this node may have missed that the file was stored, and then deleted by its owner.
	mayCreate := f.repairs || before == nil && (f.env.deps.Raft.Quorum() || f.file > 0 || !f.hasFirstWriter())
	placed, err := f.output.Offer(ctx, name, r.content, version, mayCreate)
	if err == nil {
		f.add(out, placed)
	}
	return err
}

// hasFirstWriter reports whether the job that began the recording has chunks. Only it marks them as complete.
func (f *finisher) hasFirstWriter() bool {
	return slices.ContainsFunc(f.archive.Writers, func(w footage.Writer) bool {
		term, _ := work.ParseWriter(w.ID)
		return term == 0
	})
}

// mayCollide reports whether another node that continued the recording in a file of its own may use the same name in a
// bucket. The markers say that too, but a key that can only write does not see them.
func (f *finisher) mayCollide(name string, originNs int64, known results) bool {
	if f.plan.S3 == nil {
		return false
	}
	taken := slices.ContainsFunc(known, func(other *meshpb.RecordingFile) bool {
		return other.Filename == f.output.Name(name) && other.StartedNs != originNs
	})
	return taken || f.file > 0 && !f.env.deps.Raft.Quorum() && !f.output.Shared()
}

// contentName returns a name that says where a file starts. It also depends on the content, so that nodes never replace
// each other's files with something else.
func (f *finisher) contentName(r rendering, out *meshpb.RecordingFile) string {
	sum := sha256.Sum256(fmt.Append(nil, out.StartedNs, out.Size, r.media.Held()))
	offset := time.Duration(max(out.StartedNs-cmp.Or(f.info.StartedAt, out.OriginNs), 0))
	extension := fmt.Sprintf("from-%ds-%x.%s", offset/time.Second, sum[:3], r.extension)
	return f.fileName(f.info, f.nameTime(f.rec, out.OriginNs), extension)
}

// storeExtra stores a file that does not get the requested name.
func (f *finisher) storeExtra(ctx context.Context, r rendering, held map[string]time.Duration) error {
	out := describeRendering(r, held)
	out.Extra = true
	placed, err := f.output.Finish(ctx, f.contentName(r, out), r.content, r.size)
	if err == nil {
		f.add(out, placed)
	}
	return err
}

// add notes a stored file. It must precede the deletion of the chunks, so that the file is built and reported again
// after a crash.
func (f *finisher) add(file *meshpb.RecordingFile, placed storage.Placed) {
	file.Filename, file.Location = placed.Filename, placed.Location
	f.stored = f.stored.with(file)
	if f.plan.S3 != nil && f.plan.DefaultStorage == "" {
		return
	}
	out := StoredFile{
		Room: f.info.RoomName, EgressID: f.info.EgressId, Info: fileInfoOf(file), Gaps: placeOf(file).Gaps,
		Samples: file.Samples,
		Started: time.Unix(0, cmp.Or(f.info.StartedAt, file.OriginNs)),
	}
	out.Regions, _ = f.topology.regionsOf(f.rec, f.info)
	if f.info.EndedAt > 0 {
		out.Ended = time.Unix(0, f.known().expectedEnd(f.rec, f.info))
	}
	if !f.ended.IsZero() { // only an upper bound
		out.Ended = time.Unix(0, max(f.rec.ExpectedEndNs, out.Info.EndedAt))
	}
	f.workspace.archive.AddRecording(out)
}

// list adds the stored files to the results of a recording whose record this job does not write.
func (f *finisher) list() error { return f.registry.addFiles(f.info.EgressId, f.stored) }
