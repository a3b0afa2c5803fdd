package egress

import (
	"fmt"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

func TestRunningRecordingIsNotWritten(t *testing.T) {
	inMesh(t, func(m *virtual) {
		m.upload.Metadata = map[string]string{"a": "1", "b": "2", "c": "3"} // maps are encoded in random order by default
		id := m.record("lyon", "ann", "1", m.upload)
		m.speak("ann", speech(3*time.Second))
		commits, messages := m.net.Commits(), m.net.Messages("entries")
		m.speak("ann", speech(time.Minute))
		if c, n := m.net.Commits()-commits, m.net.Messages("entries")-messages; c > 0 || n > 0 || messages == 0 {
			t.Errorf("%d commits and %d messages in a minute, after %d messages", c, n, messages)
		}
		m.runsOn(id, "lyon")
	}, "brest", "lyon", "paris")
}

func TestRecordingWithoutQuorum(t *testing.T) {
	inMesh(t, func(m *virtual) {
		m.unserve("brest", "paris")
		m.net.SetQuorum(false)
		id := m.record("brest", "ann", "1", nil)
		m.speak("ann", speech(4*time.Second))
		m.runsOn(id, "lyon")
		m.stop("paris", id)
		time.Sleep(2 * time.Second)
		m.complete(id, 4*time.Second)
		m.net.SetQuorum(true)
		time.Sleep(2 * time.Second)
		committed, rec := m.node("paris").State(), new(meshpb.Recording)
		err := proto.Unmarshal(committed.Entry("egress/"+id).GetValue(), rec)
		if err != nil || infoOf(rec).Status != livekit.EgressStatus_EGRESS_COMPLETE || committed.Entry("egress.order/"+id) == nil {
			t.Errorf("committed: %v, %v", infoOf(rec), err)
		}
	}, "brest", "lyon", "paris")
}

func TestTakeoverWithoutQuorum(t *testing.T) {
	inMesh(t, func(m *virtual) {
		id := m.record("lyon", "ann", "1", m.upload)
		m.speak("ann", speech(6*time.Second))
		m.net.SetQuorum(false)
		m.fail("lyon")
		time.Sleep(time.Second)
		m.runsOn(id, "brest")
		m.speak("ann", speech(6*time.Second))
		m.stop("paris", id)
		time.Sleep(3 * time.Second)
		m.complete(id, 13*time.Second)
	}, "brest", "lyon", "paris")
}

// fill adds ended recordings of the room "old" to the store.
func (n *member) fill(from, to int) {
	for i := from; i < to; i++ {
		info := &livekit.EgressInfo{EgressId: fmt.Sprint("EG_", i), RoomName: "old", Status: livekit.EgressStatus_EGRESS_COMPLETE}
		b, _ := proto.Marshal(info)
		if err := n.service.registry.put(&meshpb.Recording{Info: b, Node: "lyon"}, info); err != nil {
			n.m.t.Fatal(err)
		}
	}
	time.Sleep(5 * time.Second)
}

// Neither failure detection nor a filtered ListEgress reads ended recordings.
func TestCostDoesNotGrowWithEndedRecordings(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		a := open(t, dir, nil, 0)
		queries := []*livekit.ListEgressRequest{{Active: true}, {RoomName: "standup"}, {RoomName: "old", Active: true}, {EgressId: "EG_1"}}
		cost := func() float64 {
			return testing.AllocsPerRun(3, func() {
				a.service.watcher.Suspect("lyon")
				time.Sleep(10 * time.Second)
				a.service.dispatcher.candidates(a.service.topology.room("standup"))
				for _, q := range queries {
					a.service.List(q)
				}
			})
		}
		a.fill(0, 10)
		few := cost()
		a.fill(10, 1000)
		if many := cost(); many > few+100 { // decoding a recording takes several allocations
			t.Errorf("%v allocations with 10 ended recordings, %v with 1000", few, many)
		}
		id := a.m.record("paris", "ann", "1", nil)
		var got []int
		for _, q := range append(queries, &livekit.ListEgressRequest{}, &livekit.ListEgressRequest{EgressId: id, RoomName: "old"}) {
			got = append(got, len(a.service.List(q).Items))
		}
		if want := []int{1, 1, 0, 1, 1001, 0}; !slices.Equal(got, want) {
			t.Errorf("listed %v recordings, want %v", got, want)
		}
	})
}

// A recording that the store refuses does not run, because it could be neither listed nor stopped.
func TestStoreRefusesRecording(t *testing.T) {
	run(t, 0, func(a *member, _ string) {
		_, err := a.service.StartRecording(a.m.t.Context(), &livekit.EgressInfo{RoomName: "standup", Request: &livekit.EgressInfo_Participant{
			Participant: &livekit.ParticipantEgressRequest{Identity: string(make([]byte, 3<<20)), FileOutputs: output(new(livekit.EncodedFileOutput))},
		}})
		if synctest.Wait(); status.Code(err) != codes.ResourceExhausted || len(a.sent()) != 1 {
			t.Errorf("started: %v, events: %v", err, a.sent())
		}
	})
}
