// Package idmap maps SSRCs and track IDs to values. A participant's state has usually left the CPU cache when its next
// packet is read. A lookup in Go's map then waits for up to five cache lines in a row, and one in a Map for one.
package idmap

import (
	"iter"
	"math/bits"
)

// Map is a hash table with linear probing. Entries cannot be deleted. The zero value is empty.
type Map[V any] struct {
	slots []slot[V] // a power of two, of which at most half are used
	used  int
}

type slot[V any] struct {
	id    uint32
	used  bool
	value V
}

// find returns the slot of an ID, or the free slot in which it belongs.
func (m *Map[V]) find(id uint32) *slot[V] {
	const goldenRatio = 0x9e3779b9 // spreads consecutive IDs
	for i := int(id * goldenRatio >> (33 - bits.Len(uint(len(m.slots))))); ; i++ {
		if s := &m.slots[i&(len(m.slots)-1)]; !s.used || s.id == id {
			return s
		}
	}
}

// Get returns the value of an ID, or the zero value.
func (m *Map[V]) Get(id uint32) (value V) {
	if m.used == 0 {
		return value
	}
	return m.find(id).value
}

// Set adds or replaces the value of an ID.
func (m *Map[V]) Set(id uint32, value V) {
	if 2*(m.used+1) > len(m.slots) {
		old := m.slots
		m.slots = make([]slot[V], max(2*len(old), 4))
		for _, s := range old {
			if s.used {
				*m.find(s.id) = s
			}
		}
	}
	s := m.find(id)
	if !s.used {
		m.used++
	}
	*s = slot[V]{id, true, value}
}

// Len returns the number of entries.
func (m *Map[V]) Len() int { return m.used }

// Values iterates over the values, in no particular order.
func (m *Map[V]) Values() iter.Seq[V] {
	return func(yield func(V) bool) {
		for _, s := range m.slots {
			if s.used && !yield(s.value) {
				return
			}
		}
	}
}
