package feed

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os/exec"
	"regexp"
	"slices"

	"maille/node/ingress/av"
	"maille/node/util/ffmpeg"
	"maille/relay/fault"
)

// The containers that ffmpeg may read. None of them can refer to another file or to an address, unlike playlists.
const (
	segmentFormats = "mpegts,mov,aac,mp3,ac3,eac3"
	fileFormats    = segmentFormats + ",matroska,ogg,flac,wav,flv,live_flv,avi,mpeg"
)

// pipeInput returns the arguments for the input that feeder i writes.
func pipeInput(i int, formats string, options ...string) []string {
	return input(pipeNames[i], "pipe", formats, options...)
}

// input returns the arguments for an input that may use only the given protocols and containers.
func input(name, protocols, formats string, options ...string) []string {
	return slices.Concat(ffmpeg.DecoderArgs(), options, []string{"-fflags", "+genpts", "-protocol_whitelist", protocols, "-format_whitelist", formats, "-i", name})
}

// audioMode is what a demuxer does with the audio. ffmpeg fails as a whole if it cannot output one stream, so the modes are
// tried in this order.
type audioMode int

const (
	copyAudio   audioMode = iota
	decodeAudio           // for a codec that NUT cannot carry
	dropAudio
)

var (
	errForeignAudio = errors.New("the audio codec is not supported")
	// foreignTag matches the audio tags of MPEG-TS and MP4. Those of NUT and WAV contain a binary number.
	foreignTag = regexp.MustCompile(`^[!-~]{4}$`)
)

// checkAudioTag fails if ffmpeg has kept the input's tag for want of one in NUT. The transcoder might not recognise it.
func checkAudioTag(streams []*av.Stream) error {
	if slices.ContainsFunc(streams, func(s *av.Stream) bool { return !s.Video && s.Codec() == "" && foreignTag.MatchString(string(s.Tag)) }) {
		return errForeignAudio
	}
	return nil
}

// demuxer has ffmpeg take the container of one input apart.
type demuxer struct {
	unit *fault.Unit
	log  *slog.Logger
	emit func(av.Frame) error

	audio  audioMode
	played bool // a frame has been emitted
}

// tryAudioModes calls play, and again with the next mode if ffmpeg fails before its first frame.
func (d *demuxer) tryAudioModes(play func() error) (first error) {
	for d.audio, d.played = copyAudio, false; d.audio <= dropAudio; d.audio++ {
		err := play()
		if _, exited := errors.AsType[*exec.ExitError](err); !exited && err != errForeignAudio || d.played {
			return err
		}
		if first == nil {
			first = err
		}
	}
	return first
}

// frameFilter changes a frame, and reports whether to keep it.
type frameFilter func(av.Frame) (av.Frame, bool)

// demux emits the first video stream of the first input, unless it is cover art, and the first audio stream of audioInput.
// filter may be nil.
func (d *demuxer) demux(ctx context.Context, inputs []string, audioInput int, feeders []feeder, filter frameFilter) error {
	args := slices.Concat(inputs, []string{"-map", "0:V:0?", "-c:v", "copy", "-map_metadata", "-1", "-map_chapters", "-1"})
	switch audio := fmt.Sprintf("%d:a:0?", audioInput); d.audio {
	case copyAudio:
		args = append(args, "-map", audio, "-c:a", "copy")
	case decodeAudio:
		args = append(args, "-map", audio, "-c:a", "pcm_s16le", "-ac", "2")
	case dropAudio:
		args = append(args, "-an")
	}
	first := true
	return process{args: args, feeders: feeders, check: checkAudioTag}.run(ctx, d.unit, func(_ int, f av.Frame) error {
		if !d.played && d.audio == dropAudio {
			d.log.Warn("an ingress publishes only video, because its audio is absent or cannot be decoded")
		}
		f.Discontinuity, first, d.played = first, false, true
		if filter != nil {
			var keep bool
			if f, keep = filter(f); !keep {
				return nil
			}
		}
		return d.emit(f)
	})
}

// continuous returns the filter for a container whose timestamps cannot jump.
func continuous(o av.Orientation) frameFilter {
	var audio, video struct{ in, out *av.Stream }
	return func(f av.Frame) (av.Frame, bool) {
		s := &audio
		if f.Stream.Video {
			s = &video
		}
		if s.in != f.Stream {
			s.in, s.out = f.Stream, new(*f.Stream)
			s.out.Continuous, s.out.Orientation = true, o
		}
		f.Stream = s.out
		return f, true
	}
}
