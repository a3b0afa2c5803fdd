package egress

import (
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/bench/encoded"
	"maille/mesh/view"
	"maille/node/egress/storage"
	"maille/node/feature"
	"maille/node/limits/overload"
	"maille/placement/state"
	"maille/proto/livekit"
)

func TestOverloadedNodeIsPassedOver(t *testing.T) {
	inConfiguredMesh(t, func(_ string, d *feature.Deps) { d.Overload, d.Config.Region = new(overload.Gate), "fr" }, func(m *virtual) {
		m.unserve("paris")
		time.Sleep(time.Second)
		for _, tc := range []struct{ overloaded, want string }{{"lyon", "brest"}, {"brest", "paris"}} {
			m.node(tc.overloaded).service.deps.Overload.Set(view.RefusesRecordings)
			if got := m.owner(m.record("lyon", "ann", "1", nil)); got != tc.want {
				m.t.Errorf("%s records, want %s", got, tc.want)
			}
		}
		if _, ok := state.Serving(m.node("paris").service.topology.room("standup"), "paris"); !ok {
			m.t.Error("paris records a room that it does not serve")
		}
		m.node("paris").service.deps.Overload.Set(view.RefusesRecordings)
		if _, err := m.node("lyon").service.StartRecording(m.t.Context(), trackRequest("standup", "ann")); status.Code(err) != codes.Unavailable || !strings.Contains(err.Error(), "overloaded") {
			m.t.Errorf("all nodes are overloaded: %v", err)
		}
	}, "brest", "lyon", "paris")
}

func TestEncodersAreLimited(t *testing.T) {
	encoded.Need(t)
	inConfiguredMesh(t, func(_ string, d *feature.Deps) { d.Encoders = overload.NewEncoders(1) }, func(m *virtual) {
		start := func(audioOnly bool) (*livekit.EgressInfo, error) {
			info := composite(&livekit.RoomCompositeEgressRequest{AudioOnly: audioOnly, FileOutputs: output(new(livekit.EncodedFileOutput))})
			info.RoomName = "standup"
			return m.node("paris").service.StartRecording(m.t.Context(), info)
		}
		m.node("paris").closed = true
		if _, err := start(false); err == nil {
			m.t.Fatal("started in a closed room")
		}
		m.node("paris").closed = false
		first, err := start(false)
		if err != nil {
			m.t.Fatal(err)
		}
		if _, err := start(false); status.Code(err) != codes.Unavailable || !strings.Contains(err.Error(), "capacity.encoders") {
			m.t.Errorf("second video: %v", err)
		}
		if _, err := start(true); err != nil {
			m.t.Errorf("audio: %v", err)
		}
		m.stop("paris", first.EgressId)
		time.Sleep(5 * time.Second)
		if _, err := start(false); err != nil {
			m.t.Errorf("after the first has ended: %v", err)
		}
	}, "paris")
}

func TestFullDiskIsPassedOver(t *testing.T) {
	inMesh(t, func(m *virtual) {
		full := func(string) error { return storage.ErrFull }
		m.node("lyon").service.workspace.checkSpace = full
		if got := m.owner(m.record("lyon", "ann", "1", nil)); got != "paris" {
			m.t.Errorf("%s records, want paris", got)
		}
		m.node("paris").service.workspace.checkSpace = full
		if _, err := m.node("lyon").service.StartRecording(m.t.Context(), trackRequest("standup", "ann")); err == nil || !strings.Contains(err.Error(), "disk space") {
			m.t.Errorf("all disks are full: %v", err)
		}
		m.record("lyon", "ann", "1", m.upload)
	}, "lyon", "paris")
}
