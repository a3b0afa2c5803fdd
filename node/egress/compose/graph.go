package compose

import (
	"crypto/sha256"
	"fmt"
	"image"
	"image/draw"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"maille/node/egress/graphics"
	"maille/node/util/ffmpeg"
	"maille/relay/codec"
)

// graph builds the inputs and the filter graph of one clip. Each track is decoded once, however often its tile moves.
// Its frames are copied onto the background, and only the graphics are blended, which is several times slower.
type graph struct {
	dir        string // receives the input files
	video      Video
	fpsDivisor int

	args   []string
	inputs int
	chains []string
	pads   int
}

// input adds an input file and returns its pad.
func (g *graph) input(name string, options ...string) string {
	g.args = append(append(g.args, options...), "-i", name)
	g.inputs++
	return fmt.Sprintf("[%d:v]", g.inputs-1)
}

// chain adds filters that read from the pads in and have the given number of outputs.
func (g *graph) chain(in, filters string, outputs int) (out []string) {
	for range outputs {
		out = append(out, fmt.Sprintf("[p%d]", g.pads))
		g.pads++
	}
	g.chains = append(g.chains, in+filters+strings.Join(out, ""))
	return out
}

// filter adds filters that have one output.
func (g *graph) filter(in, format string, args ...any) string {
	return g.chain(in, fmt.Sprintf(format, args...), 1)[0]
}

// arguments returns the ffmpeg arguments that make the given pad the output.
func (g *graph) arguments(out string) []string {
	return slices.Concat([]string{"-copyts", "-filter_complex_threads", "1"}, g.args, []string{"-filter_complex", strings.Join(g.chains, ";"), "-map", out})
}

// feed is a decoded track.
type feed struct {
	*trackBuffer
	pads []string // one for each time that the track is placed
}

// videos adds the background and the videos of all scenes, and returns the resulting pad.
func (g *graph) videos(scenes []scene, buffers map[string]*trackBuffer) (string, error) {
	scenes = joinEqualVideos(scenes)
	feeds := make(map[string]*feed)
	for _, sid := range sources(scenes) {
		var from, to []int
		for _, s := range withVideos(scenes, func(other string) bool { return other == sid }) {
			for range s.videos {
				from, to = append(from, s.from), append(to, s.to)
			}
		}
		r := buffers[sid].excerpt(g.video.timeOf(slices.Min(from)), g.readUntil(slices.Max(to)))
		name := fmt.Sprintf("track-%d.mkv", g.inputs)
		if err := r.write(filepath.Join(g.dir, name)); err != nil {
			return "", err
		}
		// By default, ffmpeg restarts the whole graph when a track switches to another layer.
		options := append(ffmpeg.DecoderArgs(), "-reinit_filter", "0")
		if r.track.Codec == codec.VP9 {
			options = append(options, "-c:v", vp9Decoder)
		}
		feeds[sid] = &feed{r, g.chain(g.input(name, options...), fmt.Sprintf("split=%d", len(from)), len(from))}
	}
	var parts string
	for _, s := range scenes {
		c := graphics.Background(s.light)
		pad := g.filter("", "color=c=0x%02x%02x%02x:s=%dx%d:r=%d,format=yuv420p,trim=end_frame=%d", c.R, c.G, c.B, g.video.Width, g.video.Height, g.video.FPS, s.to-s.from)
		layout := "0_0"
		for _, p := range s.videos {
			pad += g.fit(feeds[p.source], p, s)
			layout += fmt.Sprintf("|%d_%d", p.area.Min.X, p.area.Min.Y)
		}
		if len(s.videos) > 0 {
			pad = g.filter(pad, "xstack=inputs=%d:layout=%s", 1+len(s.videos), layout)
		}
		parts += pad
	}
	return g.filter(parts, "concat=n=%d,settb=1/%d,setpts=N", len(scenes), g.video.FPS), nil
}

// joinEqualVideos joins consecutive scenes that differ only in their graphics, such as the highlight on the speaker.
func joinEqualVideos(scenes []scene) (out []scene) {
	for _, s := range scenes {
		if n := len(out); n > 0 && out[n-1].light == s.light && slices.Equal(out[n-1].videos, s.videos) {
			out[n-1].to = s.to
		} else {
			out = append(out, s)
		}
	}
	return out
}

// readUntil returns how far a track is read for a scene that ends at the given frame. The margin covers the rounding
// of the fps filter.
func (g *graph) readUntil(end int) time.Duration { return g.video.timeOf(end + g.fpsDivisor) }

// fit adds the filters that turn a track into exactly the frames and the area of one scene, and returns their pad.
func (g *graph) fit(f *feed, p placement, s scene) string {
	from, frames := g.video.timeOf(s.from), s.to-s.from
	first, last := f.current(from), f.current(g.readUntil(s.to))+1
	scaler := "bilinear"
	if p.text {
		scaler = "bicubic"
	}
	// The scaler passes on frames that already have the size. Frames are dropped before it, and repeated after it.
	scale := fmt.Sprintf("scale=%d:%d:flags=%s,format=yuv420p,crop=%d:%d", p.scaled.X, p.scaled.Y, scaler, p.area.Dx(), p.area.Dy())
	if last-first > frames/g.fpsDivisor {
		scale = fmt.Sprintf("fps=%d/%d:start_time=0,%s", g.video.FPS, g.fpsDivisor, scale)
	}
	in := f.pads[0]
	f.pads = f.pads[1:]
	return g.filter(in, "trim=start=%.3f:end=%.3f,setpts=PTS-(%.3f)/TB,%s,fps=%d:start_time=0,tpad=stop=-1:stop_mode=clone,trim=end_frame=%d",
		f.offset(f.samples[first].Time).Seconds(), (f.offset(f.samples[last].Time) + time.Millisecond).Seconds(), f.offset(from).Seconds(), scale, g.video.FPS, frames)
}

// sprite is an image that is drawn over the videos during some scenes.
type sprite struct {
	pad  string
	at   image.Point
	when []string // ffmpeg expressions
}

// graphics draws the placeholders, labels and borders of all scenes over the given pad, and returns the resulting pad.
func (g *graph) graphics(
	pad string, scenes []scene, paint func(t graphics.Tile, video bool) []*image.RGBA,
) (string, error) {
	type look struct {
		graphics.Tile
		at    image.Point
		video bool
	}
	type content struct {
		area image.Rectangle
		sum  [sha256.Size]byte
	}
	var sprites []*sprite
	byLook, byContent := make(map[look][]*sprite), make(map[content]*sprite)
	for _, s := range scenes {
		seconds := func(frame int) float64 { return (float64(frame-scenes[0].from) - 0.5) / float64(g.video.FPS) }
		for _, t := range s.tiles {
			l := look{t.graphic(), image.Pt(t.x, t.y), slices.ContainsFunc(s.videos, func(p placement) bool { return p.source == t.source })}
			if _, drawn := byLook[l]; !drawn {
				byLook[l] = nil
				for _, m := range paint(l.Tile, l.video) {
					c := content{m.Rect.Add(l.at), sha256.Sum256(m.Pix)}
					if byContent[c] == nil {
						in, err := g.image(m)
						if err != nil {
							return "", err
						}
						byContent[c] = &sprite{pad: in, at: c.area.Min}
						sprites = append(sprites, byContent[c])
					}
					byLook[l] = append(byLook[l], byContent[c])
				}
			}
			for _, one := range byLook[l] {
				one.when = append(one.when, fmt.Sprintf("between(t,%.3f,%.3f)", seconds(s.from), seconds(s.to)))
			}
		}
	}
	for _, s := range sprites {
		pad = g.filter(pad+s.pad, "overlay=x=%d:y=%d:enable='%s'", s.at.X, s.at.Y, strings.Join(s.when, "+"))
	}
	return pad, nil
}

// image adds an image as an input with one frame, and returns its pad.
func (g *graph) image(m *image.RGBA) (string, error) {
	straight := image.NewNRGBA(m.Rect) // ffmpeg expects alpha that is not premultiplied
	if m.Opaque() {
		draw.Draw((*image.RGBA)(straight), m.Rect, m, m.Rect.Min, draw.Src) // much faster, and the same for opaque pixels
	} else {
		draw.Draw(straight, m.Rect, m, m.Rect.Min, draw.Src)
	}
	name := fmt.Sprintf("image-%d.rgba", g.inputs)
	pad := g.input(name, "-f", "rawvideo", "-pixel_format", "rgba", "-video_size", fmt.Sprintf("%dx%d", m.Rect.Dx(), m.Rect.Dy()), "-framerate", fmt.Sprint(g.video.FPS))
	return pad, os.WriteFile(filepath.Join(g.dir, name), straight.Pix, 0o600)
}
