package file

import (
	"io"
	"time"
)

// timescale is the number of MP4 time units per second. It equals the Opus clock rate, and represents milliseconds
// exactly.
const timescale = 48000

// mp4Writer writes a fast-start MP4 file, which players can start before it is fully downloaded.
type mp4Writer struct {
	w       io.Writer
	tracks  []*mp4Track
	written uint64
}

// mp4Track holds the sample tables of one track and its unwritten samples.
type mp4Track struct {
	Track
	entry   []byte        // the stsd box
	start   time.Duration // time of the first sample, if there is one
	last    time.Duration // time of the latest sample
	sizes   []uint32
	times   []uint32 // sample durations in timescale units, except the latest
	keys    []uint32 // keyframe sample numbers, 1-based
	chunks  []mp4Chunk
	pending []byte
	waiting int // number of samples in pending
	since   time.Duration
}

// mp4Chunk is a run of contiguous samples of one track.
type mp4Chunk struct {
	at      uint64 // offset in the media data
	samples uint32
}

// chunkTime is the duration of an MP4 chunk. It determines how finely the tracks are interleaved for playback.
const chunkTime = time.Second

func newMP4(w io.Writer, tracks []Track) *mp4Writer {
	m := &mp4Writer{w: w}
	for _, t := range tracks {
		m.tracks = append(m.tracks, &mp4Track{Track: t})
	}
	return m
}

func (m *mp4Writer) add(s Sample) error {
	for _, t := range m.tracks {
		if t.Number != s.Track {
			continue
		}
		return m.sample(t, s.Time, s.Key, s.Data)
	}
	return nil
}

func ticks(d time.Duration) int64 { return int64(d) * timescale / int64(time.Second) }

func (m *mp4Writer) sample(t *mp4Track, at time.Duration, key bool, data []byte) error {
	if len(t.sizes) == 0 {
		params, _, _, err := parameters(t.Codec, data)
		if err != nil {
			return err
		}
		if t.entry, err = box(params, "stsd"); err != nil {
			return err
		}
		t.start, t.since = at, at
	} else {
		t.times = append(t.times, uint32(max(ticks(at)-ticks(t.last), 0)))
	}
	if t.waiting > 0 && at-t.since >= chunkTime {
		if err := m.flush(t); err != nil {
			return err
		}
		t.since = at
	}
	t.last = at
	t.sizes = append(t.sizes, uint32(len(data)))
	if key {
		t.keys = append(t.keys, uint32(len(t.sizes)))
	}
	t.pending = append(t.pending, data...)
	t.waiting++
	return nil
}

func (m *mp4Writer) flush(t *mp4Track) error {
	t.chunks = append(t.chunks, mp4Chunk{m.written, uint32(t.waiting)})
	m.written += uint64(len(t.pending))
	_, err := m.w.Write(t.pending)
	t.pending, t.waiting = t.pending[:0], 0
	return err
}

func (m *mp4Writer) finish(end time.Duration) ([]byte, error) {
	for _, t := range m.tracks {
		if len(t.sizes) == 0 {
			continue
		}
		if err := m.flush(t); err != nil {
			return nil, err
		}
		t.times = append(t.times, uint32(max(ticks(end)-ticks(t.last), 1)))
	}
	return m.head(end)
}
