package record

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"maille/node/record/cast"
	"maille/node/record/compose"
	"maille/node/record/file"
	"maille/node/record/recorder"
	"maille/proto/livekit"
)

// composition is the work of ffmpeg for a recording of many participants. It goes on while they are
// recorded, so that the file is ready soon after the end.
type composition struct {
	dir, name string
	end       time.Duration
	err       error
	done      chan struct{} // closed when the fields above are set
	cancel    context.CancelFunc
}

// maxConversions is how many recordings of one participant are converted at a time. Each takes at most
// one processor from what the meetings leave.
const maxConversions = 2

// compose begins to make the file of a composite. The pieces come from the archive and the recorder.
func (j *job) compose(ctx context.Context, archive *recorder.Archive) (*composition, error) {
	if j.live == nil || !j.live.shared {
		return j.encode(ctx, archive, encoding{live: j.recorder, file: true})
	}
	c, err := j.encode(ctx, archive, encoding{live: j.recorder, file: true, to: j.live.Cast})
	j.live.composition = c
	return c, err
}

// encoding says what ffmpeg makes.
type encoding struct {
	live *recorder.Recorder // nil if nothing is recorded any more
	file bool               // there is to be one
	keep compose.Keep
	to   *cast.Cast // gets the program at once, from a time on; may be nil
	from time.Duration
}

// encode begins to make a program with ffmpeg.
func (j *job) encode(ctx context.Context, archive *recorder.Archive, e encoding) (*composition, error) {
	dir, err := os.MkdirTemp(j.service.temp(), "compose-*")
	if err != nil {
		return nil, err
	}
	c := &composition{dir: dir, name: "composed." + format(j.plan), done: make(chan struct{})}
	ctx, c.cancel = context.WithCancel(ctx)
	o := compose.Options{Dir: dir, End: j.length, From: e.from}
	if e.file {
		o.Name = c.name
	}
	if e.to != nil {
		o.Live = e.to
	}
	if !j.plan.videoOnly {
		o.Sound = soundOf(j.plan)
	}
	if !j.plan.audioOnly {
		o.Picture = pictureOf(j.plan)
		o.Picture.Keep = e.keep
	}
	go func() {
		defer close(c.done)
		c.end, c.err = compose.Run(ctx, archive.Pieces(ctx, e.live), o)
		if c.err = cmp.Or(archive.Err(), c.err); c.err != nil && ctx.Err() == nil && !errors.Is(c.err, file.ErrEmpty) {
			j.log.Warn("recording not composed", "err", c.err)
		}
	}()
	return c, nil
}

// close gives up what is not finished, and deletes temporary files.
func (c *composition) close() {
	if c == nil {
		return
	}
	c.cancel()
	<-c.done
	_ = os.RemoveAll(c.dir)
}

// compile makes the file of the recording, and stores it.
func (j *job) compile(ctx context.Context) (r recorder.Result, err error) {
	began := time.Unix(0, j.record.OriginNs)
	if j.composition != nil {
		return j.composed(ctx, j.composition, began)
	}
	archive, err := recorder.OpenArchive(ctx, j.store, j.log)
	if err != nil {
		return r, err
	}
	archive.Limit(int(j.record.Term), j.resumed)
	archive.Until(j.length())
	if keep, ok := j.plan.converts(archive.Tracks); ok {
		return j.convert(ctx, archive, keep, began)
	}
	name := func(k file.Kind) string { return fileName(j.plan, j.info, j.first(), began, string(k)) }
	return archive.Finish(ctx, j.plan.kind(), name, j.service.temp())
}

// convert makes a file with other codecs than those that were sent, when it is its turn.
func (j *job) convert(ctx context.Context, archive *recorder.Archive, keep compose.Keep, began time.Time) (r recorder.Result, err error) {
	select {
	case j.service.converting <- struct{}{}:
	case <-ctx.Done():
		return r, ctx.Err()
	}
	c, err := j.encode(ctx, archive, encoding{file: true, keep: keep})
	if err == nil {
		defer c.close()
		select {
		case <-c.done:
		case <-ctx.Done():
		}
	}
	<-j.service.converting // the storage may have to be waited for
	if err != nil {
		return r, err
	}
	return j.composed(ctx, c, began)
}

// composed stores the file that ffmpeg makes.
func (j *job) composed(ctx context.Context, c *composition, began time.Time) (r recorder.Result, err error) {
	select {
	case <-c.done:
	case <-ctx.Done():
		return r, ctx.Err()
	}
	if r.End = c.end; c.err != nil {
		return r, c.err
	}
	return j.deliver(ctx, filepath.Join(c.dir, c.name), fileName(j.plan, j.info, j.first(), began, format(j.plan)), r)
}

// length is how long the recording is, once it has ended.
func (j *job) length() time.Duration { return time.Duration(j.until.Load()) }

// deliver stores a file that is whole.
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

// format is the extension of a file that ffmpeg makes.
func format(p *plan) string {
	switch {
	case !p.audioOnly || p.wish == livekit.EncodedFileType_MP4:
		return "mp4"
	case p.wish == livekit.EncodedFileType_MP3:
		return "mp3"
	}
	return "ogg"
}

// soundOf says how mixed sound is encoded. MP4 has AAC, because QuickTime and Windows' player are silent
// with Opus in it.
func soundOf(p *plan) *compose.Sound {
	out := &compose.Sound{Codec: "libopus", Bitrate: 64, Rate: 48000}
	switch {
	case format(p) == "mp3":
		out.Codec, out.Bitrate = "libmp3lame", 128
	case format(p) == "mp4" && p.options.GetAudioCodec() != livekit.AudioCodec_OPUS:
		out.Codec, out.Bitrate = "aac", 128
	}
	if b := p.options.GetAudioBitrate(); b > 0 {
		out.Bitrate = int(min(b, 320))
	}
	return out
}

// pictureOf says how composed pictures are encoded.
func pictureOf(p *plan) *compose.Picture {
	o, usual := p.options, preset(livekit.EncodingOptionsPreset_H264_720P_30)
	within := func(v, usual, most int32) int {
		if v <= 0 {
			v = usual
		}
		return int(min(v, most)) &^ 1
	}
	out := &compose.Picture{
		Width: within(o.GetWidth(), usual.Width, 3840), Height: within(o.GetHeight(), usual.Height, 3840),
		FPS: within(o.GetFramerate(), usual.Framerate, 60), Bitrate: within(o.GetVideoBitrate(), usual.VideoBitrate, 50_000),
		Profile: "main", Layout: p.layout, Single: !p.whole(), Turn: !p.sized,
	}
	switch o.GetVideoCodec() {
	case livekit.VideoCodec_H264_BASELINE:
		out.Profile = "baseline"
	case livekit.VideoCodec_H264_HIGH:
		out.Profile = "high"
	}
	return out
}
