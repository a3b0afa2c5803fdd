package nut

import (
	"errors"
	"io"
)

// ErrMalformed is returned for input that is not NUT, or exceeds a limit.
var ErrMalformed = errors.New("malformed or oversized data from ffmpeg")

type byteReader interface {
	io.Reader
	io.ByteReader
}

// fields reads the basic types of NUT. After an error, which it keeps, all reads return zero.
type fields struct {
	r   byteReader
	err error
}

func (f *fields) fail(err error) {
	if errors.Is(err, io.EOF) {
		err = io.ErrUnexpectedEOF
	}
	if f.err == nil {
		f.err = err
	}
}

func (f *fields) uint() (v uint64) {
	for f.err == nil {
		c, err := f.r.ReadByte()
		if err != nil {
			f.fail(err)
		} else if v = v<<7 | uint64(c&0x7f); c < 0x80 {
			return v
		}
	}
	return 0
}

// upTo reads an unsigned number that must not exceed limit.
func (f *fields) upTo(limit int) int {
	v := f.uint()
	if limit < 0 || v > uint64(limit) {
		f.fail(ErrMalformed)
		return 0
	}
	return int(v)
}

func (f *fields) int() int64 {
	v := f.uint() + 1
	if v&1 != 0 {
		return -int64(v >> 1)
	}
	return int64(v >> 1)
}

func (f *fields) fill(b []byte) []byte {
	if f.err == nil {
		_, err := io.ReadFull(f.r, b)
		f.fail(err)
	}
	return b
}

// bytes reads a length of at most limit, and that many bytes.
func (f *fields) bytes(limit int) []byte { return f.fill(make([]byte, f.upTo(limit))) }

// items reads a list of named values, as in an info packet or a frame's side data. It calls visit for those that are
// text or binary. size is the size of the data that holds the list.
func (f *fields) items(size int, visit func(name string, value []byte)) {
	for n := f.upTo(size); n > 0 && f.err == nil; n-- {
		name := string(f.bytes(size))
		switch kind := f.int(); {
		case kind == -1:
			visit(name, f.bytes(size))
		case kind == -2:
			f.bytes(size) // the name of the type
			visit(name, f.bytes(size))
		case kind < -2:
			f.uint()
		}
	}
}
