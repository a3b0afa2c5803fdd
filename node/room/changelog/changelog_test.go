package changelog

import (
	"fmt"
	"maps"
	"testing"
	"time"

	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
	"maille/proto/livekit"
	roompb "maille/proto/room"
)

func newRecord() *roompb.Member {
	return &roompb.Member{Info: &livekit.ParticipantInfo{Attributes: map[string]string{"role": "admin"}}, History: new(roompb.History)}
}

func set(m *roompb.Member, second int, key, value string) {
	if m.Info.Attributes[key] = value; value == "" {
		delete(m.Info.Attributes, key)
	}
	Add(m.History, time.Unix(int64(second), 0), Described("", "", map[string]string{key: value})...)
}

// Owners that cannot hear each other set and delete attributes. In whatever order they merge, the last call wins.
func TestMergeKeepsLatestChanges(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		owners, want := []*roompb.Member{newRecord(), newRecord(), newRecord()}, newRecord()
		for i := range rapid.IntRange(1, 12).Draw(t, "calls") {
			key, value := rapid.SampledFrom([]string{"role", "team"}).Draw(t, "key"), rapid.SampledFrom([]string{"", "a", "b"}).Draw(t, "value")
			set(owners[rapid.IntRange(0, 2).Draw(t, "owner")], i+1, key, value)
			set(want, i+1, key, value)
		}
		for _, m := range owners {
			for _, i := range rapid.Permutation([]int{0, 1, 2}).Draw(t, "order") {
				Merge(m.History, m.Info, Excerpt(owners[i]))
			}
			if !maps.Equal(m.Info.Attributes, want.Info.Attributes) {
				t.Fatalf("attributes %v, want %v", m.Info.Attributes, want.Info.Attributes)
			}
		}
	})
}

func TestLaterChangeWinsDespiteSlowClock(t *testing.T) {
	old, next := newRecord(), newRecord()
	set(old, 100, "role", "host")
	Merge(next.History, next.Info, old)
	set(next, 1, "role", "")
	if Merge(next.History, next.Info, old); len(next.Info.Attributes) > 0 {
		t.Errorf("the deletion was undone: %v", next.Info.Attributes)
	}
}

func TestFullHistory(t *testing.T) {
	old, m := newRecord(), newRecord()
	set(old, 1, "role", "host")
	Add(m.History, time.Unix(2, 0), &roompb.Change{Field: roompb.Change_MUTE, Key: "TR_microphone_1", On: true})
	set(m, 3, "role", "")
	var many []*roompb.Change
	for i := range 5000 {
		many = append(many, &roompb.Change{Field: roompb.Change_SUBSCRIPTION, Key: fmt.Sprint(i)})
	}
	Add(m.History, time.Unix(4, 0), many...)
	if n := len(m.History.Changes); n >= len(many) || Find(m.History, roompb.Change_MUTE, "TR_microphone_1") == nil {
		t.Errorf("%d changes; want fewer, including the mute", n)
	}
	if added := Merge(m.History, m.Info, old); added != nil {
		t.Errorf("a dropped deletion was undone by %v", added)
	}
}
