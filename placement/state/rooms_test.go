package state

import (
	"cmp"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"testing"

	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
	meshpb "maille/proto/mesh"
)

func withRooms(n int) *State {
	s := New()
	for i := range n {
		s, _ = Apply(s, open(fmt.Sprintf("room-%05d", i), "paris", fmt.Sprint("p", i%100)))
	}
	return s
}

// checkIndexes compares the indexes of s with a scan of its rooms.
func checkIndexes(t *rapid.T, s *State) {
	byNode := map[string][]*meshpb.Room{}
	var unserved []*meshpb.Room
	for r := range s.Rooms() {
		if len(r.Serving) == 0 {
			unserved = append(unserved, r)
		}
		for _, node := range ServingNodes(r) {
			byNode[node] = append(byNode[node], r)
		}
	}
	if !slices.Equal(slices.Collect(s.NodesWithRooms()), slices.Sorted(maps.Keys(byNode))) ||
		!slices.Equal(slices.Collect(s.UnservedRooms()), unserved) || s.NumRooms() != len(slices.Collect(s.Rooms())) {
		t.Fatal("the indexes differ from the rooms")
	}
	for node, want := range byNode {
		if got := slices.Collect(s.RoomsOn(node)); !slices.Equal(got, want) {
			t.Fatalf("%s serves %v, want %v", node, got, want)
		}
	}
}

func TestTreeMatchesMap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		trees, models := []*tree[int]{nil}, []map[string]int{{}}
		for i := range rapid.IntRange(1, 100).Draw(t, "updates") {
			key, value := fmt.Sprint(rapid.IntRange(0, 40).Draw(t, "key")), rapid.IntRange(0, 3).Draw(t, "value")
			model := maps.Clone(models[i])
			if model[key] = value; value == 0 {
				delete(model, key)
			}
			trees, models = append(trees, trees[i].with(key, value)), append(models, model)
		}
		a, b := rapid.IntRange(0, len(trees)-1).Draw(t, "a"), rapid.IntRange(0, len(trees)-1).Draw(t, "b")
		if got, want := slices.Collect(trees[a].keys()), slices.Sorted(maps.Keys(models[a])); !slices.Equal(got, want) {
			t.Fatalf("keys %q, want %q", got, want)
		}
		both := maps.Clone(models[a])
		maps.Copy(both, models[b])
		var got, want [][2]int
		for _, key := range slices.Sorted(maps.Keys(both)) {
			if trees[a].get(key) != models[a][key] {
				t.Fatalf("%s is %d, want %d", key, trees[a].get(key), models[a][key])
			}
			if models[a][key] != models[b][key] {
				want = append(want, [2]int{models[a][key], models[b][key]})
			}
		}
		trees[a].diff(trees[b], func(before, after int) bool {
			got = append(got, [2]int{before, after})
			return true
		})
		if !slices.Equal(got, want) {
			t.Fatalf("changes %v, want %v", got, want)
		}
	})
}

func TestCommandDoesNotCopyAllRooms(t *testing.T) {
	const rooms, commands = 4000, 100
	s := withRooms(rooms)
	var start, end runtime.MemStats
	runtime.ReadMemStats(&start)
	for i := range commands {
		name := fmt.Sprintf("room-%05d-new", i*rooms/commands)
		next, _ := Apply(s, open(name, "paris", "p1"))
		var changed []string
		for before, after := range next.ChangedRooms(s) {
			changed = append(changed, cmp.Or(before, after).Name)
		}
		if !slices.Equal(changed, []string{name}) {
			t.Fatalf("opening %s changed %q", name, changed)
		}
	}
	runtime.ReadMemStats(&end)
	// A pointer to each room would be 32 kB.
	if size := (end.TotalAlloc - start.TotalAlloc) / commands; size > 12_000 {
		t.Errorf("a command allocates %d bytes", size)
	}
}

func BenchmarkOpen(b *testing.B) {
	for _, rooms := range []int{800, 8000} {
		b.Run(fmt.Sprint(rooms), func(b *testing.B) {
			s := withRooms(rooms)
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				Apply(s, open(fmt.Sprintf("room-%05d-new", i%rooms), "paris", "p1"))
			}
		})
	}
}
