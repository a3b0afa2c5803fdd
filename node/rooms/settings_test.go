package rooms

import (
	"testing"

	"google.golang.org/protobuf/proto"

	"maille/node/auth"
	"maille/node/config"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// The request takes precedence over the preset, and the preset over the defaults.
func TestRoomPresets(t *testing.T) {
	agents := func(name string) []*livekit.RoomAgentDispatch { return []*livekit.RoomAgentDispatch{{AgentName: name}} }
	of := config.Room{EmptyTimeoutS: 300, DepartureTimeoutS: 20, Loudest: 3, MinPlayoutDelayMS: 10, Presets: config.RoomPresets{"webinar": {
		MaxParticipants: 500, EmptyTimeout: 60, MinPlayoutDelay: 200, MaxPlayoutDelay: 400, Metadata: "m", SyncStreams: true,
		Agents: agents("subtitles"), Egress: &livekit.RoomEgress{Tracks: &livekit.AutoTrackEgress{Filepath: "preset"}},
		Tags: map[string]string{"maille.regions": "paris", "a": "preset"},
	}}}
	egress := &livekit.RoomEgress{Room: &livekit.RoomCompositeEgressRequest{AudioOnly: true}}
	blob := func(m proto.Message) []byte {
		b, err := proto.Marshal(m)
		if err != nil {
			t.Fatal(err)
		}
		return b
	}
	preset := func() *meshpb.RoomSettings {
		return &meshpb.RoomSettings{
			EmptyTimeoutS: 60, DepartureTimeoutS: 20, MaxParticipants: 500, Metadata: "m", AllowedRegions: []string{"paris"},
			Loudest: proto.Uint32(3), MinPlayoutDelayMs: 200, MaxPlayoutDelayMs: 400, SyncStreams: true,
			Tags:   map[string]string{"maille.regions": "paris", "a": "preset"},
			Agents: blob(&livekit.RoomAgent{Dispatches: agents("subtitles")}), Egress: blob(of.Presets["webinar"].Egress),
		}
	}
	over := preset()
	over.EmptyTimeoutS, over.Metadata, over.MinPlayoutDelayMs, over.MaxPlayoutDelayMs = 70, "own", 0, 100
	over.Tags["a"] = "own"
	over.Agents, over.Egress = blob(&livekit.RoomAgent{Dispatches: agents("own")}), blob(egress)
	for _, tt := range []struct {
		c    *livekit.RoomConfiguration
		want *meshpb.RoomSettings
	}{
		{TokenConfiguration(&auth.Claims{RoomPreset: "webinar"}), preset()},
		{TokenConfiguration(&auth.Claims{RoomPreset: "webinar", RoomConfig: []byte(`{"name":"other"}`)}), preset()},
		{&livekit.RoomConfiguration{
			Name: "webinar", EmptyTimeout: 70, Metadata: "own", MaxPlayoutDelay: 100, Agents: agents("own"), Egress: egress,
			Tags: map[string]string{"a": "own"},
		}, over},
	} {
		if got := Settings(of, tt.c); !proto.Equal(got, tt.want) {
			t.Errorf("%v:\ngot  %v\nwant %v", tt.c, got, tt.want)
		}
	}
}
