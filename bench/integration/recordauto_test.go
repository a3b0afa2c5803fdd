package integration

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"maille/node/auth"
	"maille/node/config"
	"maille/proto/livekit"
)

func fileOutputs(path string) []*livekit.Output {
	return []*livekit.Output{{Config: &livekit.Output_File{File: &livekit.FileOutput{Filepath: path}}}}
}

func (b *backend) recordings(room string) []*livekit.EgressInfo {
	list := new(livekit.ListEgressResponse)
	b.do("Egress/ListEgress", &livekit.ListEgressRequest{RoomName: room}, list)
	return list.Items
}

// wantVideos checks that a room's recordings are complete, and the length of each file by the start of its name.
func (b *backend) wantVideos(room string, want map[string]time.Duration) {
	t := b.c.t
	t.Helper()
	got := b.recordings(room)
	if len(got) != len(want) {
		t.Fatalf("room %s has %d recordings, want %d: %v", room, len(got), len(want), got)
	}
	for prefix, length := range want {
		i := slices.IndexFunc(got, func(info *livekit.EgressInfo) bool {
			return info.Status == livekit.EgressStatus_EGRESS_COMPLETE && strings.HasPrefix(info.FileResults[0].Filename, prefix)
		})
		if i < 0 {
			t.Fatalf("no file starts with %s: %v", prefix, got)
		}
		if samples, has := webmFile(t, got[i].FileResults[0].Location); len(samples) != 1 || (has-length).Abs() > 2*time.Second {
			t.Errorf("%s has %d tracks and %v, want %v", prefix, len(samples), has, length)
		}
	}
}

func TestNewerAutoEgressFields(t *testing.T) {
	settings := func(dir string) *livekit.RoomEgress {
		ann := &livekit.MediaSource_ParticipantVideo{ParticipantVideo: &livekit.ParticipantVideo{Identity: "ann"}}
		return &livekit.RoomEgress{
			RoomEgress: &livekit.StartEgressRequest{
				Source: &livekit.StartEgressRequest_Media{Media: &livekit.MediaSource{Video: ann}}, Outputs: fileOutputs(dir + "/room"),
			},
			ParticipantEgress: &livekit.ParticipantEgressConfig{Outputs: fileOutputs(dir + "/participant")},
			TrackEgress:       &livekit.TrackEgressConfig{Outputs: fileOutputs(dir + "/track")},
		}
	}
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 343, 20*time.Millisecond, func(cfg *config.Config) {
			cfg.Room.Presets = config.RoomPresets{"recorded": {Egress: settings("preset")}}
		}, "paris")
		api := c.backend("paris", &auth.Grants{RoomRecord: true, RoomCreate: true})
		api.do("RoomService/CreateRoom", &livekit.CreateRoomRequest{Name: "created", Egress: settings("created")}, new(livekit.Room))
		inToken, err := protojson.Marshal(&livekit.RoomConfiguration{Egress: settings("token")})
		check(t, err)
		rooms := map[string]*auth.Claims{"created": {}, "token": {RoomConfig: inToken}, "preset": {RoomPreset: "recorded"}}
		for room, claims := range rooms {
			claims.Identity, claims.Video = "ann", &auth.Grants{RoomJoin: true, Room: room}
			ann := c.JoinAs("paris", claims)
			ann.PublishVideo(1, 10, 100)
			time.Sleep(5 * time.Second)
			check(t, ann.Close())
		}
		time.Sleep(time.Minute)
		for room := range rooms {
			api.wantVideos(room, map[string]time.Duration{
				room + "/room.webm": 5 * time.Second, room + "/participant-ann-": 5 * time.Second, room + "/track-TR_": 5 * time.Second,
			})
		}
	})
}

// Ann rejoins on another node, and a third session then replaces her second one. One recording follows her identity.
func TestAutoEgressFollowsAnIdentity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 344, 20*time.Millisecond, "paris", "lyon")
		api := c.backend("lyon", &auth.Grants{RoomRecord: true, RoomCreate: true})
		api.do("RoomService/CreateRoom", &livekit.CreateRoomRequest{Name: "standup", Egress: &livekit.RoomEgress{
			Participant: &livekit.AutoParticipantEgress{FileOutputs: []*livekit.EncodedFileOutput{{Filepath: "all/"}}},
		}}, new(livekit.Room))
		var start time.Time
		for i, node := range []string{"paris", "lyon", "paris"} {
			ann := c.Join(node, "standup", "ann")
			if ann.PublishVideo(1, 10, 100); i == 0 {
				start = time.Now()
			}
			if time.Sleep(5 * time.Second); i != 1 {
				check(t, ann.Close())
			}
		}
		length := time.Since(start)
		time.Sleep(time.Minute)
		api.wantVideos("standup", map[string]time.Duration{"all/standup-ann-": length})
	})
}

// A dispatch rule's recording uses credentials that no response shows, also after a client has sent the rule back.
func TestDispatchRuleKeepsItsRecordingSecrets(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 345, 20*time.Millisecond, enableInboundSIP, "paris")
		api, upload := c.backend("paris", phoneGrants), proto.CloneOf(c.bucket().upload)
		upload.Secret = "PLANTED"
		created, replaced, list := new(livekit.SIPDispatchRuleInfo), new(livekit.SIPDispatchRuleInfo), new(livekit.ListSIPDispatchRuleResponse)
		api.do("SIP/CreateSIPDispatchRule", &livekit.CreateSIPDispatchRuleRequest{DispatchRule: &livekit.SIPDispatchRuleInfo{
			Rule: &livekit.SIPDispatchRule{Rule: &livekit.SIPDispatchRule_DispatchRuleDirect{
				DispatchRuleDirect: &livekit.SIPDispatchRuleDirect{RoomName: "standup", Pin: "42"},
			}},
			RoomConfig: &livekit.RoomConfiguration{Egress: &livekit.RoomEgress{TrackEgress: &livekit.TrackEgressConfig{
				Outputs: fileOutputs("call"), Storage: &livekit.StorageConfig{Provider: &livekit.StorageConfig_S3{S3: upload}},
			}}},
		}}, created)
		replace := &livekit.UpdateSIPDispatchRuleRequest{
			SipDispatchRuleId: created.SipDispatchRuleId, Action: &livekit.UpdateSIPDispatchRuleRequest_Replace{Replace: created},
		}
		api.do("SIP/UpdateSIPDispatchRule", replace, replaced)
		api.do("SIP/ListSIPDispatchRule", new(livekit.ListSIPDispatchRuleRequest), list)
		if responses := fmt.Sprint(created, replaced, list); strings.Contains(responses, upload.Secret) {
			t.Errorf("leaked: %s", responses)
		}
		created.RoomConfig.Egress.TrackEgress.Outputs = fileOutputs("other")
		if code := api.call("SIP/UpdateSIPDispatchRule", replace, replaced); code != "invalid_argument" {
			t.Errorf("a placeholder as the secret: %q", code)
		}

		phone := c.telephone("paris", "+33601")
		defer phone.close()
		phone.press("42")
		time.Sleep(5 * time.Second)
		if got := c.recorder("paris").recordings("standup"); len(got) != 1 {
			t.Errorf("the call has the recordings %v", got)
		}
	})
}
