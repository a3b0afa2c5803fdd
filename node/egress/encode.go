package egress

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"sync"
	"time"

	"maille/node/egress/cast"
	"maille/node/egress/compose"
	"maille/node/egress/file"
	"maille/node/egress/recorder"
	"maille/proto/livekit"
	"maille/relay/fault"
)

// composition is the ffmpeg run that encodes a composite recording. It runs while the participants are being recorded,
// so that the file is ready soon after the recording ends.
type composition struct {
	dir, name string
	end       time.Duration
	err       error
	done      chan struct{} // closed when the fields above are set
	cancel    context.CancelFunc
}

// maxConversions limits how many single-participant recordings are transcoded concurrently. Each transcode uses at most
// one core, and only the CPU time that live meetings leave unused.
const maxConversions = 2

// compose starts encoding the file of a composite recording. It reads chunks from the archive and from the recorder.
func (j *job) compose(ctx context.Context, archive *recorder.Archive) (*composition, error) {
	if j.live == nil || !j.live.shared {
		return j.encode(ctx, archive, encoding{live: j.recorder, file: true})
	}
	c, err := j.encode(ctx, archive, encoding{live: j.recorder, file: true, to: j.live.Cast})
	j.live.composition = c
	return c, err
}

// encoding describes the input and outputs of an ffmpeg run.
type encoding struct {
	live *recorder.Recorder // nil if recording has stopped
	file bool               // whether to write a file
	keep compose.Keep
	to   *cast.Cast // live output, starting at offset from; may be nil
	from time.Duration
}

// encode starts an ffmpeg run in the background.
func (j *job) encode(ctx context.Context, archive *recorder.Archive, e encoding) (*composition, error) {
	dir, err := os.MkdirTemp(j.service.temp(), "compose-*")
	if err != nil {
		return nil, err
	}
	c := &composition{dir: dir, name: "composed." + format(j.plan), done: make(chan struct{})}
	ctx, c.cancel = context.WithCancel(ctx)
	o := compose.Options{Dir: dir, End: j.length, From: e.from, Unit: j.unit, Parser: j.parser, Skipped: func(sid string, err error) {
		j.log.Warn("leaving out a track that cannot be decoded", "track", sid, "err", err)
	}}
	if e.file {
		o.Name = c.name
	}
	if e.to != nil {
		o.Live = e.to
	}
	if !j.plan.videoOnly {
		o.Audio = audioOptions(j.plan)
	}
	release := func() {}
	if !j.plan.audioOnly {
		o.Video = videoOptions(j.plan)
		o.Video.Keep = e.keep
		release = j.takeEncoder()
	}
	c.err = fault.ErrPanic // unless Run returns
	j.unit.Go(nil, func() {
		defer close(c.done)
		defer release()
		defer c.cancel() // kills ffmpeg after a panic
		c.end, c.err = compose.Run(ctx, archive.Chunks(ctx, e.live), o)
		if c.err = cmp.Or(archive.Err(), c.err); c.err != nil && ctx.Err() == nil && !errors.Is(c.err, file.ErrEmpty) {
			j.log.Warn("failed to encode recording", "err", c.err)
		}
	})
	return c, nil
}

// close cancels any unfinished encoding and deletes the temporary files.
func (c *composition) close() {
	if c == nil {
		return
	}
	c.cancel()
	<-c.done
	_ = os.RemoveAll(c.dir)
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
	if keep, ok := j.plan.converts(archive.Tracks); ok {
		return j.convert(ctx, archive, keep, startedAt)
	}
	name := func(k file.Kind) string {
		return j.storedName(fileName(j.plan, j.info, j.first(), startedAt, string(k)))
	}
	return archive.Finish(ctx, j.plan.kind(), name, j.service.temp())
}

// convert waits for a free conversion slot, then transcodes the recording from the codecs that were published.
func (j *job) convert(ctx context.Context, archive *recorder.Archive, keep compose.Keep, startedAt time.Time) (r recorder.Result, err error) {
	select {
	case j.service.converting <- struct{}{}:
	case <-ctx.Done():
		return r, ctx.Err()
	}
	free := sync.OnceFunc(func() { <-j.service.converting })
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
	return j.deliver(ctx, filepath.Join(c.dir, c.name), j.storedName(fileName(j.plan, j.info, j.first(), startedAt, format(j.plan))), r)
}

// length returns the duration of the recording once it has ended.
func (j *job) length() time.Duration { return time.Duration(j.duration.Load()) }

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

// format returns the extension of the file that ffmpeg produces.
func format(p *plan) string {
	switch {
	case !p.audioOnly || p.fileType == livekit.EncodedFileType_MP4:
		return "mp4"
	case p.fileType == livekit.EncodedFileType_MP3:
		return "mp3"
	}
	return "ogg"
}

// The range of audio bitrates that MP3, AAC and Opus have in common, in kbit/s.
const minAudioBitrate, maxAudioBitrate = 8, 320

// audioOptions returns the encoder settings for mixed audio. MP4 files use AAC, because QuickTime and Windows Media
// Player cannot play Opus in MP4.
func audioOptions(p *plan) *compose.Audio {
	out := &compose.Audio{Codec: "libopus", Bitrate: 64, Rate: 48000, Continuous: p.composite()}
	switch {
	case format(p) == "mp3":
		out.Codec, out.Bitrate = "libmp3lame", 128
	case format(p) == "mp4" && p.options.GetAudioCodec() != livekit.AudioCodec_OPUS:
		out.Codec, out.Bitrate = "aac", 128
	}
	if b := p.options.GetAudioBitrate(); b > 0 {
		out.Bitrate = int(min(max(b, minAudioBitrate), maxAudioBitrate))
	}
	return out
}

// The limits of a composite: 4K video in either orientation.
const (
	maxVideoSide    = 3840 // pixels
	maxFrameRate    = 60
	maxVideoBitrate = 50_000 // kbit/s
)

// minVideoSide is the smallest width or height, in pixels, at which a tile fits between the margins of a layout.
const minVideoSide = 32

// videoOptions returns the encoder settings for composited video.
func videoOptions(p *plan) *compose.Video {
	o, defaults := p.options, preset(livekit.EncodingOptionsPreset_H264_720P_30)
	clamp := func(v, defaults, limit int32) int {
		if v <= 0 {
			v = defaults
		}
		// H.264 needs even dimensions, and the compositor halves the frame rate under CPU pressure.
		return max(int(min(v, limit))&^1, 2)
	}
	out := &compose.Video{
		Width: max(clamp(o.GetWidth(), defaults.Width, maxVideoSide), minVideoSide), Height: max(clamp(o.GetHeight(), defaults.Height, maxVideoSide), minVideoSide),
		FPS: clamp(o.GetFramerate(), defaults.Framerate, maxFrameRate), Bitrate: clamp(o.GetVideoBitrate(), defaults.VideoBitrate, maxVideoBitrate),
		Profile: "main", Layout: p.layout, Single: !p.wholeRoom(), Turn: !p.sized,
	}
	switch o.GetVideoCodec() {
	case livekit.VideoCodec_H264_BASELINE:
		out.Profile = "baseline"
	case livekit.VideoCodec_H264_HIGH:
		out.Profile = "high"
	}
	return out
}
