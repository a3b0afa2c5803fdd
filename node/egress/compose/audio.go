package compose

import (
	"context"
	"fmt"
	"io"
	"os/exec"
	"time"

	"maille/node/egress/file"
	"maille/relay/fault"
)

// Audio configures the encoding of mixed audio.
type Audio struct {
	Codec   string // ffmpeg encoder name
	Bitrate int    // kbit/s
	Rate    int    // Hz
	// LiveBitrate is the bitrate of the live output, which is always AAC, in kbit/s.
	LiveBitrate int
	// Continuous produces silence even if no audio packet ever arrives.
	Continuous bool
}

// soundtrack mixes audio tracks and pipes the mix to ffmpeg for encoding. It starts with the first packet, or
// immediately if it is continuous or there is a live output.
type soundtrack struct {
	*mixer
	ctx          context.Context
	dir          string
	opts         Audio
	from         time.Duration
	keep         bool // whether to write a file
	live         Live // may be nil
	unit, parser *fault.Unit
	cmd          *exec.Cmd
	in           io.WriteCloser
	stderr       stderrFile
	liveDone     chan struct{} // closed when live has read all output
}

const (
	// audioFileName is the file that the encoded audio is written to.
	audioFileName = "sound.mka"
	// delayOpus is the delay of browsers' Opus encoders and delayAAC that of ffmpeg's AAC encoder, both in samples.
	delayOpus, delayAAC = 312, 1024
	// fastAACBitrate is the bitrate, in kbit/s, from which ffmpeg's fast AAC coder is used. It takes less than half the
	// CPU time, and ffmpeg's manual rates it as worse than the default only below 64 kbit/s.
	fastAACBitrate = 96
)

func newSoundtrack(ctx context.Context, o Options) (*soundtrack, error) {
	s := &soundtrack{ctx: ctx, dir: o.Dir, opts: *o.Audio, from: o.From, keep: o.Name != "", live: o.Live, unit: o.Unit, parser: o.Parser, liveDone: make(chan struct{})}
	if s.live == nil {
		close(s.liveDone)
	}
	if s.live == nil && !s.opts.Continuous {
		return s, nil
	}
	return s, s.start()
}

// encoder returns the ffmpeg arguments for one output, with a limiter that keeps the mix from clipping.
func (s *soundtrack) encoder(codec string, bitrate int) []string {
	args := []string{"-af", "alimiter=limit=0.95:level=0", "-c:a", codec, "-b:a", fmt.Sprintf("%dk", bitrate), "-ar", fmt.Sprint(s.opts.Rate)}
	if codec == "aac" && bitrate >= fastAACBitrate {
		args = append(args, "-aac_coder", "fast")
	}
	return args
}

// start starts ffmpeg.
func (s *soundtrack) start() (err error) {
	args := []string{"-f", "f32le", "-ar", fmt.Sprint(rate), "-ac", "2", "-probesize", "32", "-analyzeduration", "0", "-i", "pipe:0"}
	if s.keep {
		args = append(append(args, s.encoder(s.opts.Codec, s.opts.Bitrate)...), audioFileName)
	}
	if s.live != nil {
		args = append(append(args, s.encoder("aac", s.opts.LiveBitrate)...), "-flush_packets", "1", "-f", "adts", "pipe:1")
	}
	if s.cmd, s.stderr, err = command(s.ctx, s.dir, args...); err != nil {
		return err
	}
	if s.in, err = s.cmd.StdinPipe(); err != nil {
		return err
	}
	var out io.ReadCloser
	if s.live != nil {
		if out, err = s.cmd.StdoutPipe(); err != nil {
			return err
		}
	}
	if err := s.cmd.Start(); err != nil {
		return s.stderr.explain(err)
	}
	delay := int(samples(s.from)) + delayOpus
	if s.opts.Codec == "aac" {
		delay += delayAAC * rate / s.opts.Rate
	}
	s.mixer = newMixer(s.in, delay)
	s.mixer.parser = s.parser
	if s.live != nil {
		s.unit.Go(nil, func() {
			defer close(s.liveDone)
			_ = s.unit.Do(func() { s.live.Audio(out) })
			_, _ = io.Copy(io.Discard, out) // after a panic, ffmpeg and the mixer would block on a full pipe
		})
	}
	return nil
}

// started reports whether ffmpeg is running.
func (s *soundtrack) started() bool { return s.mixer != nil }

// add adds an audio packet. Packets must be added in time order.
func (s *soundtrack) add(t file.Track, p file.Sample) error {
	if !s.started() {
		if err := s.start(); err != nil {
			return err
		}
	}
	return s.mixer.add(p, sideOf(t.Name))
}

// close closes ffmpeg's input and waits for it to exit. The caller must have written all audio.
func (s *soundtrack) close() error {
	if !s.started() {
		return nil
	}
	_ = s.in.Close()
	<-s.liveDone
	err := s.cmd.Wait()
	s.mixer = nil
	return s.stderr.explain(err)
}
