package feed

import (
	"context"
	"time"

	"maille/node/ingress/av"
	"maille/node/util/pause"
)

// minResetInterval limits how often an input can change its format. Each change can start ffmpeg, and is announced to
// the whole room.
const minResetInterval = 250 * time.Millisecond

// path is what the routes of audio and video have in common: frames go to a track, directly or through a transcoder.
type path struct {
	*session
	in         *av.Stream  // the format for which the path is set up
	transcoder *transcoder // nil for pass-through
	out        *output     // nil until the track is published

	resetAt time.Time

	// The input since it had this format.
	first, last   time.Duration
	frames, bytes int64
}

// reset prepares the path for another format or route.
func (p *path) reset(f av.Frame) {
	pause.For(p.ctx, time.Until(p.resetAt.Add(minResetInterval)))
	p.resetAt = time.Now()
	if p.transcoder != nil {
		p.transcoder.stop()
	}
	p.in, p.transcoder, p.first, p.last, p.frames, p.bytes = f.Stream, nil, f.DTS, f.DTS, 0, 0
}

func (p *path) forward(f av.Frame) error {
	p.last, p.frames, p.bytes = f.DTS, p.frames+1, p.bytes+int64(len(f.Data))
	if p.transcoder != nil {
		return p.transcoder.write(f)
	}
	p.out.send(0, f)
	return nil
}

// rates returns the input's average bit/s and frames per second, or zeros until it has lasted for a second.
func (p *path) rates() (bitrate uint32, frameRate float64) {
	seconds := (p.last - p.first).Seconds()
	if seconds < 1 {
		return 0, 0
	}
	return uint32(float64(8*p.bytes) / seconds), float64(p.frames-1) / seconds
}

// drain waits until all frames have been sent, or ctx is done. It returns the transcoder's error.
func (p *path) drain(ctx context.Context) error {
	if t := p.transcoder; t != nil && (!t.flush(ctx) || t.failure() != nil) {
		return t.failure()
	}
	if p.out != nil {
		select {
		case <-p.out.close():
		case <-ctx.Done():
		}
	}
	return nil
}
