package egress

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/room/events"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// trackRequest returns a request to record a participant's track to the local disk.
func trackRequest(room, who string) *livekit.EgressInfo {
	return &livekit.EgressInfo{RoomName: room, Request: &livekit.EgressInfo_Track{
		Track: &livekit.TrackEgressRequest{RoomName: room, TrackId: "TR_" + who, Output: &livekit.TrackEgressRequest_File{File: &livekit.DirectFileOutput{Filepath: who}}},
	}}
}

func TestRoomQuotas(t *testing.T) {
	for _, tc := range []struct {
		usage       roomUsage
		percent     int
		reserveOnly bool
		ok          bool
	}{
		{roomUsage{active: maxActivePerRoom - 1}, 100, false, true},
		{roomUsage{active: maxActivePerRoom - 1}, automaticPercent, false, false},
		{roomUsage{active: maxActivePerRoom}, 100, false, false},
		{roomUsage{listed: maxListedPerRoom}, 100, false, false},
		{roomUsage{size: maxRoomSize}, 100, false, false},
		{roomUsage{listed: 3, size: 3 << 10}, 100, true, true},
		{roomUsage{listed: ordinaryRecordings}, 100, true, false},
		{roomUsage{listed: 1, size: ordinaryRoomSize}, 100, true, false},
	} {
		if err := tc.usage.check("standup", tc.percent, tc.reserveOnly); (err == nil) != tc.ok {
			t.Errorf("%+v: %v", tc, err)
		}
	}
}

// Ended recordings count against their own room's quota only.
func TestFullRoomLeavesOthersAlone(t *testing.T) {
	inMesh(t, func(m *virtual) {
		s := m.node("paris").service
		for i := range 8 {
			info := &livekit.EgressInfo{EgressId: fmt.Sprint("EG_", i), RoomName: "standup", Status: livekit.EgressStatus_EGRESS_COMPLETE, Details: strings.Repeat("x", maxRoomSize/8)}
			encoded, _ := proto.Marshal(info)
			if err := s.registry.put(&meshpb.Recording{Info: encoded}, info); err != nil {
				m.t.Fatal(err)
			}
		}
		m.net.Apply(&meshpb.Command{Body: &meshpb.Command_OpenRoom{OpenRoom: &meshpb.OpenRoom{Name: "other", Sid: "RM_2", Region: "fr", Node: "paris"}}})
		synctest.Wait()
		for room, want := range map[string]codes.Code{"standup": codes.ResourceExhausted, "other": codes.OK} {
			if _, err := s.StartRecording(m.t.Context(), trackRequest(room, "ann")); status.Code(err) != want {
				m.t.Errorf("%s: %v", room, err)
			}
		}
	}, "paris")
}

func TestStopWhenCommandsAreFull(t *testing.T) {
	if testing.Short() {
		t.Skip("replicates 16 MiB")
	}
	inMesh(t, func(m *virtual) {
		m.unserve("paris")
		time.Sleep(time.Second)
		running, orphan := m.record("lyon", "ann", "1", m.upload), m.record("lyon", "ann", "2", m.upload)
		m.speak("ann", speech(6*time.Second))
		s := m.node("paris").service
		for i, size := 0, 1<<20; size > 0; i++ {
			if s.registry.commands.Put(fmt.Sprint(i), &meshpb.RecordingOrder{Layout: strings.Repeat("x", size)}) != nil {
				size /= 2
			}
		}
		if _, err := s.controller.setLayout(&livekit.UpdateLayoutRequest{EgressId: running, Layout: "grid"}); status.Code(err) != codes.ResourceExhausted {
			m.t.Fatalf("the table is not full: %v", err)
		}
		m.stop("paris", running)
		time.Sleep(5 * time.Second)
		m.fail("lyon")
		time.Sleep(5 * time.Second)
		m.stop("paris", orphan)
		time.Sleep(10 * time.Second)
		for _, id := range []string{running, orphan} {
			if got := m.get("paris", id); got.Status != livekit.EgressStatus_EGRESS_COMPLETE {
				m.t.Errorf("in the end: %v", got)
			}
		}
	}, "lyon", "paris")
}

// A guest who keeps publishing tracks does not keep the others from being recorded automatically.
func TestAutomaticRecordingsOfOneGuest(t *testing.T) {
	inMesh(t, func(m *virtual) {
		m.setAuto(&livekit.RoomEgress{Tracks: new(livekit.AutoTrackEgress)})
		s := m.node("paris").service
		publish := func(who string, track *livekit.TrackInfo) int {
			s.autoStarter.onEvent(&livekit.WebhookEvent{Event: events.TrackPublished, Room: &livekit.Room{Name: "standup"}, Participant: &livekit.ParticipantInfo{Identity: who}, Track: track})
			synctest.Wait()
			return s.registry.recordings.Count(activeLabel)
		}
		if n := publish("guest", &livekit.TrackInfo{Sid: "TR_0", Encryption: livekit.Encryption_GCM}); n != 0 {
			m.t.Error("an encrypted track is recorded")
		}
		for i := range maxTriggers + 5 {
			publish("guest", &livekit.TrackInfo{Sid: fmt.Sprint("TR_", i)})
		}
		if n := publish("ann", &livekit.TrackInfo{Sid: "TR_ann"}); n != maxTriggers+1 {
			m.t.Errorf("%d recordings, want %d", n, maxTriggers+1)
		}
	}, "paris")
}

func TestEndedStreamsAreTrimmed(t *testing.T) {
	info := &livekit.EgressInfo{StreamResults: []*livekit.StreamInfo{{Url: "running"}}}
	for range 2 * maxStreamResults {
		info.StreamResults = append(info.StreamResults, &livekit.StreamInfo{Status: livekit.StreamInfo_FINISHED})
	}
	if trimStreams(info); len(info.StreamResults) != maxStreamResults || info.StreamResults[0].Url != "running" {
		t.Errorf("%d streams are left, starting with %v", len(info.StreamResults), info.StreamResults[0])
	}
}
