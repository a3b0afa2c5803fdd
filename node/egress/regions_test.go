package egress

import (
	"strings"
	"testing"
	"time"

	"maille/node/config"
	"maille/node/feature"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// The media of a room that is limited to one region waits for a node there, even after the room has closed.
func TestMediaStaysInItsRegions(t *testing.T) {
	for name, olderRelease := range map[string]bool{"regions in the record": false, "regions from room_regions": true} {
		t.Run(name, func(t *testing.T) {
			inConfiguredMesh(t, func(name string, d *feature.Deps) {
				if d.Config.Region = map[string]string{"lyon": "fr", "paris": "elsewhere"}[name]; olderRelease {
					d.Config.RoomRegions = config.RoomRegions{"cabinet": {"fr"}}
				}
			}, func(m *virtual) {
				open := &meshpb.OpenRoom{Name: "cabinet", Sid: "RM_2", Region: "fr", Node: "lyon"}
				if !olderRelease {
					open.Settings = &meshpb.RoomSettings{AllowedRegions: []string{"fr"}}
				}
				m.net.Apply(&meshpb.Command{Body: &meshpb.Command_OpenRoom{OpenRoom: open}})
				time.Sleep(time.Second)
				request := trackRequest("cabinet", "ann")
				request.GetTrack().GetFile().Output = &livekit.DirectFileOutput_S3{S3: m.upload}
				info, err := m.node("paris").service.StartRecording(m.t.Context(), request)
				if err != nil {
					m.t.Fatal(err)
				}
				m.speak("ann", speech(12*time.Second))
				restart := m.fail("lyon")
				m.net.Apply(&meshpb.Command{Body: &meshpb.Command_CloseRoom{CloseRoom: &meshpb.CloseRoom{Name: "cabinet", Epoch: m.node("paris").service.topology.room("cabinet").Epoch}}})
				time.Sleep(time.Minute)
				if got := m.get("paris", info.EgressId); got.Status != livekit.EgressStatus_EGRESS_ENDING || !strings.HasSuffix(got.Error, "room allows: fr") {
					m.t.Errorf("without a node in the region: %v", got)
				}
				restart()
				time.Sleep(time.Minute)
				if got := m.get("paris", info.EgressId); got.Status != livekit.EgressStatus_EGRESS_COMPLETE || len(m.node("paris").sent()) > 0 {
					m.t.Errorf("in the end: %v; events outside the region: %v", got, m.node("paris").sent())
				}
			}, "lyon", "paris")
		})
	}
}
