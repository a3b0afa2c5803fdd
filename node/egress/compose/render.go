package compose

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"
	"unicode"

	"maille/node/ffmpeg"
	"maille/relay/codec"
)

const (
	// maxNameLen limits the length of a displayed name, in characters.
	maxNameLen  = 40
	fontDivisor = 24 // font size is the frame height divided by this
	// skipInterval is how long a track is left out after ffmpeg failed on it. Finding the track costs about two more
	// renderings of the scene.
	skipInterval = 30 * time.Second
)

// renderAround renders one scene. If ffmpeg fails, the tiles that make it fail are shown empty, so that one publisher's
// media or name cannot fail the recording of the others.
func (f *compositor) renderAround(out string, tiles []tile, frames int) error {
	err := f.render(out, tiles, frames)
	if err == nil || f.ctx.Err() != nil {
		return err
	}
	if f.render(out, nil, 1) != nil {
		return err // no tile is to blame
	}
	for i, t := range tiles {
		err := f.render(out, tiles[i:i+1], frames)
		if err == nil || f.ctx.Err() != nil {
			continue
		}
		if r := f.buffers[t.source]; r != nil && len(r.samples) > 0 {
			r.drop(f.sceneStart + skipInterval)
			if f.skipped != nil {
				f.skipped(t.source, err)
			}
		} else {
			tiles[i].name = ""
		}
	}
	if err = f.render(out, tiles, frames); err == nil || f.ctx.Err() != nil {
		return err
	}
	return f.render(out, nil, frames)
}

// render runs ffmpeg to render one scene.
func (f *compositor) render(out string, tiles []tile, frames int) error {
	background, textColor := "0x101014", "white"
	if light(f.opts.Layout) {
		background, textColor = "0xf0f0f2", "0x202024"
	}
	args := []string{"-copyts", "-filter_complex_threads", "1"}
	opts := f.opts
	opts.FPS, frames = opts.FPS/f.effort.fpsDivisor(), (frames+f.effort.fpsDivisor()-1)/f.effort.fpsDivisor()
	var graph, names strings.Builder
	fmt.Fprintf(&graph, "color=c=%s:s=%dx%d:r=%d,format=yuv420p[p0]", background, opts.Width, opts.Height, opts.FPS)
	inputs := 0
	for i, t := range tiles {
		r := f.buffers[t.source]
		if r == nil || len(r.samples) == 0 {
			t.source = ""
			fmt.Fprintf(&names, ",drawbox=x=%d:y=%d:w=%d:h=%d:color=gray@0.35:t=fill", t.x, t.y, t.w, t.h)
		} else {
			in := fmt.Sprintf("reel-%d.mkv", inputs)
			skip, err := r.write(filepath.Join(f.dir, in), f.sceneStart)
			if err != nil {
				return err
			}
			args = append(args, ffmpeg.DecoderArgs()...)
			if r.track.Codec == codec.VP9 {
				args = append(args, "-c:v", "libvpx-vp9") // outputs only the highest spatial layer
			}
			args = append(args, "-i", in)
			t.noCrop = t.noCrop || r.narrow
			// Repeat the last frame while no new one arrives.
			fmt.Fprintf(&graph, ";[%d:v]fps=%d:start_time=0,tpad=stop=-1:stop_mode=clone,trim=start=%.3f,setpts=PTS-STARTPTS,%s,setsar=1[v%d]", inputs, opts.FPS, skip.Seconds(), fit(t, r.portrait, background), inputs)
			fmt.Fprintf(&graph, ";[p%d][v%d]overlay=x=%d:y=%d:format=yuv420[p%d]", inputs, inputs, t.x, t.y, inputs+1)
			inputs++
		}
		if name := clean(t.name); name != "" {
			text := fmt.Sprintf("name-%d.txt", i)
			if err := os.WriteFile(filepath.Join(f.dir, text), []byte(name), 0o600); err != nil {
				return err
			}
			names.WriteString(f.label(t, text, textColor))
		}
	}
	fmt.Fprintf(&graph, ";[p%d]null%s[out]", inputs, names.String())
	args = append(args, "-filter_complex", graph.String(), "-map", "[out]", "-frames:v", fmt.Sprint(frames))
	return run(f.ctx, f.dir, append(append(append(args, opts.encoder()...), f.effort.arguments()...), out)...)
}

// encoder returns the ffmpeg arguments for video encoding.
func (p Video) encoder() []string {
	return []string{
		"-r", fmt.Sprint(p.FPS), "-c:v", "libx264", "-preset", "veryfast", "-profile:v", p.Profile, "-pix_fmt", "yuv420p", "-bf", "0", "-threads", "1",
		"-g", fmt.Sprint(4 * p.FPS), "-b:v", fmt.Sprintf("%dk", p.Bitrate), "-maxrate", fmt.Sprintf("%dk", p.Bitrate*3/2), "-bufsize", fmt.Sprintf("%dk", p.Bitrate*2),
	}
}

// fit returns the filter that scales video to its tile. Cameras are center-cropped, except for portrait video in a wide
// tile, where cropping would leave little of the face.
func fit(t tile, portrait bool, background string) string {
	if t.noCrop || portrait && t.w > t.h {
		return fmt.Sprintf("scale=%d:%d:force_original_aspect_ratio=decrease:force_divisible_by=2,pad=%d:%d:-1:-1:%s", t.w, t.h, t.w, t.h, background)
	}
	return fmt.Sprintf("scale=%d:%d:force_original_aspect_ratio=increase,crop=%d:%d", t.w, t.h, t.w, t.h)
}

// label returns the filter that draws a name in the lower left corner of a tile, or in its center if the tile has no
// video.
func (f *compositor) label(t tile, text, textColor string) string {
	size := max(min(f.opts.Height/fontDivisor, t.h/5), 10)
	if t.source == "" {
		return fmt.Sprintf(",drawtext=textfile=%s:expansion=none:fontsize=%d:fontcolor=%s:x=%d+(%d-tw)/2:y=%d+(%d-th)/2", text, size, textColor, t.x, t.w, t.y, t.h)
	}
	return fmt.Sprintf(",drawtext=textfile=%s:expansion=none:fontsize=%d:fontcolor=white:box=1:boxcolor=black@0.5:boxborderw=4:x=%d:y=%d-th", text, size, t.x+gap, t.y+t.h-gap)
}

// clean collapses a name to a single line and truncates it.
func clean(name string) string {
	out := []rune(strings.Join(strings.FieldsFunc(name, func(r rune) bool { return unicode.IsSpace(r) || unicode.IsControl(r) }), " "))
	return string(out[:min(len(out), maxNameLen)])
}
