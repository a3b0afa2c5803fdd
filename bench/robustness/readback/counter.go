package readback

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Kind is the kind of a frame.
type Kind string

// The kinds of frames.
const (
	Audio    Kind = "audio"
	Keyframe Kind = "key"
	Delta    Kind = "delta" // needs every frame since the last keyframe
)

// Counter identifies a frame. A publisher appends it to the frame's codec header.
type Counter struct {
	Seq       uint16 // of the track
	Publisher string
	Kind      Kind
	// Sent is the true time at which the frame was sent, since the start of the run.
	Sent time.Duration
}

const counterMarker = "frame "

// String returns the form that Find reads.
func (c Counter) String() string {
	return fmt.Sprintf("%s%d %s %s %d", counterMarker, c.Seq, c.Publisher, c.Kind, c.Sent.Milliseconds())
}

// Find returns the counter at the end of a frame, or false if it has none.
func Find(frame []byte) (c Counter, ok bool) {
	_, text, _ := bytes.Cut(frame, []byte(counterMarker))
	fields := strings.Fields(string(text))
	if len(fields) != 4 {
		return c, false
	}
	seq, seqErr := strconv.ParseUint(fields[0], 10, 16)
	ms, timeErr := strconv.Atoi(fields[3])
	c = Counter{uint16(seq), fields[1], Kind(fields[2]), time.Duration(ms) * time.Millisecond}
	return c, seqErr == nil && timeErr == nil
}

// Sample is a frame in a file.
type Sample struct {
	Counter
	// Offset is the time at which a player presents the frame, since the start of the file.
	Offset time.Duration
}

// Media is the content of a file or chunk.
type Media struct {
	Size        int64
	Duration    time.Duration
	VideoTracks int
	// Samples omits the frames without a counter, such as the silence that fills gaps.
	Samples []Sample
	// Err says why the file cannot be played.
	Err error
}

// Parse reads a WebM, Matroska or Ogg file.
func Parse(file []byte) Media {
	m := Media{Size: int64(len(file))}
	switch {
	case bytes.HasPrefix(file, []byte(oggMagic)):
		m.Err = m.readOgg(file)
	case bytes.HasPrefix(file, []byte(matroskaMagic)):
		m.Err = (&matroskaReader{Media: &m, scale: time.Millisecond}).read(file)
	default:
		m.Err = fmt.Errorf("unknown format %.8q", file)
	}
	return m
}

func (m *Media) add(frame []byte, offset time.Duration) {
	if c, ok := Find(frame); ok {
		m.Samples = append(m.Samples, Sample{c, offset})
	}
}
