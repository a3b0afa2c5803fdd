package nut

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"slices"
	"time"

	"maille/node/ingress/av"
)

const (
	// maxPacketSize limits a header, in bytes. The largest hold the codebooks of Vorbis, about 4 KiB.
	maxPacketSize = 1 << 20
	// maxStreams is more than the three simulcast layers that an ingress asks for.
	maxStreams = 8
	// maxDecodeDelay is the depth of frame reordering that H.264 and H.265 allow.
	maxDecodeDelay = 16
	// maxNumber limits dimensions, rates and the terms of a time base.
	maxNumber = math.MaxInt32
)

// frameCode holds the fields that the first byte of a frame stands for.
type frameCode struct {
	flags                                      uint64
	ptsDelta                                   int64
	stream, sizeMul, sizeLSB, reserved, header int
}

type stream struct {
	format   *av.Stream
	timeBase float64 // nanoseconds per tick
	ptsShift int
	lastPTS  int64
	delay    int
	waiting  []time.Duration // the PTS that have not served as a DTS yet, sorted
}

// Reader reads frames. It does not verify checksums, because its input is a pipe.
type Reader struct {
	in        fields
	buffered  *bufio.Reader
	started   bool
	codes     [256]frameCode
	timeBases []float64
	headers   [][]byte // elided frame headers
	streams   []stream

	maxSize int // of a frame
	buffers [][]byte
	turn    int // index in buffers
}

func NewReader(r io.Reader) *Reader {
	b := bufio.NewReader(r)
	return &Reader{in: fields{r: b}, buffered: b, maxSize: av.MaxFrameSize}
}

// Reuse makes the reader fill count buffers in turn instead of allocating, and accept frames of the given size in bytes.
func (r *Reader) Reuse(count, size int) {
	r.buffers, r.maxSize = make([][]byte, count), av.MaxFrameSize+size // a frame's size includes its side data
}

func (r *Reader) buffer(size int) []byte {
	if len(r.buffers) == 0 {
		return make([]byte, size)
	}
	r.turn = (r.turn + 1) % len(r.buffers)
	r.buffers[r.turn] = slices.Grow(r.buffers[r.turn][:0], size)
	return r.buffers[r.turn][:size]
}

// Read returns the next frame and the index of its stream, or io.EOF at the end.
func (r *Reader) Read() (index int, f av.Frame, err error) {
	for r.in.err == nil {
		first, err := r.buffered.Peek(1)
		switch {
		case err != nil:
			return 0, av.Frame{}, err
		case !r.started:
			if r.started = true; string(r.in.fill(make([]byte, len(fileID)))) != fileID {
				r.in.fail(ErrMalformed)
			}
		case first[0] == 'N':
			r.readPacket()
		default:
			if index, f = r.readFrame(); r.in.err == nil {
				return index, f, nil
			}
		}
	}
	return 0, av.Frame{}, r.in.err
}

// Streams returns the formats of all streams, once a frame has been read.
func (r *Reader) Streams() (formats []*av.Stream) {
	for _, s := range r.streams {
		if s.format != nil {
			formats = append(formats, s.format)
		}
	}
	return formats
}

func (r *Reader) readPacket() {
	code := binary.BigEndian.Uint64(r.in.fill(make([]byte, 8)))
	size := r.in.upTo(maxPacketSize)
	if size > longPacketSize {
		r.in.fill(make([]byte, checksumSize))
	}
	body := r.in.fill(make([]byte, size))
	if r.in.err != nil {
		return
	}
	in := &fields{r: bytes.NewReader(body)}
	switch {
	case code == mainCode && r.streams == nil: // ffmpeg repeats the headers
		r.readMain(in)
	case code == streamCode:
		r.readStream(in, size)
	case code == infoCode:
		r.readInfo(in, size)
	case code == syncpointCode && len(r.timeBases) > 0:
		t, n := in.uint(), uint64(len(r.timeBases))
		for i := range r.streams {
			if s := &r.streams[i]; s.format != nil {
				s.lastPTS = int64(float64(t/n) * (r.timeBases[t%n] / s.timeBase))
			}
		}
	}
	r.in.fail(in.err)
}

func (r *Reader) readMain(in *fields) {
	if version := in.uint(); version > 3 {
		in.uint() // minor version
	}
	r.streams = make([]stream, in.upTo(maxStreams))
	in.uint() // max_distance
	for range in.upTo(maxStreams) {
		r.timeBases = append(r.timeBases, float64(time.Second)*float64(max(in.upTo(maxNumber), 1))/float64(max(in.upTo(maxNumber), 1)))
	}
	c := frameCode{sizeMul: 1} // most fields carry over from one run of codes to the next
	for i := 0; i < len(r.codes) && in.err == nil; {
		c.flags, c.sizeLSB, c.reserved = in.uint(), 0, 0
		count := -1
		for field := range in.upTo(math.MaxUint8) {
			switch field {
			case 0:
				c.ptsDelta = in.int()
			case 1:
				c.sizeMul = in.upTo(math.MaxUint16)
			case 2:
				c.stream = in.upTo(maxStreams)
			case 3:
				c.sizeLSB = in.upTo(math.MaxUint16)
			case 4:
				c.reserved = in.upTo(math.MaxUint8)
			case 5:
				count = in.upTo(len(r.codes))
			case 7:
				c.header = in.upTo(math.MaxInt8)
			default:
				in.uint()
			}
		}
		if count < 0 {
			count = c.sizeMul - c.sizeLSB
		}
		for ; count > 0 && i < len(r.codes); i++ {
			if i != 'N' {
				r.codes[i] = c
				c.sizeLSB++
				count--
			}
		}
	}
	r.headers = [][]byte{nil}
	for range in.upTo(math.MaxInt8) {
		r.headers = append(r.headers, in.bytes(math.MaxUint8))
	}
}

func (r *Reader) readStream(in *fields, size int) {
	id := in.upTo(len(r.streams) - 1)
	format := &av.Stream{Video: in.upTo(classAudio) == classVideo, Tag: av.Tag(in.bytes(4))}
	timeBase, s := in.upTo(len(r.timeBases)-1), stream{format: format, ptsShift: in.upTo(47)}
	in.uint() // max_pts_distance
	s.delay = in.upTo(maxDecodeDelay)
	in.uint() // flags
	format.Config = in.bytes(size)
	if format.Video {
		format.Width, format.Height = in.upTo(maxNumber), in.upTo(maxNumber)
		format.PixelAspect = float64(in.upTo(maxNumber)) / float64(max(in.upTo(maxNumber), 1))
	} else {
		format.SampleRate = in.upTo(maxNumber) / max(in.upTo(maxNumber), 1)
		format.Channels = in.upTo(maxNumber)
	}
	if in.err == nil && r.streams[id].format == nil {
		s.timeBase = r.timeBases[timeBase]
		r.streams[id] = s
	}
}

// readInfo looks for the frame rate of a stream.
func (r *Reader) readInfo(in *fields, size int) {
	id := in.upTo(len(r.streams)) - 1
	for range 3 { // the chapter's ID, start and length
		in.uint()
	}
	in.items(size, func(name string, value []byte) {
		if id < 0 || name != "r_frame_rate" || r.streams[id].format == nil || r.streams[id].format.FrameRate != 0 {
			return
		}
		var frames, seconds uint32
		if _, err := fmt.Sscanf(string(value), "%d/%d", &frames, &seconds); err == nil && frames > 0 && seconds > 0 {
			s := &r.streams[id]
			s.format = new(*s.format)
			s.format.FrameRate = float64(frames) / float64(seconds)
		}
	})
}

func (r *Reader) readFrame() (int, av.Frame) {
	in := &r.in
	first, _ := r.buffered.ReadByte() // Read has peeked at it
	c := r.codes[first]
	if c.flags&flagCoded != 0 {
		c.flags ^= in.uint()
	}
	if c.flags&flagStreamID != 0 {
		c.stream = in.upTo(maxStreams)
	}
	if c.flags&flagInvalid != 0 || c.stream >= len(r.streams) || r.streams[c.stream].format == nil {
		in.fail(ErrMalformed)
		return 0, av.Frame{}
	}
	s := &r.streams[c.stream]
	if c.flags&flagCodedPTS == 0 {
		s.lastPTS += c.ptsDelta
	} else if coded, mask := int64(in.uint()), int64(1)<<s.ptsShift-1; coded > mask {
		s.lastPTS = coded - mask - 1
	} else {
		lowest := s.lastPTS - mask/2
		s.lastPTS = (coded-lowest)&mask + lowest
	}
	size := int64(c.sizeLSB)
	if c.flags&flagSizeMSB != 0 {
		size += int64(c.sizeMul) * int64(in.upTo(r.maxSize))
	}
	if c.flags&flagMatchTime != 0 {
		in.int()
	}
	if c.flags&flagHeaderIdx != 0 {
		c.header = in.upTo(math.MaxInt8)
	}
	if c.flags&flagReserved != 0 {
		c.reserved = in.upTo(math.MaxUint8)
	}
	for range c.reserved {
		in.uint()
	}
	if c.flags&flagChecksum != 0 {
		in.fill(make([]byte, checksumSize))
	}
	if size > longPacketSize {
		c.header = 0
	}
	if size > int64(r.maxSize) || c.header >= len(r.headers) || int64(len(r.headers[c.header])) > size {
		in.fail(ErrMalformed)
		return 0, av.Frame{}
	}
	elided := r.headers[c.header]
	data := in.fill(r.buffer(int(size) - len(elided)))
	if c.flags&flagSideData != 0 {
		data = r.cutSideData(s, data)
	}
	if len(elided) > 0 {
		data = slices.Concat(elided, data)
	}
	pts := time.Duration(math.Round(float64(s.lastPTS) * s.timeBase))
	return c.stream, av.Frame{Stream: s.format, PTS: pts, DTS: s.dts(pts), Key: c.flags&flagKey != 0, Data: data}
}

// cutSideData returns the data that follows a frame's side data and metadata, and applies a new decoder configuration.
func (r *Reader) cutSideData(s *stream, data []byte) []byte {
	rest := bytes.NewReader(data)
	in := &fields{r: rest}
	for range 2 {
		in.items(len(data), func(name string, value []byte) {
			if name == "Extradata" && !bytes.Equal(value, s.format.Config) {
				s.format = new(*s.format)
				s.format.Config = value
			}
		})
	}
	r.in.fail(in.err)
	return data[len(data)-rest.Len():]
}

// dts derives a frame's DTS, which NUT does not store: it is the lowest PTS that has not been used yet.
func (s *stream) dts(pts time.Duration) time.Duration {
	i, _ := slices.BinarySearch(s.waiting, pts)
	s.waiting = slices.Insert(s.waiting, i, pts)
	lowest := s.waiting[0]
	if len(s.waiting) > s.delay {
		s.waiting = slices.Delete(s.waiting, 0, 1)
	}
	return lowest
}
