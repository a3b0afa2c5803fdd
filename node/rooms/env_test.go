package rooms

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/goleak"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/testing/protocmp"

	"maille/node/auth"
	"maille/node/config"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestICEServers(t *testing.T) {
	v := &auth.Verifier{Keys: map[string]string{"APIa": "0123456789abcdef0123456789abcdef"}, Now: func() time.Time { return time.Unix(1_700_000_000, 0) }}
	ann := &auth.Claims{Key: "APIa", Identity: "ann"}
	username, password := v.RelayCredential(ann)
	cfg := config.Config{Advertise: "192.0.2.1", TURN: config.TURN{UDP: 3478}, ICEServers: config.ICEServers{
		{URLs: []string{"stun:a"}},
		{URLs: []string{"turn:b", "turns:b"}, Username: "u", Credential: "c"},
	}}
	want := []*livekit.ICEServer{
		{Urls: []string{"stun:a"}},
		{Urls: []string{"turn:b", "turns:b"}, Username: "u", Credential: "c"},
		{Urls: []string{"turn:192.0.2.1:3478?transport=udp"}, Username: username, Credential: password},
	}
	if diff := cmp.Diff(want, iceServers(cfg, v, ann), protocmp.Transform()); diff != "" {
		t.Error(diff)
	}
}

func TestRoomSettings(t *testing.T) {
	of := config.Room{EmptyTimeoutS: 1, DepartureTimeoutS: 2, MaxParticipants: 3, Loudest: 4, MinPlayoutDelayMS: 100, MaxPlayoutDelayMS: 200}
	for name, tt := range map[string]struct {
		token *livekit.RoomConfiguration
		want  *meshpb.RoomSettings
	}{
		"from the configuration": {nil, &meshpb.RoomSettings{
			EmptyTimeoutS: 1, DepartureTimeoutS: 2, MaxParticipants: 3, Loudest: proto.Uint32(4), MinPlayoutDelayMs: 100, MaxPlayoutDelayMs: 200,
		}},
		"from the token": {
			&livekit.RoomConfiguration{EmptyTimeout: 10, DepartureTimeout: 20, MaxParticipants: 30, MinPlayoutDelay: 300, SyncStreams: true, Metadata: "m"},
			&meshpb.RoomSettings{EmptyTimeoutS: 10, DepartureTimeoutS: 20, MaxParticipants: 30, Loudest: proto.Uint32(4), MinPlayoutDelayMs: 300, SyncStreams: true, Metadata: "m"},
		},
	} {
		if diff := cmp.Diff(tt.want, Settings(of, tt.token), protocmp.Transform()); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}
