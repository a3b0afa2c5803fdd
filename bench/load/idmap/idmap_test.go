package idmap

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

func TestMapMatchesBuiltInMap(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var m Map[int]
	want := make(map[uint32]int)
	id := func() uint32 { return r.Uint32N(64) << r.UintN(27) } // includes 0, and IDs that differ only in high bits
	for i := range 3000 {
		if id := id(); m.Get(id) != want[id] || m.Len() != len(want) {
			t.Fatalf("%d is %d, want %d; %d entries, want %d", id, m.Get(id), want[id], m.Len(), len(want))
		}
		id := id()
		m.Set(id, i+1)
		want[id] = i + 1
	}
	if !slices.Equal(slices.Sorted(m.Values()), slices.Sorted(maps.Values(want))) {
		t.Error("the values differ")
	}
}
