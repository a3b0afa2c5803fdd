package fifo

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
)

// A Queue behaves like a slice under any sequence of operations.
func TestQueueMatchesSliceModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var q Queue[int]
		var want []int
		for i := range rapid.IntRange(0, 200).Draw(t, "steps") {
			switch rapid.SampledFrom([]string{"push", "push", "push front", "pop", "filter"}).Draw(t, "step") {
			case "push":
				q.Push(i)
				want = append(want, i)
			case "push front":
				q.PushFront(i)
				want = slices.Insert(want, 0, i)
			case "pop":
				if len(want) == 0 {
					continue
				}
				if got := q.Pop(); got != want[0] {
					t.Fatalf("Pop() = %d, want %d", got, want[0])
				}
				want = want[1:]
			case "filter":
				by := rapid.IntRange(2, 5).Draw(t, "drop multiples of")
				q.Filter(func(v *int) bool { return *v%by != 0 })
				want = slices.DeleteFunc(want, func(v int) bool { return v%by == 0 })
			}
			var got []int
			for i := range q.Len() {
				got = append(got, *q.At(i))
			}
			if !slices.Equal(got, want) {
				t.Fatalf("holds %v, want %v", got, want)
			}
		}
	})
}

func TestSteadyStateAllocatesNothing(t *testing.T) {
	var q Queue[int]
	for i := range 10 {
		q.Push(i)
	}
	if n := testing.AllocsPerRun(1000, func() { q.Push(q.Pop()) }); n != 0 {
		t.Errorf("%v allocations for each element, want 0", n)
	}
}
