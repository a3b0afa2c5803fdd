package trends

import (
	"testing"
	"time"

	"go.uber.org/goleak"
	"google.golang.org/protobuf/proto"

	"maille/mesh/view"
	adminpb "maille/proto/admin"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var noon = time.Date(2027, 1, 11, 12, 0, 0, 0, time.UTC)

func setRooms(n uint32) func(*adminpb.TrendSample) {
	return func(s *adminpb.TrendSample) { s.Load = &adminpb.ClusterLoad{Rooms: n} }
}

func refuse(s *adminpb.TrendSample) { s.RefusedJoins++ }

func TestHistoryKeepsOneHour(t *testing.T) {
	var h history
	now := noon
	for ; now.Before(noon.Add(3 * time.Hour)); now = now.Add(10 * time.Second) {
		h.update(now, refuse)
	}
	now = now.Add(10 * time.Second)
	h.update(now, refuse)
	got := merge(now, h.report(true))
	first, last := got[0], got[len(got)-1]
	if len(got) != 121 || first.TimeMs-int64(first.DurationMs) != noon.Add(2*time.Hour).UnixMilli() || first.RefusedJoins != 3 {
		t.Errorf("%d samples, from %v", len(got), first)
	}
	if last.TimeMs != now.UnixMilli() || last.DurationMs != 10_000 || last.RefusedJoins != 1 {
		t.Errorf("the current interval is %v", last)
	}
	if old := merge(now.Add(2*time.Hour), h.report(true)); len(old) > 0 {
		t.Errorf("after a pause of two hours: %v", old)
	}
}

func TestMergeAddsFailedJoinsAndPrefersTheOwnLoad(t *testing.T) {
	var own, oldest, other history
	before, now := noon, noon.Add(45*time.Second)
	own.update(now, setRooms(5))
	oldest.update(before, setRooms(3))
	oldest.update(now, setRooms(9))
	other.update(before, setRooms(7))
	other.update(now, setRooms(7))
	for _, h := range []*history{&own, &oldest, &other} {
		h.update(now, refuse)
	}
	sparse := other.report(false)
	if len(sparse) != 1 || sparse[0].Load != nil {
		t.Errorf("without the load, a node reports %v", sparse)
	}
	invalid := []*adminpb.TrendSample{{TimeMs: noon.Add(time.Hour).UnixMilli()}, {TimeMs: noon.UnixMilli() + 1}}
	got := merge(now, own.report(true), oldest.report(true), sparse, invalid)
	if len(got) != 2 || got[0].Load.Rooms != 3 || got[0].RefusedJoins != 0 || got[1].Load.Rooms != 5 || got[1].RefusedJoins != 3 {
		t.Errorf("got %v", got)
	}
}

func TestLoadOf(t *testing.T) {
	nodes := []view.Node{
		{Load: view.Load{Participants: 2, BitsIn: 1, BitsOut: 10, CPU: 0.75}},
		{Load: view.Load{Participants: 3, BitsIn: 2, BitsOut: 20, CPU: 0.25}},
	}
	want := &adminpb.ClusterLoad{Participants: 5, Rooms: 1, BitsIn: 3, BitsOut: 30, MeanCpu: 0.5, MaxCpu: 0.75}
	if got := loadOf(nodes, 1); !proto.Equal(got, want) {
		t.Errorf("got %v", got)
	}
}
