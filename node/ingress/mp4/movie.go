// Package mp4 reads how an MP4 or QuickTime file is meant to be presented: its rotation and its edit lists (ISO
// 14496-12 sections 8.3.2 and 8.6.6). ffmpeg applies both only when it decodes, and an ingress has it copy the frames.
package mp4

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"math"
	"time"

	gomp4 "github.com/abema/go-mp4"

	"maille/node/ingress/av"
)

const (
	// maxBoxSize limits a box that is parsed, in bytes. It holds more than 50,000 edits. The sample tables are skipped.
	maxBoxSize = 1 << 20
	// maxBoxes limits the boxes that are visited, because skipping one can take a request. A track has about ten.
	maxBoxes = 1000
)

// ErrMalformed is returned if a file has no valid index.
var ErrMalformed = errors.New("the index of the MP4 file is missing or malformed")

// Movie describes the first video track and the first audio track of a file.
type Movie struct {
	Orientation av.Orientation

	header       gomp4.Mvhd
	video, audio *track
	fragmented   bool
}

type track struct {
	header  gomp4.Tkhd
	media   gomp4.Mdhd
	handler string
	edits   gomp4.Elst
}

// Read reads a file up to the end of its index. The offsets at which it reads only increase.
func Read(file io.ReaderAt) (*Movie, error) {
	w := &walker{file: file}
	if err := w.walk("", 0, math.MaxInt64); err != nil {
		return nil, err
	}
	if w.video != nil {
		w.Orientation = orientationOf(w.video.header.Matrix, w.header.Matrix)
	}
	return &w.Movie, nil
}

type walker struct {
	Movie
	file    io.ReaderAt
	boxes   int
	current *track
}

// walk visits the boxes between two offsets (ISO 14496-12 section 4.2).
func (w *walker) walk(parent string, at, end int64) error {
	const headerSize, toEnd, large = 8, 0, 1
	for end-at >= headerSize {
		header, err := w.read(at, at+headerSize)
		if err != nil {
			return err
		}
		size, name, payload := int64(binary.BigEndian.Uint32(header)), parent+"/"+string(header[4:]), at+headerSize
		switch size {
		case toEnd:
			size = end - at
		case large:
			if header, err = w.read(payload, payload+8); err != nil {
				return err
			}
			size, payload = int64(binary.BigEndian.Uint64(header)), payload+8
		}
		if w.boxes++; size < payload-at || w.boxes > maxBoxes {
			return ErrMalformed
		}
		at += min(size, end-at)
		if err := w.visit(name, payload, at); err != nil || name == "/moov" {
			return err
		}
	}
	return nil
}

func (w *walker) visit(name string, start, end int64) error {
	switch name {
	case "/moov", "/moov/trak/edts", "/moov/trak/mdia":
		return w.walk(name, start, end)
	case "/moov/trak":
		w.current = new(track)
		err := w.walk(name, start, end)
		if w.current.handler == "vide" && w.video == nil {
			w.video = w.current
		} else if w.current.handler == "soun" && w.audio == nil {
			w.audio = w.current
		}
		return err
	case "/moov/mvex":
		w.fragmented = true
	case "/moov/mvhd":
		return w.parse(&w.header, start, end)
	case "/moov/trak/tkhd":
		return w.parse(&w.current.header, start, end)
	case "/moov/trak/edts/elst":
		return w.parse(&w.current.edits, start, end)
	case "/moov/trak/mdia/mdhd":
		return w.parse(&w.current.media, start, end)
	case "/moov/trak/mdia/hdlr":
		handler, err := w.read(start+8, min(start+12, end))
		w.current.handler = string(handler)
		return err
	}
	return nil
}

func (w *walker) read(start, end int64) ([]byte, error) {
	if start < 0 || end < start || end-start > maxBoxSize {
		return nil, ErrMalformed
	}
	b := make([]byte, end-start)
	n, err := w.file.ReadAt(b, start)
	switch {
	case n == len(b):
		return b, nil
	case err == io.EOF || err == io.ErrUnexpectedEOF: // not a closed connection, which wraps them
		return nil, ErrMalformed
	}
	return nil, err
}

func (w *walker) parse(box gomp4.IBox, start, end int64) error {
	b, err := w.read(start, end)
	if err != nil {
		return err
	}
	// The library allocates for the number of edits that the box declares.
	if _, isList := box.(*gomp4.Elst); isList && (len(b) < 8 || binary.BigEndian.Uint32(b[4:]) > uint32(len(b)/12)) {
		return ErrMalformed
	}
	if _, err := gomp4.Unmarshal(bytes.NewReader(b), uint64(len(b)), box, gomp4.Context{}); err != nil {
		return ErrMalformed
	}
	return nil
}

// orientationOf returns the nearest orientation to a track's matrix followed by the movie's. A matrix {a, b, _, c, d, ...}
// moves the pixel (x, y) to (ax + cy, bx + dy).
func orientationOf(track, movie [9]int32) av.Orientation {
	product := func(row, column int) float64 {
		return float64(track[3*row])*float64(movie[column]) + float64(track[3*row+1])*float64(movie[3+column])
	}
	a, b, c, d := product(0, 0), product(0, 1), product(1, 0), product(1, 1)
	if math.Abs(b) > math.Abs(a) {
		return av.Orientation{Transpose: true, FlipX: c < 0, FlipY: b < 0}
	}
	return av.Orientation{FlipX: a < 0, FlipY: d < 0}
}

// duration converts a number of ticks, up to Endless.
func duration(ticks uint64, timescale uint32) time.Duration {
	return time.Duration(min(float64(ticks)*float64(time.Second)/float64(max(timescale, 1)), float64(Endless)))
}
