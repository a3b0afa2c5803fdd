package compose

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"maille/node/egress/file"
	"maille/node/egress/recorder"
	"maille/node/ffmpeg"
	"maille/relay/fault"
)

// Video configures video encoding.
type Video struct {
	Width, Height, FPS int
	Bitrate            int    // kbit/s
	Profile            string // H.264 profile
	Layout             string // applies when there are several participants

	// Single makes one participant's video fill the frame.
	Single bool
	// Turn lets the output for a single participant switch to portrait if most of the input is portrait.
	Turn bool
	Keep Keep
}

const (
	// maxSceneLength limits memory use to about 4 MB per participant. maxLiveSceneLength is shorter because live
	// viewers have to wait for each scene to end.
	maxSceneLength, maxLiveSceneLength = 20 * time.Second, 2 * time.Second
	// minSceneLength groups changes that occur close together into one scene.
	minSceneLength = 500 * time.Millisecond
	// maxBufferSize and maxBufferFrames limit what is held for a publisher that sends no keyframes. They allow for a
	// minute at 8 Mbit/s and 60 frames per second.
	maxBufferSize, maxBufferFrames = 64 << 20, 3600
	// maxCropRatio is the aspect ratio beyond which video is not cropped. Cropping first scales the short side to the
	// tile, which makes the long side huge.
	maxCropRatio = 4
)

// compositor renders the video of a recording scene by scene. A scene is an interval during which the layout does not
// change.
type compositor struct {
	ctx          context.Context
	dir          string
	opts         Video
	keep         bool // whether to write a file
	live         Live // may be nil
	maxLength    time.Duration
	effort       effort
	participants []recorder.Participant
	speaker      string
	seating      seating
	sceneStart   time.Duration           // start of the current scene
	buffers      map[string]*trackBuffer // by sid
	frames       int                     // frames in all scenes so far
	list         strings.Builder         // scene list for ffmpeg's concat demuxer
	scenes       int
	parser       *fault.Unit
	skipped      func(sid string, err error) // may be nil
}

// trackBuffer holds a track's frames, starting at the last keyframe before the current scene.
type trackBuffer struct {
	track    file.Track
	portrait bool // taller than wide, as from a phone
	narrow   bool // the aspect ratio has exceeded maxCropRatio
	samples  []file.Sample
	size     int           // of samples, in bytes
	resume   time.Duration // earlier frames are dropped
	dropping bool          // frames are dropped until the next keyframe
}

// drop discards the frames, and all further ones until the first keyframe after resume.
func (r *trackBuffer) drop(resume time.Duration) {
	r.samples, r.size, r.dropping, r.resume = nil, 0, true, max(r.resume, resume)
}

func newCompositor(ctx context.Context, o Options) *compositor {
	f := &compositor{ctx: ctx, dir: o.Dir, opts: *o.Video, keep: o.Name != "", live: o.Live, maxLength: maxSceneLength, buffers: make(map[string]*trackBuffer)}
	f.parser, f.skipped = o.Parser, o.Skipped
	if f.live != nil {
		f.maxLength, f.effort = maxLiveSceneLength, effort{true, initialEffort}
	}
	f.frames = int(o.From * time.Duration(f.opts.FPS) / time.Second)
	f.sceneStart = time.Duration(f.frames) * time.Second / time.Duration(f.opts.FPS)
	return f
}

func (f *compositor) addFrame(t file.Track, s file.Sample) error {
	if err := f.until(s.Time); err != nil {
		return err
	}
	size := t
	var hasSize bool
	corrupt := s.Key && f.parser.Do(func() { hasSize = size.Describe(s.Data) == nil }) != nil
	portrait := size.Height > size.Width
	if r := f.buffers[t.Name]; hasSize && r != nil && r.portrait != portrait && s.Time-f.sceneStart >= minSceneLength {
		if err := f.cut(s.Time); err != nil {
			return err
		}
	}
	r := f.buffers[t.Name]
	if r == nil {
		r = &trackBuffer{track: t}
		f.buffers[t.Name] = r
	}
	short, long := min(size.Width, size.Height), max(size.Width, size.Height)
	if corrupt || hasSize && (short <= 0 || long > ffmpeg.MaxInputPixels/short) || r.size > maxBufferSize || len(r.samples) >= maxBufferFrames {
		r.drop(0)
		return nil
	}
	if r.dropping = r.dropping && (!s.Key || s.Time < r.resume); r.dropping {
		return nil
	}
	if hasSize {
		r.portrait, r.narrow = portrait, r.narrow || long > short*maxCropRatio
	}
	r.samples, r.size = append(r.samples, s), r.size+len(s.Data)
	return nil
}

func (f *compositor) note(s file.Sample) error {
	var n recorder.Note
	if err := json.Unmarshal(s.Data, &n); err != nil {
		return fmt.Errorf("decode recording metadata: %w", err)
	}
	if s.Time-f.sceneStart >= minSceneLength {
		if err := f.cut(s.Time); err != nil {
			return err
		}
	}
	if n.Layout != nil {
		f.opts.Layout = *n.Layout
	}
	if n.Participants != nil {
		f.participants = *n.Participants
	}
	if n.Speaker != nil {
		f.speaker = *n.Speaker
	}
	return nil
}

// until ends the current scene if it has reached its maximum length.
func (f *compositor) until(now time.Duration) error {
	if now-f.sceneStart < f.maxLength {
		return nil
	}
	return f.cut(now)
}

// cut renders the current scene up to the given time.
func (f *compositor) cut(now time.Duration) error {
	frames := int(now*time.Duration(f.opts.FPS)/time.Second) - f.frames
	if frames <= 0 {
		return nil
	}
	name := fmt.Sprintf("scene-%05d.mkv", f.scenes)
	length := time.Duration(frames) * time.Second / time.Duration(f.opts.FPS)
	start := time.Now()
	if err := f.renderAround(name, f.tiles(), frames); err != nil {
		return err
	}
	if f.live != nil {
		f.effort.observe(time.Since(start), length)
		if err := f.live.Video(f.ctx, filepath.Join(f.dir, name), f.sceneStart, length); err != nil {
			return err
		}
	}
	if f.keep {
		fmt.Fprintf(&f.list, "file %s\nduration %.6f\n", name, length.Seconds())
	} else if err := os.Remove(filepath.Join(f.dir, name)); err != nil {
		return err
	}
	f.scenes++
	f.frames += frames
	f.sceneStart = time.Duration(f.frames) * time.Second / time.Duration(f.opts.FPS)
	for sid, r := range f.buffers {
		r.trim(f.sceneStart)
		last := r.resume
		if n := len(r.samples); n > 0 {
			last = r.samples[n-1].Time
		}
		if f.sceneStart-last > maxSceneLength && !f.shown(sid) {
			delete(f.buffers, sid)
		}
	}
	return nil
}

// tiles lays out the visible participants. A single participant fills the frame.
func (f *compositor) tiles() []tile {
	if !f.opts.Single {
		return f.seating.arrange(f.opts.Layout, f.participants, f.speaker, f.opts.Width, f.opts.Height)
	}
	newest, at := "", time.Duration(-1)
	for sid, r := range f.buffers {
		if n := len(r.samples); n > 0 && r.samples[n-1].Time > at {
			newest, at = sid, r.samples[n-1].Time
		}
	}
	return []tile{{w: f.opts.Width, h: f.opts.Height, source: newest, noCrop: true}}
}

func (f *compositor) shown(sid string) bool {
	return f.opts.Single || slices.ContainsFunc(f.participants, func(p recorder.Participant) bool { return p.Camera == sid || p.Screen == sid })
}

// trim drops the frames that are not needed to decode from the given time on.
func (r *trackBuffer) trim(from time.Duration) {
	for i := len(r.samples) - 1; i > 0; i-- {
		if s := r.samples[i]; s.Key && s.Time <= from {
			for _, old := range r.samples[:i] {
				r.size -= len(old.Data)
			}
			r.samples = slices.Delete(r.samples, 0, i)
			return
		}
	}
}

// write writes the buffered frames to a file and returns the offset in that file at which the scene starts.
func (r *trackBuffer) write(path string, scene time.Duration) (skip time.Duration, err error) {
	start := min(r.samples[0].Time, scene)
	p := file.Chunk{Tracks: []file.Track{r.track}}
	for _, s := range r.samples {
		s.Time -= start
		p.Samples = append(p.Samples, s)
		p.End = s.Time
	}
	out, err := os.Create(path)
	if err != nil {
		return 0, err
	}
	if err := p.Write(out); err != nil {
		_ = out.Close()
		return 0, err
	}
	return scene - start, out.Close()
}

func (f *compositor) close() error { return nil }

// finish concatenates the scenes. If audio is not "", it names an audio file to mux in.
func (f *compositor) finish(end time.Duration, audio, out string) error {
	if err := f.cut(end); err != nil || !f.keep { // a no-op if already cut past end
		return err
	}
	const list = "scenes.txt"
	if err := os.WriteFile(filepath.Join(f.dir, list), []byte("ffconcat version 1.0\n"+f.list.String()), 0o600); err != nil {
		return err
	}
	return mux(f.ctx, f.dir, list, audio, end, out)
}
