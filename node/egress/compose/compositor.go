package compose

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"image"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"maille/node/egress/file"
	"maille/node/egress/graphics"
	"maille/node/util/ffmpeg"
	"maille/relay/fault"
)

const (
	// maxClipLength limits memory use to about 4 MB per participant. maxLiveClipLength is shorter because live viewers
	// have to wait for each clip to end. A clip is at least one keyframe interval long.
	maxClipLength, maxLiveClipLength = 20 * time.Second, 2 * time.Second
	// minSceneLength groups changes that occur close together into one scene.
	minSceneLength = 500 * time.Millisecond
	// maxClipTiles ends a clip early, at the cost of an extra keyframe, because ffmpeg needs filters and memory for every
	// tile that moves or changes.
	maxClipTiles = 100
)

// compositor renders the video of a recording in clips, each of which is one run of ffmpeg and starts with a keyframe.
// Clips end on the keyframe schedule, whatever happens in the meeting. Positions are frame numbers in the recording.
type compositor struct {
	ctx     context.Context
	dir     string
	opts    Video
	keep    bool // whether to write a file
	live    Live // may be nil
	parser  *fault.Unit
	skipped func(sid string, err error) // may be nil
	effort  effort
	painter *graphics.Painter

	stage   *Stage
	buffers map[string]*trackBuffer // by sid
	newest  string                  // sid of the latest frame

	origin    int           // first frame, from which keyframes are scheduled
	start     int           // first frame of the current clip
	scenes    []scene       // of the current clip, except for the current scene
	tiles     int           // in scenes, counted as for maxClipTiles
	changedAt time.Duration // of the last change that started a scene
	clips     int
	list      strings.Builder // clip list for ffmpeg's concat demuxer
}

// scene is an interval during which the tiles do not change.
type scene struct {
	from, to int
	light    bool
	tiles    []tile
	videos   []placement
}

func newCompositor(ctx context.Context, o Options) *compositor {
	f := &compositor{
		ctx: ctx, dir: o.Dir, opts: *o.Video, keep: o.Name != "", live: o.Live, parser: o.Parser, skipped: o.Skipped,
		effort: effort{live: o.Live != nil}, painter: graphics.NewPainter(o.MissingFont),
		stage: NewStage(*o.Video), buffers: make(map[string]*trackBuffer), changedAt: o.From,
	}
	f.origin = f.opts.frameAt(o.From)
	f.start = f.origin
	return f
}

func (f *compositor) addFrame(t file.Track, s file.Sample) error {
	if err := f.until(s.Time); err != nil {
		return err
	}
	r := f.buffers[t.Name]
	if r == nil || r.track.Number != t.Number {
		r = &trackBuffer{track: t}
		f.buffers[t.Name] = r
	}
	size, ok := r.frame, true
	if s.Key {
		size, ok = f.frameSize(r, s.Data)
	}
	if !ok || r.size > maxBufferSize || len(r.samples) >= maxBufferFrames {
		r.drop(0)
		return nil
	}
	if len(r.samples) == 0 && (!s.Key || s.Time < r.resume) {
		return nil
	}
	if len(r.samples) == 0 || size != r.frame || f.opts.Single && t.Name != f.newest {
		if err := f.change(s.Time); err != nil {
			return err
		}
	}
	if len(r.samples) > 0 || s.Key { // change may have found that the track cannot be decoded
		r.frame, r.samples, r.size, f.newest = size, append(r.samples, s), r.size+len(s.Data), t.Name
	}
	return nil
}

// frameSize returns the size of a keyframe, or the track's previous size if it does not state one. It returns false if
// the frame must not be decoded.
func (f *compositor) frameSize(r *trackBuffer, keyframe []byte) (size image.Point, ok bool) {
	described := file.Track{Codec: r.track.Codec}
	var err error
	switch panicked := f.parser.Do(func() { err = described.Describe(keyframe) }) != nil; {
	case panicked:
	case err == nil:
		size = image.Pt(described.Width, described.Height)
	default:
		size = cmp.Or(r.frame, image.Pt(r.track.Width, r.track.Height))
	}
	return size, size.X > 0 && size.Y > 0 && size.X <= ffmpeg.MaxInputPixels/size.Y
}

func (f *compositor) note(s file.Sample) error {
	var n file.Note
	if err := json.Unmarshal(s.Data, &n); err != nil {
		return fmt.Errorf("decode recording metadata: %w", err)
	}
	if err := f.until(s.Time); err != nil {
		return err
	}
	err := f.change(s.Time)
	f.stage.Apply(n)
	return err
}

// change must be called before the tiles or the size of a video change. It ends the current scene, unless that has only
// just started, in which case the change applies to all of it.
func (f *compositor) change(now time.Duration) error {
	if now-f.changedAt < minSceneLength {
		return nil
	}
	f.changedAt = now
	end := f.opts.frameAt(now)
	if f.endScene(end); f.tiles < maxClipTiles {
		return nil
	}
	return f.endClip(end)
}

// endScene adds the current scene to the clip.
func (f *compositor) endScene(end int) {
	previous := scene{to: f.start}
	if n := len(f.scenes); n > 0 {
		previous = f.scenes[n-1]
	}
	if end <= previous.to {
		return
	}
	s := scene{from: previous.to, to: end, light: light(f.stage.layout), tiles: f.stage.tiles}
	if f.opts.Single {
		s.tiles = []tile{{w: f.opts.Width, h: f.opts.Height, source: f.newest, noCrop: true}}
	}
	for _, t := range s.tiles {
		if r := f.buffers[t.source]; r != nil && len(r.samples) > 0 {
			s.videos = append(s.videos, t.place(r.frame))
		}
	}
	moved := !slices.Equal(s.videos, previous.videos)
	for _, t := range s.tiles {
		if moved || !slices.Contains(previous.tiles, t) {
			f.tiles++
		}
	}
	f.scenes = append(f.scenes, s)
}

// until renders the clips that have ended.
func (f *compositor) until(now time.Duration) error {
	for f.clipEnd() <= f.opts.frameAt(now) {
		if err := f.endClip(f.clipEnd()); err != nil {
			return err
		}
	}
	return nil
}

// clipEnd returns the frame at which the next clip is due to start.
func (f *compositor) clipEnd() int {
	interval, length := f.opts.keyframeInterval(), maxClipLength
	if past := (f.start - f.origin) % interval; past > 0 { // the previous clip ended early
		return f.start - past + interval
	}
	if f.live != nil {
		length = maxLiveClipLength
	}
	return f.start + max(f.opts.frameAt(length)/interval, 1)*interval
}

// endClip renders the current clip up to the given frame, and passes it to the outputs.
func (f *compositor) endClip(end int) error {
	if f.endScene(end); len(f.scenes) == 0 {
		return nil
	}
	end = f.scenes[len(f.scenes)-1].to
	name := fmt.Sprintf("clip-%05d.mkv", f.clips)
	from, to := f.opts.timeOf(f.start), f.opts.timeOf(end)
	started := time.Now()
	if err := f.renderAround(name, f.scenes); err != nil {
		return err
	}
	if f.live != nil {
		f.effort.observe(time.Since(started), to-from)
		if err := f.live.Video(f.ctx, filepath.Join(f.dir, name), from, to-from); err != nil {
			return err
		}
	}
	if f.keep {
		fmt.Fprintf(&f.list, "file %s\nduration %.6f\n", name, (to - from).Seconds())
	} else if err := os.Remove(filepath.Join(f.dir, name)); err != nil {
		return err
	}
	f.clips++
	f.start, f.scenes, f.tiles = end, nil, 0
	for sid, r := range f.buffers {
		r.trim(to)
		last := r.resume
		if n := len(r.samples); n > 0 {
			last = r.samples[n-1].Time
		}
		if to-last > maxClipLength && !f.opts.Single && !f.stage.published(sid) {
			delete(f.buffers, sid)
		}
	}
	return nil
}

func (f *compositor) close() error { return nil }

// finish concatenates the clips. If audio is not "", it names an audio file to mux in.
func (f *compositor) finish(end time.Duration, audio, out string) error {
	if err := f.until(end); err != nil {
		return err
	}
	if err := f.endClip(max(f.opts.frameAt(end), f.origin+1)); err != nil || !f.keep {
		return err
	}
	const list = "clips.txt"
	if err := os.WriteFile(filepath.Join(f.dir, list), []byte("ffconcat version 1.0\n"+f.list.String()), 0o600); err != nil {
		return err
	}
	// The clips have timestamps in milliseconds. Rounding them to whole frames makes the frame rate exact.
	return mux(f.ctx, f.dir, list, audio, end, out, "-video_track_timescale", fmt.Sprint(f.opts.FPS))
}
