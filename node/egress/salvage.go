package egress

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"maille/node/egress/file"
	"maille/node/egress/footage"
	"maille/node/egress/storage"
	"maille/node/work"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// absenceTimeout is how long after a recording's end its chunks are left to the nodes that wrote them, which may have
// more on their disks. After that, any node builds files from the chunks that it can read.
const absenceTimeout = 10 * time.Minute

// salvageAction is what to do with a set of chunks that belongs to no running job.
type salvageAction int

const (
	keep   salvageAction = iota
	share                // another node continues their file, from the bucket
	settle               // no node will add to their file
)

// salvageActionFor decides what to do with the chunks of one of a recording's files.
func salvageActionFor(rec *meshpb.Recording, info *livekit.EgressInfo, file int) salvageAction {
	switch current := currentFile(rec, info); {
	case ended(info) || file < current:
		return settle
	case file == current && (info.Status < livekit.EgressStatus_EGRESS_ENDING || len(rec.Lagging) > 0):
		return share
	}
	return keep
}

// salvage stores the media in a set of chunks that no listed file holds, and then deletes them. It reports whether
// nothing is left to do.
func (f *finisher) salvage(ctx context.Context) (done bool, err error) {
	if f.workspace.archive.Discarded(f.info.RoomName, f.info.EgressId) || f.revoked() {
		err := f.discard(ctx)
		return err == nil, err
	}
	overdue := ended(f.info) && f.clock.Now().Sub(time.Unix(0, max(f.info.EndedAt, f.info.UpdatedAt))) >= absenceTimeout
	for name, safety := range f.safety(ctx) {
		if safety == Lost {
			f.lost, overdue = append(f.lost, name), true
		}
	}
	if err := f.open(ctx); err != nil {
		return false, err
	}
	writers := slices.DeleteFunc(slices.Clone(f.archive.Writers), func(w footage.Writer) bool {
		return !f.answersFor(w, overdue)
	})
	only := onlyOn(f.rec, f.file)
	if len(writers) == 0 && f.pending() && only != "" && only != f.env.cluster.Self() && !overdue {
		return false, nil // in a shared directory, that node must still find its part
	}
	for _, w := range writers {
		if err := f.salvageWriter(ctx, w, overdue); err != nil {
			return false, err
		}
	}
	if err := f.concludePart(); err != nil {
		return false, err
	}
	if ended(f.info) && len(writers) > 0 {
		f.updateManifest(ctx)
	}
	return f.retire(ctx, overdue)
}

// answersFor reports whether this node stores a writer's media, instead of leaving that to the writer's node.
func (f *finisher) answersFor(w footage.Writer, overdue bool) bool {
	self, only := f.env.cluster.Self(), onlyOn(f.rec, f.file)
	switch _, tag := work.ParseWriter(w.ID); {
	case tag == work.Tag(self):
		return true
	case tag == "": // v1.3.0 and earlier do not name the node
		return only == self || only == "" || overdue
	case f.copies == nil:
		return overdue
	}
	c := f.copies.custodyOf(w)
	return c.first && (c.released || overdue && !c.kept)
}

// errPostponed means that another node is expected to store the media.
var errPostponed = errors.New("another node has more of the recording")

func (f *finisher) salvageWriter(ctx context.Context, w footage.Writer, overdue bool) error {
	left, err := f.remainder(ctx, w)
	if err != nil {
		return err
	}
	damaged, err := f.damaged(ctx, w.OriginNs)
	if err != nil || left == nil && !damaged {
		return err
	}
	unbuilt, only := f.known().main(w.OriginNs) == nil, onlyOn(f.rec, f.file)
	holderDown := w.OriginNs == f.rec.OriginNs && only != "" && !f.env.cluster.Health(only).Alive()
	if unbuilt && holderDown && f.plan.S3 != nil && !overdue {
		return errPostponed
	}
	if err := f.workspace.checkCapable(f.plan); err != nil {
		return err
	}
	extend, err := f.extendable(ctx, w.OriginNs)
	if extend {
		err = f.output.Share(ctx) // for the next node that has more
	}
	if err != nil {
		return err
	}
	return f.guard(ctx, func() error {
		var err error
		f.repairs = damaged
		if unbuilt || damaged || extend {
			err = f.storeWhole(ctx, w.OriginNs)
		}
		if err == nil || errors.Is(err, storage.ErrTaken) || errors.Is(err, file.ErrEmpty) {
			err = f.storeRemainder(ctx, w)
		}
		return errors.Join(err, f.list())
	})
}

// extendable reports whether the listed file can be built again with more media: its owner has not removed it, and the
// chunks still have all that it holds.
func (f *finisher) extendable(ctx context.Context, originNs int64) (bool, error) {
	listed := f.known().main(originNs)
	if len(listed.GetHeldNs()) == 0 || !f.output.Shared() {
		return false, nil
	}
	for id, held := range listed.HeldNs {
		if !slices.ContainsFunc(f.archive.Writers, func(w footage.Writer) bool {
			return w.ID == id && w.End+overlapMargin >= time.Duration(held)
		}) {
			return false, nil
		}
	}
	size, err := f.output.StoredSize(ctx, listed.Filename)
	return size == listed.Size, err
}

// damaged reports whether a late upload has replaced the listed file, on a store without conditional writes.
func (f *finisher) damaged(ctx context.Context, originNs int64) (bool, error) {
	versions, err := f.output.Versions(ctx, work.Tag(f.env.cluster.Self()))
	for _, v := range versions {
		if v.OriginNs != originNs || err != nil {
			continue
		}
		if replaced, err := f.replacedBy(ctx, v); replaced || err != nil {
			return replaced, err
		}
	}
	return false, err
}

// pending reports whether backends see an entry for the file, but no node has stored it or found it empty.
func (f *finisher) pending() bool {
	listed := fileStartedAt(f.info, f.rec.OriginNs)
	return listed != nil && listed.Filename == "" && listed.EndedAt == 0 && f.known().main(f.rec.OriginNs) == nil
}

// concludePart tells the other nodes not to wait for a file that only this node could have built, if it has no media.
func (f *finisher) concludePart() error {
	self := f.env.cluster.Self()
	others := slices.ContainsFunc(f.archive.Writers, func(w footage.Writer) bool { return !f.answersFor(w, false) })
	if !f.pending() || onlyOn(f.rec, f.file) != self || others {
		return nil
	}
	empty := &livekit.FileInfo{StartedAt: f.rec.OriginNs, EndedAt: f.rec.OriginNs}
	return f.registry.lateFiles.Put(lateFileID(f.info.EgressId, self, f.file), empty)
}

// salvageSet performs an action on the chunks of one of a recording's files.
func (s *salvager) salvageSet(ctx context.Context, set chunkSet, action salvageAction) (done bool, err error) {
	p, err := s.workspace.plan(set.info)
	if err != nil || !p.File || action == share && p.S3 == nil {
		return true, err
	}
	j := s.runner.newJob(p, set.info, set.rec)
	j.file, j.resumes = set.file, true
	if set.file < len(set.info.FileResults) {
		j.record.OriginNs = set.info.FileResults[set.file].StartedAt
	}
	_, hasCredentials := s.registry.leftovers.Get(set.info.EgressId)
	if !hasCredentials && ended(set.info) && p.S3 != nil && p.DefaultStorage == "" {
		return j.dropCopies(ctx)
	}
	if err := j.openStore(ctx, false); err != nil {
		return false, err
	}
	defer func() { err = cmp.Or(err, j.store.Close()) }()
	if action == share {
		return true, j.output.Share(ctx)
	}
	err = j.try(func() (err error) {
		done, err = j.newFinisher().salvage(ctx)
		return err
	})
	if done && set.rec.Term == 0 { // no other node has run the recording
		s.registry.leftovers.Delete(set.info.EgressId)
	}
	return done, err
}

// dropCopies deletes the local chunks that listed files hold, for a recording whose bucket's credentials are gone.
func (j *job) dropCopies(ctx context.Context) (done bool, err error) {
	disk, err := storage.OpenDisk(j.workspace.dir, chunkSetName(j.info.EgressId, j.file))
	if err != nil {
		return false, err
	}
	defer disk.Close()
	j.store, j.output = disk, disk
	return j.newFinisher().retire(ctx, true)
}
