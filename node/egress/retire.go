package egress

import (
	"context"
	"errors"
	"slices"

	"maille/node/egress/footage"
	"maille/node/egress/storage"
	"maille/node/work"
	meshpb "maille/proto/mesh"
)

// retire deletes the chunks whose media is in listed files that no other node can replace or lose any more. It reports
// whether none is left. overdue is set once absent nodes no longer get the chance to continue the file.
func (f *finisher) retire(ctx context.Context, overdue bool) (done bool, err error) {
	if err := f.open(ctx); err != nil {
		return false, err
	}
	versions, err := f.output.Versions(ctx, work.Tag(f.env.cluster.Self()))
	if err != nil || f.contested(versions, overdue) {
		return false, err
	}
	for _, v := range versions {
		if replaced, err := f.replacedBy(ctx, v); replaced || err != nil {
			return false, err
		}
	}
	for _, safety := range f.safety(ctx) {
		if safety != Safe {
			return false, nil
		}
	}
	var chunks []string
	done = true
	for _, w := range f.archive.Writers {
		left, err := f.remainder(ctx, w)
		if err != nil {
			return false, err
		}
		if left == nil && f.mayDelete(w, overdue) {
			chunks = append(chunks, w.Chunks...)
		} else {
			done = false
		}
	}
	if !done && (f.pending() || f.output.Shared() && !overdue) { // another node needs them to build or extend the file
		return false, nil
	}
	err = f.output.Retire(ctx, chunks, versions)
	if errors.Is(err, storage.ErrTaken) {
		return false, nil
	}
	return done && err == nil, f.env.noteDeletion(chunkSetName(f.info.EgressId, f.file), err)
}

// contested reports whether another node may still store a version of the file, or has stored one that this node has
// not heard of.
func (f *finisher) contested(versions []storage.Version, overdue bool) bool {
	if slices.ContainsFunc(versions, func(v storage.Version) bool { return v.Pending }) {
		return true
	}
	if overdue {
		return false
	}
	known, self, quorum := f.known(), f.env.cluster.Self(), f.env.deps.Raft.Quorum()
	if len(versions) > 0 && (!quorum || f.awaitsLaggard()) { // more media may come, also from across a partition
		return true
	}
	unheard := slices.ContainsFunc(versions, func(v storage.Version) bool {
		listed := known.main(v.OriginNs)
		return listed == nil || v.Samples > listed.Samples
	})
	absent := slices.ContainsFunc(rivals(f.archive.Writers, f.rec.Term, self), func(w footage.Writer) bool {
		_, tag := work.ParseWriter(w.ID)
		return !quorum || !f.topology.tagAlive(tag)
	})
	// Only a node that has stored a better version removes this node's marker.
	offered := slices.ContainsFunc(f.stored, func(file *meshpb.RecordingFile) bool { return !file.Extra })
	marked := slices.ContainsFunc(versions, func(v storage.Version) bool { return v.Node == work.Tag(self) })
	// Either of two equal versions can get listed. The next attempt knows which, and repairs the file if necessary.
	tied := slices.ContainsFunc(versions, func(v storage.Version) bool {
		own := f.stored.main(v.OriginNs)
		return own != nil && v.Samples == own.Samples && v.Size != own.Size && own.Revision == 0
	})
	return unheard || absent || tied || offered && !marked && f.output.Shared()
}

// laggards returns the other nodes that had chunks which the bucket lacked when they lost the recording.
func (f *finisher) laggards() []string {
	return slices.DeleteFunc(slices.Clone(f.rec.Lagging), func(node string) bool {
		return node == f.env.cluster.Self() || node == f.rec.Node
	})
}

// awaitsLaggard reports whether the chunks are left to another node, which may extend the file. Laggards that are alive
// do not wait for each other.
func (f *finisher) awaitsLaggard() bool {
	others, self := f.laggards(), f.env.cluster.Self()
	if self != f.rec.Node && slices.Contains(f.rec.Lagging, self) {
		return len(f.env.cluster.Succession(others)) < len(others)
	}
	return len(others) > 0
}

// replacedBy reports whether the storage has the given version instead of the listed one.
func (f *finisher) replacedBy(ctx context.Context, v storage.Version) (bool, error) {
	listed := f.known().main(v.OriginNs)
	if listed == nil || listed.Size == v.Size {
		return false, nil
	}
	size, err := f.output.StoredSize(ctx, listed.Filename)
	return size == v.Size, err
}

// mayDelete keeps another node's chunks on a disk until that node has deleted its own, because the directory may be
// shared, and they may still grow.
func (f *finisher) mayDelete(w footage.Writer, overdue bool) bool {
	if _, tag := work.ParseWriter(w.ID); f.copies == nil || tag == "" || tag == work.Tag(f.env.cluster.Self()) {
		return true
	}
	c := f.copies.custodyOf(w)
	return c.released || overdue && !c.kept
}
