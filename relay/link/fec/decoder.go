package fec

import (
	"bytes"
	"slices"
	"time"

	"github.com/klauspost/reedsolomon"

	"maille/relay/wire"
)

const (
	// historySize is the number of recent sources that the decoder tracks: a window, and as much again for reordering.
	historySize = 2 * windowSize
	// equationLimit is the number of parity datagrams kept while their sources cannot be recovered yet. It is what a
	// window gets at the highest ratio. Beyond it, the oldest is dropped.
	equationLimit = windowSize / 2
	// The decoder starts afresh after idleTimeout without usable input, because indexes can wrap during an outage.
	idleTimeout = windowTime + int64(100*time.Millisecond)
)

// equation states that sum is a linear combination of missing sources.
type equation struct {
	weights [historySize]byte // by index modulo historySize
	sum     symbol
	pivot   uint16 // index of the oldest source with a weight; no other equation contains it
}

func (q *equation) add(factor byte, other *equation) {
	if factor != 0 {
		field.GalMulSliceXor(factor, other.weights[:], q.weights[:])
		q.sum.add(factor, &other.sum)
	}
}

func (q *equation) reset() {
	clear(q.weights[:])
	q.sum.resize(0)
}

func (q *equation) solved() bool { return bytes.Count(q.weights[:], []byte{0}) == historySize-1 }

// Decoder recovers lost sources by incremental Gauss-Jordan elimination. Whatever its input, it takes 410 kB, and a
// datagram costs at most a few hundred vector multiplications. It is not safe for concurrent use.
type Decoder struct {
	sources [historySize]symbol
	known   [historySize]bool
	newest  uint16
	expires int64

	equations []*equation // oldest first; the unused ones follow, up to the slice's capacity
	incoming  equation
}

// NewDecoder returns an empty decoder.
func NewDecoder() *Decoder {
	all := make([]*equation, equationLimit)
	for i := range all {
		all[i] = new(equation)
	}
	return &Decoder{equations: all[:0]}
}

// AddSource copies a source that has arrived. It returns wire.ErrInvalid if the source is too large.
func (d *Decoder) AddSource(index uint16, source []byte, now int64) error {
	if len(source) > MaxSource {
		return wire.ErrInvalid
	}
	slot := index % historySize
	if !d.advance(index, 1, now) || d.known[slot] {
		return nil
	}
	d.known[slot] = true
	d.sources[slot].setSource(source)
	for i, q := range d.equations { // parity may have overtaken the source
		if q.weights[slot] == 0 {
			continue
		}
		q.sum.add(q.weights[slot], &d.sources[slot])
		q.weights[slot] = 0
		if q.pivot == index {
			d.incoming = *q
			d.remove(i)
			d.eliminate()
			break
		}
	}
	return nil
}

// AddParity copies a parity datagram that has arrived. It returns wire.ErrInvalid if a size is out of range.
func (d *Decoder) AddParity(p wire.Parity, now int64) error {
	if p.Count == 0 || p.Count > windowSize || len(p.Data) < lengthSize || len(p.Data) > symbolSize {
		return wire.ErrInvalid
	}
	if !d.advance(p.Last, int(p.Count), now) || d.knowsAll(p) {
		return nil
	}
	q := &d.incoming
	q.reset()
	copy(q.sum.resize(len(p.Data)), p.Data)
	for back := range uint16(p.Count) {
		index := p.Last - back
		if slot := index % historySize; d.known[slot] {
			q.sum.add(coefficient(p.Row, index), &d.sources[slot])
		} else {
			q.weights[slot] = coefficient(p.Row, index)
		}
	}
	d.eliminate()
	return nil
}

// Recovered returns the next recovered source, which is valid until the decoder's next call. After AddSource or
// AddParity, call it until it returns false.
func (d *Decoder) Recovered() ([]byte, bool) {
	for {
		i := slices.IndexFunc(d.equations, (*equation).solved)
		if i < 0 {
			return nil, false
		}
		q := d.equations[i]
		d.remove(i)
		if source, ok := q.sum.source(); ok {
			d.known[q.pivot%historySize] = true
			d.sources[q.pivot%historySize].setSource(source)
			return source, true
		}
	}
}

func (d *Decoder) knowsAll(p wire.Parity) bool {
	for back := range uint16(p.Count) {
		if !d.known[(p.Last-back)%historySize] {
			return false
		}
	}
	return true
}

// advance makes the history include the count sources that end with last. It returns false if they are too old.
func (d *Decoder) advance(last uint16, count int, now int64) bool {
	ahead := int(int16(last - d.newest))
	switch {
	case d.expires == 0 || now > d.expires || ahead >= historySize:
		clear(d.known[:])
		d.newest, d.equations = last, d.equations[:0]
	case count-ahead > historySize:
		return false
	case ahead > 0:
		for back := range uint16(ahead) {
			d.known[(last-back)%historySize] = false
		}
		d.newest = last
		for i := len(d.equations) - 1; i >= 0; i-- {
			if last-d.equations[i].pivot >= historySize {
				d.remove(i)
			}
		}
	}
	d.expires = now + idleTimeout
	return true
}

// eliminate adds d.incoming to the equations, unless it follows from them, and keeps them in reduced row echelon form.
func (d *Decoder) eliminate() {
	in := &d.incoming
	for _, q := range d.equations {
		in.add(in.weights[q.pivot%historySize], q)
	}
	pivot := d.newest - (historySize - 1)
	for ; in.weights[pivot%historySize] == 0; pivot++ {
		if pivot == d.newest {
			return
		}
	}
	if len(d.equations) == equationLimit {
		d.remove(0)
	}
	others := d.equations
	d.equations = others[:len(others)+1]
	added := d.equations[len(others)]
	added.reset()
	added.add(reedsolomon.Inv(in.weights[pivot%historySize]), in)
	added.pivot = pivot
	for _, q := range others {
		q.add(q.weights[pivot%historySize], added)
	}
}

// remove deletes equation i, and keeps its memory beyond the end of the slice for reuse.
func (d *Decoder) remove(i int) {
	q, last := d.equations[i], len(d.equations)-1
	copy(d.equations[i:], d.equations[i+1:])
	d.equations[last] = q
	d.equations = d.equations[:last]
}
