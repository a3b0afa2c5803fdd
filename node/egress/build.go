package egress

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"time"

	"maille/node/egress/compose"
	"maille/node/egress/file"
	"maille/node/egress/recorder"
	"maille/node/egress/statemachine"
	"maille/proto/livekit"
)

// build is the background work at the end of a recording: it stores the file and ends the live outputs.
type build struct {
	out          recorder.Result
	err, liveErr error
	done         chan struct{} // closed when the fields above are set
	// skipped is set if the job has nothing to make a file of.
	skipped bool
	// stop cancels the work and waits for it. It can be called more than once.
	stop func()
}

func (j *job) startBuild(ctx context.Context, ended time.Time) *build {
	started := j.record.OriginNs > 0
	b := &build{done: make(chan struct{}), skipped: !started || j.roomState.onlyUnrecordable()}
	ctx, cancel := context.WithTimeout(ctx, time.Until(ended.Add(chunkRetention)))
	if !started {
		cancel() // the live outputs have nothing to flush
	}
	var wg sync.WaitGroup
	b.stop = sync.OnceFunc(func() {
		cancel()
		wg.Wait()
		j.reportStored(b.out)
	})
	j.unit.Go(&wg, func() {
		defer close(b.done)
		var sending sync.WaitGroup
		j.unit.Go(&sending, func() { b.liveErr = j.live.close(ctx) })
		if j.plan.File && !b.skipped {
			b.err = j.try(func() (err error) {
				if err = j.composeLate(ctx); err == nil {
					b.out, err = j.finalize(ctx)
				}
				return err
			})
		}
		sending.Wait()
	})
	return b
}

// collect returns the result of a build that has ended, and adds its file to j.info.
func (j *job) collect(b *build, ended time.Time) statemachine.Result {
	r := statemachine.Result{Err: b.err, WhyEmpty: j.roomState.whyEmpty(), Incomplete: j.live.incomplete()}
	if !j.plan.File {
		r.Err = b.liveErr
	} else if b.liveErr != nil && !b.skipped {
		j.log.Warn("failed to send live output", "err", b.liveErr)
	}
	switch {
	case b.skipped || errors.Is(r.Err, file.ErrEmpty):
		r.Empty, r.Err = true, nil
	case r.Err == nil && j.plan.File:
		j.describeFile(b.out, ended)
	}
	return r
}

func (j *job) describeFile(out recorder.Result, ended time.Time) {
	f := j.info.FileResults[len(j.info.FileResults)-1]
	f.Filename, f.Location, f.Size = out.Filename, out.Location, out.Size
	f.EndedAt, f.Duration = ended.UnixNano(), int64(out.End)
	if !j.ended.IsZero() { // j.ended is only an upper bound; see lastAlive
		f.EndedAt = min(f.EndedAt, f.StartedAt+f.Duration)
		j.info.EndedAt = f.EndedAt
	}
	if j.live == nil {
		j.info.Result = &livekit.EgressInfo_File{File: f} // for legacy clients
	}
}

// composeLate starts the composition if it could not start during the takeover because the chunks were unreadable.
func (j *job) composeLate(ctx context.Context) error {
	if !j.composes() || j.composition != nil {
		return nil
	}
	archive, err := recorder.OpenArchive(ctx, j.store, j.log)
	if err != nil {
		return err
	}
	archive.Limit(j.term, j.resumed)
	j.composition, err = j.compose(ctx, archive)
	return err
}

// finalize builds the recording's file and stores it.
func (j *job) finalize(ctx context.Context) (r recorder.Result, err error) {
	startedAt := j.nameTime()
	if j.composition != nil {
		return j.storeComposition(ctx, j.composition, startedAt)
	}
	archive, err := recorder.OpenArchive(ctx, j.store, j.log)
	if err != nil {
		return r, err
	}
	archive.Limit(j.term, j.resumed)
	archive.Until(j.length())
	if keep, ok := j.plan.Converts(archive.Tracks, checkFFmpeg); ok && !j.workspace.skipComposition {
		return j.convert(ctx, archive, keep, startedAt)
	}
	name := func(k file.Kind) string {
		return j.storedName(j.plan.FileName(j.info, j.roomState.firstTrack(), startedAt, string(k)))
	}
	return archive.Finish(ctx, j.plan.Kind(), name, j.workspace.temp())
}

// maxConversions limits how many single-participant recordings are transcoded concurrently. Each transcode uses at most
// one core, and only the CPU time that live meetings leave unused.
const maxConversions = 2

// convert waits for a free conversion slot, then transcodes the recording from the codecs that were published.
func (j *job) convert(ctx context.Context, archive *recorder.Archive, keep compose.Keep, startedAt time.Time) (r recorder.Result, err error) {
	select {
	case j.workspace.converting <- struct{}{}:
	case <-ctx.Done():
		return r, ctx.Err()
	}
	free := sync.OnceFunc(func() { <-j.workspace.converting })
	defer free()
	if err := j.awaitEncoder(ctx); err != nil {
		return r, err
	}
	defer j.releaseEncoder()
	c, err := j.encode(ctx, archive, encoding{file: true, keep: keep})
	if err != nil {
		return r, err
	}
	defer c.close()
	select {
	case <-c.done:
	case <-ctx.Done():
	}
	free() // before the upload, which may block
	return j.storeComposition(ctx, c, startedAt)
}

// storeComposition waits for ffmpeg to finish and stores the resulting file.
func (j *job) storeComposition(ctx context.Context, c *composition, startedAt time.Time) (r recorder.Result, err error) {
	select {
	case <-c.done:
	case <-ctx.Done():
		return r, ctx.Err()
	}
	if r.End = c.end; c.err != nil {
		return r, c.err
	}
	return j.deliver(ctx, filepath.Join(c.dir, c.name), j.storedName(j.plan.FileName(j.info, j.roomState.firstTrack(), startedAt, j.plan.Format())), r)
}

// deliver stores a finished file.
func (j *job) deliver(ctx context.Context, path, name string, r recorder.Result) (recorder.Result, error) {
	f, err := os.Open(path)
	if err != nil {
		return r, err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return r, err
	}
	r.Size = info.Size()
	r.Filename, r.Location, err = j.store.Finish(ctx, name, f, r.Size)
	return r, err
}

// reportStored must precede the deletion of the chunks, so that the file is built and reported again after a crash.
func (j *job) reportStored(out recorder.Result) {
	if j.workspace.onStored == nil || out.Filename == "" || j.plan.S3 != nil && j.plan.DefaultStorage == "" {
		return
	}
	regions, _ := j.topology.regionsOf(j.record, j.info)
	file := &livekit.FileInfo{Filename: out.Filename, Size: out.Size, StartedAt: j.record.OriginNs, Duration: int64(out.End)}
	j.workspace.onStored(StoredFile{
		Room: j.info.RoomName, EgressID: j.info.EgressId, Info: file, Started: time.Unix(0, j.info.StartedAt),
		Regions: regions,
	})
}
