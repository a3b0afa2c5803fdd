package egress

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/egress/file"
	"maille/node/egress/footage"
	"maille/node/egress/statemachine"
	"maille/node/egress/storage"
	"maille/node/util/pause"
	"maille/node/work"
	"maille/proto/livekit"
)

// build is the background work at the end of a recording: it stores the file and ends the live outputs.
type build struct {
	finisher     *finisher
	err, liveErr error
	done         chan struct{} // closed when the fields above are set
	// skipped is set if the job has nothing to make a file of.
	skipped bool
	// stop cancels the work and waits for it. It can be called more than once.
	stop func()
}

func (j *job) startBuild(ctx context.Context, ended time.Time) *build {
	started := j.record.OriginNs > 0 && !j.revoked()
	b := &build{finisher: j.newFinisher(), done: make(chan struct{})}
	b.skipped = !started || j.roomState.onlyUnrecordable()
	ctx, cancel := context.WithTimeout(ctx, ended.Add(chunkRetention).Sub(j.clock.Now()))
	if !started {
		cancel() // the live outputs have nothing to flush
	}
	var wg sync.WaitGroup
	b.stop = func() {
		cancel()
		wg.Wait()
	}
	j.unit.Go(&wg, func() {
		defer close(b.done)
		var sending sync.WaitGroup
		j.unit.Go(&sending, func() { b.liveErr = j.live.close(ctx) })
		if j.plan.File && !b.skipped {
			b.err = j.try(func() error { return b.finisher.finish(ctx) })
		}
		sending.Wait()
	})
	return b
}

// collect returns the result of a build that has ended, and adds its files to the job's record.
func (j *job) collect(b *build) statemachine.Result {
	r := statemachine.Result{File: j.plan.File, Err: b.err, WhyEmpty: j.roomState.whyEmpty(), Incomplete: j.live.incomplete()}
	if j.revoked() {
		r.WhyEmpty = "the request that started the recording has failed or was canceled"
	}
	if !j.plan.File {
		r.Err = b.liveErr
	} else if b.liveErr != nil && !b.skipped {
		j.log.Warn("failed to send live output", "err", b.liveErr)
	}
	lagging := j.copies == nil && len(j.env.cluster.Succession(b.finisher.laggards())) > 0
	if errors.Is(r.Err, file.ErrEmpty) && j.file == 0 && (lagging || j.copies.mayLackAll()) {
		r.Err = errLagging
	}
	switch {
	case b.skipped || errors.Is(r.Err, file.ErrEmpty):
		r.Empty, r.Err = true, nil
		if f := fileStartedAt(j.info, j.record.OriginNs); f != nil && j.file > 0 {
			f.EndedAt = f.StartedAt // see concludePart
		}
	case r.Err == nil && j.plan.File:
		j.describeFiles(b.finisher)
	case j.plan.File:
		j.listSeparately(b.finisher)
	}
	return r
}

// describeFiles adds the files that the job has stored to its record, and the main file if another node has.
func (j *job) describeFiles(from *finisher) {
	main := from.known().main(j.record.OriginNs)
	if main != nil {
		j.info.FileResults[len(j.info.FileResults)-1] = fileInfoOf(main)
	}
	if main != nil && j.live == nil {
		j.info.Result = &livekit.EgressInfo_File{File: fileInfoOf(main)} // for legacy clients
	}
	var mediaEnd int64
	for _, f := range from.stored {
		mediaEnd = max(mediaEnd, f.StartedNs+f.DurationNs)
	}
	files := from.stored
	if main != nil && !slices.Contains(files, main) { // this record can replace the only one that has its gaps
		files = append(slices.Clone(files), main)
	}
	for _, f := range files {
		short := proto.CloneOf(f)
		if f == main {
			short.Filename, short.Location, short.Size = "", "", 0
		}
		j.record.Files = append(j.record.Files, short)
	}
	if mediaEnd > 0 && (!j.ended.IsZero() || mediaEnd > j.info.EndedAt+int64(time.Second)) {
		j.info.EndedAt = mediaEnd // j.ended is only an estimate, and another node may have recorded for longer
	}
}

// listSeparately lists the files of a job that does not get to write them into the recording's record.
func (j *job) listSeparately(f *finisher) {
	if err := f.list(); err != nil {
		j.log.Warn("failed to list the files of a recording", "err", err)
	}
}

const (
	// rivalInterval is how often a build checks on another node. That node stores a draft every 2 s while it records.
	rivalInterval = 5 * time.Second
	// resultTimeout is how long a node with a quorum waits to hear of the file that another node has stored.
	resultTimeout = 30 * time.Second
)

var errLagging = errors.New("the media is still on the disk of another node")

var errContested = errors.New("the file is waiting for an unreachable node that has also run this recording")

// finish stores the job's media. If another node has stored the file already, it stores only what that file lacks.
func (f *finisher) finish(ctx context.Context) error {
	origin := f.rec.OriginNs
	if err := f.awaitRivals(ctx); err != nil {
		return err
	}
	if f.resumes { // this node may have crashed during an earlier upload
		if _, err := f.output.Versions(ctx, work.Tag(f.env.cluster.Self())); err != nil {
			return err
		}
	}
	err := f.storeWhole(ctx, origin)
	if errors.Is(err, file.ErrEmpty) && f.known().main(origin) != nil { // a handover has built it
		return nil
	}
	if !errors.Is(err, storage.ErrTaken) {
		return err
	}
	if err := f.awaitResult(ctx); err != nil {
		return err
	}
	if f.known().main(origin) == nil { // with a quorum, a name that nothing has taken is free again
		if err := f.storeWhole(ctx, origin); !errors.Is(err, storage.ErrTaken) {
			return err
		}
	}
	for _, w := range f.archive.Writers {
		if _, tag := work.ParseWriter(w.ID); tag != work.Tag(f.env.cluster.Self()) {
			continue
		}
		if err := f.storeRemainder(ctx, w); err != nil {
			return err
		}
	}
	return nil
}

// awaitRivals lists the chunks. Without a quorum, it waits while another node adds more: this node is then cut off
// from the meeting, and would report a part of the recording as all of it.
func (f *finisher) awaitRivals(ctx context.Context) error {
	var before []footage.Writer
	for {
		if err := f.open(ctx); err != nil {
			return err
		}
		now := rivals(f.archive.Writers, f.rec.Term, f.env.cluster.Self())
		idle := slices.EqualFunc(now, before, func(a, b footage.Writer) bool { return a.End == b.End })
		if idle || f.env.deps.Raft.Quorum() {
			return nil
		}
		if err := f.waitContested(ctx, rivalInterval); err != nil {
			return err
		}
		before = now
	}
}

// awaitResult waits to hear of the file that another node has stored, and lists the chunks that are left.
func (f *finisher) awaitResult(ctx context.Context) error {
	for waited := time.Duration(0); waited < resultTimeout && f.known().main(f.rec.OriginNs) == nil; {
		if f.env.deps.Raft.Quorum() || !f.output.Shared() {
			waited += pollInterval
		}
		if err := f.waitContested(ctx, pollInterval); err != nil {
			return err
		}
	}
	return f.open(ctx)
}

// waitContested returns an error if the build is canceled or the node shuts down during the wait.
func (f *finisher) waitContested(ctx context.Context, d time.Duration) error {
	f.storageErr.Store(&errContested)
	defer f.storageErr.Store(nil)
	if !pause.For(ctx, d) || f.env.watching.Err() != nil {
		return errContested
	}
	return nil
}
