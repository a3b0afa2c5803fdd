package audit

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"hash"
	"io"
)

// maxLine limits the length of a line when reading, in bytes. Lines written by this package are far shorter.
const maxLine = 64 << 10

// chain is the state of the hash chain, which the next line must refer to.
type chain struct {
	previous string    // hash of the last complete line, or "" if there is none
	cut      hash.Hash // hash of any invalid data after that line; nil if there is none
}

// encode encodes an entry as the next line of the chain.
func (c *chain) encode(e Entry) ([]byte, error) {
	e.Previous, e.Cut = c.previous, c.cutHash()
	b, err := json.Marshal(e)
	return append(b, '\n'), err
}

func (c *chain) cutHash() string {
	if c.cut == nil {
		return ""
	}
	return hex.EncodeToString(c.cut.Sum(nil))
}

// add extends the chain with a line, given without its newline.
func (c *chain) add(line []byte) { c.previous, c.cut = hashOf(line), nil }

// hashOf returns the hash of a line, given without its newline.
func hashOf(line []byte) string {
	sum := sha256.Sum256(append(bytes.Clone(line), '\n'))
	return hex.EncodeToString(sum[:])
}

// addCut extends the chain with data that is not a valid entry, such as a truncated line.
func (c *chain) addCut(part []byte) {
	if c.cut == nil {
		c.cut = sha256.New()
	}
	c.cut.Write(part)
}

// read calls visit for each line of a file, without the newline. Line numbers start at 1. e is nil if the line is not a
// valid entry, and an overlong line is delivered in several parts. The result ended is false if the last line lacks a
// newline.
func read(r io.Reader, visit func(number int, line []byte, e *Entry)) (ended bool, err error) {
	b, long := bufio.NewReaderSize(r, maxLine), false
	ended = true
	for number := 1; ; {
		line, err := b.ReadSlice('\n')
		if err != nil && !errors.Is(err, bufio.ErrBufferFull) && !errors.Is(err, io.EOF) {
			return false, err
		}
		if len(line) == 0 {
			return ended, nil
		}
		line, ended = bytes.CutSuffix(line, []byte{'\n'})
		e := new(Entry)
		long = long || errors.Is(err, bufio.ErrBufferFull)
		if long || json.Unmarshal(line, e) != nil {
			e = nil
		}
		visit(number, line, e)
		if ended {
			long = false
			number++
		}
	}
}
