package compose

import (
	"bytes"
	"fmt"
	"image"
	"os"
	"path/filepath"
	"slices"
	"time"

	"maille/node/egress/graphics"
)

// skipInterval is how long a track is left out after ffmpeg failed on it. Finding the track costs about two more
// renderings of the clip.
const skipInterval = 30 * time.Second

// renderAround renders one clip. If ffmpeg fails, the tracks that make it fail are replaced with placeholders, so that
// one publisher's media cannot fail the recording of the others.
func (f *compositor) renderAround(out string, scenes []scene) error {
	decodable := func(sid string) bool { return f.buffers[sid] != nil && len(f.buffers[sid].samples) > 0 }
	err := f.render(out, withVideos(scenes, decodable))
	if err == nil || f.ctx.Err() != nil {
		return err
	}
	if f.render(out, []scene{{from: f.start, to: f.start + 1}}) != nil {
		return err // no track is to blame
	}
	for _, sid := range sources(withVideos(scenes, decodable)) {
		err := f.render(out, withVideos(scenes, func(other string) bool { return other == sid }))
		if err == nil || f.ctx.Err() != nil {
			continue
		}
		f.buffers[sid].drop(f.opts.timeOf(f.start) + skipInterval)
		if f.skipped != nil {
			f.skipped(sid, err)
		}
	}
	if err = f.render(out, withVideos(scenes, decodable)); err == nil || f.ctx.Err() != nil {
		return err
	}
	return f.render(out, withVideos(scenes, func(string) bool { return false }))
}

// withVideos returns a copy of scenes that has only the videos for which keep returns true.
func withVideos(scenes []scene, keep func(sid string) bool) []scene {
	scenes = slices.Clone(scenes)
	for i, s := range scenes {
		scenes[i].videos = slices.DeleteFunc(slices.Clone(s.videos), func(p placement) bool { return !keep(p.source) })
	}
	return scenes
}

// sources returns the SIDs of the videos in scenes.
func sources(scenes []scene) (sids []string) {
	for _, s := range scenes {
		for _, p := range s.videos {
			sids = append(sids, p.source)
		}
	}
	slices.Sort(sids)
	return slices.Compact(sids)
}

// render runs ffmpeg to render one clip.
func (f *compositor) render(out string, scenes []scene) error {
	g := &graph{dir: f.dir, video: f.opts, fpsDivisor: f.effort.fpsDivisor()}
	pad, err := g.videos(scenes, f.buffers)
	if err != nil {
		return err
	}
	if !f.opts.Single {
		if pad, err = g.graphics(pad, scenes, f.paint); err != nil {
			return err
		}
	}
	const report = "progress.txt"
	frames := scenes[len(scenes)-1].to - scenes[0].from
	args := slices.Concat(g.arguments(pad), []string{"-frames:v", fmt.Sprint(frames), "-progress", report}, f.opts.encoder(), f.effort.arguments(), []string{out})
	if err := run(f.ctx, f.dir, args...); err != nil {
		return err
	}
	// ffmpeg succeeds even if an input without decodable frames has cut the output short.
	progress, err := os.ReadFile(filepath.Join(f.dir, report))
	if err == nil && !bytes.Contains(progress, fmt.Appendf(nil, "frame=%d\n", frames)) {
		return fmt.Errorf("ffmpeg wrote fewer than the %d frames of a clip", frames)
	}
	return err
}

// paint returns the images of a tile. A name that makes the text shaper panic is left out.
func (f *compositor) paint(t graphics.Tile, video bool) (images []*image.RGBA) {
	draw := func() {
		if video {
			images = f.painter.Overlays(t)
		} else {
			images = []*image.RGBA{f.painter.Placeholder(t)}
		}
	}
	if f.parser.Do(draw) != nil {
		t.Name = ""
		draw()
	}
	return images
}
