package file

import (
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"
	"time"

	"maille/relay/codec"
)

// Kind is a file format.
type Kind string

// Each Kind is named by its usual file extension. Any selects the format based on the codecs.
const (
	Any  Kind = ""
	WebM Kind = "webm"
	MP4  Kind = "mp4"
	Ogg  Kind = "ogg"
	MKV  Kind = "mkv"
)

// ErrEmpty is returned for a recording without samples.
var ErrEmpty = errors.New("file: nothing was recorded")

// KindFor returns a format that can hold the tracks without transcoding. It returns preferred if that format can.
func KindFor(preferred Kind, tracks []Track) Kind {
	video, inMP4, onlyMP4 := 0, 0, 0
	for _, t := range tracks {
		if t.Video() {
			video++
			if t.Codec != codec.VP8 {
				inMP4++
			}
			if t.Codec == codec.H264 || t.Codec == codec.H265 {
				onlyMP4++
			}
		}
	}
	switch {
	case preferred == MP4 && inMP4 == video:
		return MP4
	case video == 0 && len(tracks) == 1 && preferred != WebM:
		return Ogg
	case onlyMP4 == 0:
		return WebM
	case inMP4 == video:
		return MP4
	}
	return MKV
}

// writer is a muxer for one format. It writes samples as they arrive, in time order. Its finish method returns the
// header that must precede them in the file.
type writer interface {
	add(s Sample) error
	finish(end time.Duration) (head []byte, err error)
}

// Joined describes a file made by Join.
type Joined struct {
	// Head is the header that must be placed before the data that Join wrote.
	Head []byte
	Kind Kind
	// End is the duration of the recording.
	End time.Duration
}

// Join writes samples in the preferred format, or in another one if their codecs require it. tracks must list the
// tracks of all samples. end is the minimum duration of the recording.
func Join(samples iter.Seq[Sample], tracks []Track, preferred Kind, end time.Duration, w io.Writer) (Joined, error) {
	tracks = slices.DeleteFunc(slices.Clone(tracks), func(t Track) bool { return t.Codec == Notes })
	if len(tracks) == 0 {
		return Joined{}, ErrEmpty
	}
	j := Joined{Kind: KindFor(preferred, tracks), End: end}
	out, err := newWriter(w, j.Kind, tracks)
	if err != nil {
		return j, err
	}
	known, audio := make(map[int]bool), make(map[int]*audioWriter)
	for _, t := range tracks {
		known[t.Number] = true
		if !t.Video() {
			audio[t.Number] = &audioWriter{track: t.Number, out: out}
		}
	}
	empty := true
	for s := range samples {
		if !known[s.Track] {
			continue
		}
		for _, t := range tracks { // so that the silence of a muted track is interleaved with the video
			if v := audio[t.Number]; v != nil && err == nil && s.Time-v.at > 2*Late {
				err = v.finish(v.at + (s.Time - Late - v.at).Truncate(longestSilence))
			}
		}
		if err != nil {
			return j, fmt.Errorf("write recording: %w", err)
		}
		if v := audio[s.Track]; v != nil {
			err = v.add(s)
		} else {
			err = out.add(s)
		}
		if err != nil {
			return j, fmt.Errorf("write recording: %w", err)
		}
		empty, j.End = false, max(j.End, s.Time)
	}
	if empty {
		return j, ErrEmpty
	}
	for _, v := range audio {
		if err := v.finish(j.End); err != nil {
			return j, err
		}
	}
	j.Head, err = out.finish(j.End)
	return j, err
}

// audioWriter writes an audio track without gaps, starting at its first packet. Containers with timestamps do not
// require that, but many conversion tools do.
type audioWriter struct {
	gapFiller
	track   int
	out     writer
	started bool
}

func (v *audioWriter) add(s Sample) error {
	if !v.started {
		v.started, v.at = true, s.Time
	}
	return v.gapFiller.add(s.Time, s.Data, v.write)
}

func (v *audioWriter) write(packet []byte) error {
	return v.out.add(Sample{Track: v.track, Time: v.at, Key: true, Data: packet})
}

func (v *audioWriter) finish(end time.Duration) error {
	if !v.started {
		return nil
	}
	return v.fill(end, v.write)
}

func newWriter(w io.Writer, kind Kind, tracks []Track) (writer, error) {
	switch kind {
	case Ogg:
		return newOgg(w, tracks[0].Number)
	case MP4:
		return newMP4(w, tracks), nil
	}
	return newWebM(w, tracks), nil
}
