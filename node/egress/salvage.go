package egress

import (
	"cmp"
	"context"
	"strconv"
	"strings"
	"time"

	"maille/node/egress/recorder"
	"maille/node/egress/storage"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// salvageInterval is how often the local disk is scanned for chunks that belong to no running job.
const salvageInterval = 10 * time.Second

// orphanAction is what to do with chunks on the local disk that belong to no running job.
type orphanAction int

const (
	keep   orphanAction = iota
	finish              // only this node can build their file
	forget              // their file already exists
)

// orphanActionFor decides what to do with the local chunks of one of a recording's files.
func orphanActionFor(rec *meshpb.Recording, info *livekit.EgressInfo, file int, self string) orphanAction {
	named := file < len(info.FileResults) && info.FileResults[file].Filename != ""
	switch {
	case !ended(info) && file == currentFile(rec, info): // will be taken over, by this node or another
		return keep
	case named:
		return forget
	case onlyOn(rec, file) == self && !tooManyCrashes(rec):
		return finish
	}
	return keep
}

// salvager resolves the chunks on the local disk that belong to no running job.
type salvager struct {
	*env
	topology  *topology
	registry  *registry
	workspace *workspace
	runner    *runner

	// salvaging holds the chunk names that are being processed or have been given up on. Only run uses it.
	salvaging map[string]bool
}

// run finishes the files that this node was recording to its disk when it failed, and that another node has since
// continued without those chunks. It runs until ctx is done.
func (s *salvager) run(ctx context.Context) {
	tick := time.NewTicker(salvageInterval)
	defer tick.Stop()
	for {
		for _, name := range storage.Unfinished(s.workspace.dir) {
			s.salvageOne(ctx, name)
		}
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

func (s *salvager) salvageOne(ctx context.Context, name string) {
	id, number, _ := strings.Cut(name, ".")
	file, _ := strconv.Atoi(number) // 0 for the first file, which has no suffix
	rec, info := s.registry.getWithCredentials(id)
	if info == nil || !s.topology.mayProcess(rec, info, s.cluster.Self()) {
		return
	}
	action := orphanActionFor(rec, info, file, s.cluster.Self())
	if j := s.runner.job(id); action == keep || s.salvaging[name] || j != nil && j.file == file {
		return
	}
	s.salvaging[name] = true
	s.runner.spawn(func() {
		if err := s.resolveOrphan(ctx, rec, info, file, action); err != nil {
			s.log.Warn("cannot finish recording that was interrupted by a node failure", "egress", name, "err", err)
		}
	})
}

// resolveOrphan builds a file from local chunks or deletes them, depending on action.
func (s *salvager) resolveOrphan(ctx context.Context, rec *meshpb.Recording, info *livekit.EgressInfo, file int, action orphanAction) (err error) {
	p, err := s.workspace.plan(info)
	if err == nil {
		err = s.workspace.checkCapable(p)
	}
	if err != nil {
		return err
	}
	rec.Term = max(rec.Term, 1) // this is not a new recording
	j := s.runner.newJob(p, info, rec)
	if j.file = file; file < len(info.FileResults) {
		rec.OriginNs = info.FileResults[file].StartedAt
	}
	if err := j.openStore(ctx, false); err != nil {
		return err
	}
	defer func() { err = cmp.Or(err, j.store.Close()) }()
	if action == forget {
		return j.store.Forget(ctx)
	}
	return countAttempt(ctx, s.workspace.dir, chunkSetName(info.EgressId, file), func() error { return j.try(func() error { return j.salvage(ctx) }) })
}

// salvage builds a file from the chunks that this node stored before it failed.
func (j *job) salvage(ctx context.Context) error {
	archive, err := recorder.OpenArchive(ctx, j.store, j.log)
	if err != nil {
		return err
	}
	j.duration.Store(int64(archive.End))
	j.resumed = archive.End // no other node continued this file, so none of its chunks is cut short
	if j.composes() {
		if err := j.awaitEncoder(ctx); err != nil {
			return err
		}
		defer j.releaseEncoder()
		if j.composition, err = j.compose(ctx, archive); err != nil {
			return err
		}
		defer j.composition.close()
	}
	return j.finishPart(ctx, time.Time{})
}
