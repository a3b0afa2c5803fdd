package integration

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/node/auth"
	"maille/node/config"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
)

// offerAsOBS posts OBS's WHIP offer, which has only Opus and H.264.
func (c *Cluster) offerAsOBS(node, room string) (status int, body string) {
	c.t.Helper()
	offer, err := os.ReadFile("../../node/whip/testdata/obs-30.sdp")
	check(c.t, err)
	o := c.whipOptions(node, room, "obs", "/whip")
	res, body, err := client.OverHTTP(o).Do(c.t.Context(), http.MethodPost, o.URL, "application/sdp", strings.ReplaceAll(string(offer), "\n", "\r\n"), "")
	check(c.t, err)
	return res.StatusCode, body
}

func (c *Cluster) reports(node, text string) bool {
	return slices.ContainsFunc(c.Status(node).Problems, func(p *adminpb.Problem) bool { return strings.Contains(p.Text, text) })
}

func TestEnabledCodecs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 354, 0, func(cfg *config.Config) {
			cfg.Room.EnabledCodecs = []string{"AUDIO/OPUS", "video/rtx", "video/vp8; max-fr=30", "video/theora"}
		}, "paris")
		ann := c.JoinWith("paris", "standup", "ann", client.Options{Codecs: []string{"audio/red", "video/VP9", "video/VP8"}})
		for what, codecs := range map[string][]*livekit.Codec{
			"join response": ann.Join().EnabledPublishCodecs,
			"API":           c.createRoom("paris", &livekit.CreateRoomRequest{Name: "other"}).EnabledCodecs,
		} {
			if len(codecs) != 2 || codecs[0].Mime != "video/VP8" || codecs[1].Mime != "audio/opus" {
				t.Errorf("%s: %v", what, codecs)
			}
		}
		bob := c.Join("paris", "standup", "bob")
		bob.WaitPackets(ann.PublishAudio(20).Info.Sid, 10)
		bob.WaitPackets(ann.PublishVideo(1, 20, 400).Info.Sid, 10)
		if answer := ann.Publisher().RemoteDescription().SDP; strings.Contains(answer, "VP9") || strings.Contains(answer, " red/") {
			t.Errorf("the answer has a disabled codec:\n%s", answer)
		}

		published := make(chan *livekit.TrackInfo, 1)
		cleo := c.JoinWith("paris", "standup", "cleo", client.Options{OnSignal: func(m *livekit.SignalResponse) {
			if r := m.GetTrackPublished(); r != nil {
				published <- r.Track
			}
		}})
		cleo.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_AddTrack{AddTrack: &livekit.AddTrackRequest{
			Cid: "camera", Type: livekit.TrackType_VIDEO, SimulcastCodecs: []*livekit.SimulcastCodec{{Codec: "vp9", Cid: "camera"}, {Codec: "h264"}},
		}}})
		if info := <-published; info.MimeType != "video/VP8" || len(info.Codecs) != 1 {
			t.Errorf("a request for VP9 with an H.264 backup: %v", info)
		}
		if status, body := c.offerAsOBS("paris", "standup"); status != http.StatusUnprocessableEntity || !strings.Contains(body, "choose VP8") {
			t.Errorf("WHIP with H.264: %d %s", status, body)
		}
	})
}

// A voice below the default threshold is detected, and sooner than the default interval allows.
func TestAudioSettings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 355, 0, func(cfg *config.Config) {
			cfg.Audio = config.Audio{ActiveLevel: 60, UpdateInterval: 100, SmoothIntervals: 1}
		}, "paris")
		ann, bob := c.Join("paris", "standup", "ann"), c.Join("paris", "standup", "bob")
		voice, sid := ann.PublishAudio(50), ann.Join().Participant.Sid
		bob.Wait("ann's voice", func() bool { return bob.Speaking(sid) })
		voice.Stop()
		time.Sleep(300 * time.Millisecond)
		if bob.Speaking(sid) {
			t.Error("ann still counts as speaking after three intervals")
		}
	})
}

func TestSizeLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 356, 0, func(cfg *config.Config) {
			cfg.Limit = config.Limit{
				MaxMetadataSize: 10, MaxAttributesSize: 10, MaxRoomNameLength: 10, MaxParticipantIdentityLength: 10, MaxParticipantNameLength: 300,
				MaxDataBlobKeyLength: 10, MaxDataBlobsSize: 100, MaxDataTrackCustomEncodingLength: 10, SubscriptionLimitVideo: 1000,
			}
		}, "paris")
		fits, long := strings.Repeat("x", 10), strings.Repeat("x", 11)
		attributes := map[string]string{"k": fits}
		for want, change := range map[string]func(*auth.Claims){
			"room name length":            func(c *auth.Claims) { c.Video.Room = long },
			"participant identity length": func(c *auth.Claims) { c.Identity = long },
			"name length":                 func(c *auth.Claims) { c.Name = strings.Repeat("x", 301) },
			"metadata size":               func(c *auth.Claims) { c.Metadata = long },
			"attribute size":              func(c *auth.Claims) { c.Attributes = attributes },
		} {
			claims := defaultClaims("eve", "standup")
			change(claims)
			if status, body := c.joinStatus("paris", c.Token(claims)); status != http.StatusBadRequest || !strings.Contains(body, want+" exceeds limits") {
				t.Errorf("%s in a token: %d %s", want, status, body)
			}
		}

		answers := make(chan *livekit.RequestResponse, 16)
		claims := &auth.Claims{Identity: fits, Metadata: fits, Video: &auth.Grants{RoomJoin: true, Room: fits, CanUpdateOwnMetadata: new(true)}}
		ann := c.join("paris", "paris", "", client.Options{Token: c.Token(claims), OnSignal: func(m *livekit.SignalResponse) {
			if r := m.GetRequestResponse(); r != nil {
				answers <- r
			} else if m.GetStoreDataBlobResponse() != nil || m.GetPublishDataTrackResponse() != nil {
				answers <- new(livekit.RequestResponse)
			}
		}})
		update := func(u *livekit.UpdateParticipantMetadata) *livekit.SignalRequest {
			return &livekit.SignalRequest{Message: &livekit.SignalRequest_UpdateMetadata{UpdateMetadata: u}}
		}
		blob := func(key string, size int) *livekit.SignalRequest {
			return &livekit.SignalRequest{Message: &livekit.SignalRequest_StoreDataBlobRequest{StoreDataBlobRequest: &livekit.StoreDataBlobRequest{
				Blob: &livekit.DataBlob{Key: &livekit.DataBlobKey{Key: &livekit.DataBlobKey_Generic{Generic: key}}, Contents: make([]byte, size)},
			}}}
		}
		track := func(encoding string) *livekit.SignalRequest {
			return &livekit.SignalRequest{Message: &livekit.SignalRequest_PublishDataTrackRequest{PublishDataTrackRequest: &livekit.PublishDataTrackRequest{
				PubHandle: 1, Name: "pose", FrameEncoding: &livekit.DataTrackFrameEncoding{Value: &livekit.DataTrackFrameEncoding_Custom{Custom: encoding}},
			}}}
		}
		const ok, exceeded, invalid = livekit.RequestResponse_OK, livekit.RequestResponse_LIMIT_EXCEEDED, livekit.RequestResponse_INVALID_REQUEST
		for i, tt := range []struct {
			request *livekit.SignalRequest
			want    livekit.RequestResponse_Reason
		}{
			{update(&livekit.UpdateParticipantMetadata{RequestId: 1, Name: strings.Repeat("x", 300)}), ok},
			{update(&livekit.UpdateParticipantMetadata{RequestId: 2, Name: strings.Repeat("x", 301)}), exceeded},
			{update(&livekit.UpdateParticipantMetadata{RequestId: 3, Metadata: long}), exceeded},
			{update(&livekit.UpdateParticipantMetadata{RequestId: 4, Attributes: attributes}), exceeded},
			{blob(long, 1), invalid},
			{blob(fits, 60), ok},
			{blob("other", 60), exceeded},
			{track(long), invalid},
			{track(fits), ok},
		} {
			ann.Send(tt.request)
			if got := <-answers; got.Reason != tt.want {
				t.Errorf("request %d: %v, want %v", i, got, tt.want)
			}
		}

		api := c.backend("paris", &auth.Grants{RoomCreate: true, RoomAdmin: true, Room: fits, DestinationRoom: long})
		for i, code := range []string{
			api.call("RoomService/CreateRoom", &livekit.CreateRoomRequest{Name: long}, new(livekit.Room)),
			api.call("RoomService/CreateRoom", &livekit.CreateRoomRequest{Name: "a", Metadata: long}, new(livekit.Room)),
			api.call("RoomService/CreateRoom", &livekit.CreateRoomRequest{Name: "b", Agents: []*livekit.RoomAgentDispatch{{Metadata: long}}}, new(livekit.Room)),
			api.call("RoomService/UpdateRoomMetadata", &livekit.UpdateRoomMetadataRequest{Room: fits, Metadata: long}, new(livekit.Room)),
			api.call("RoomService/UpdateParticipant", &livekit.UpdateParticipantRequest{Room: fits, Identity: fits, Metadata: long}, new(livekit.ParticipantInfo)),
			api.call("AgentDispatchService/CreateDispatch", &livekit.CreateAgentDispatchRequest{Room: fits, Attributes: attributes}, new(livekit.AgentDispatch)),
			api.call("RoomService/MoveParticipant", &livekit.MoveParticipantRequest{Room: fits, Identity: fits, DestinationRoom: long}, new(livekit.MoveParticipantResponse)),
		} {
			if code != "invalid_argument" {
				t.Errorf("API call %d: %q, want invalid_argument", i, code)
			}
		}
		if !c.reports("paris", "limit.subscription_limit_video 1000, but applies the maximum of 512") {
			t.Errorf("problems: %v", c.Status("paris").Problems)
		}
	})
}

func TestConfiguredSubscriptionLimits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 357, 0, func(cfg *config.Config) {
			cfg.Limit = config.Limit{SubscriptionLimitAudio: 2, SubscriptionLimitVideo: 1}
		}, "paris")
		var audio, video []string
		for i := range 3 {
			p := c.JoinWith("paris", "standup", fmt.Sprint("speaker", i), client.Options{NoAutoSubscribe: true})
			audio, video = append(audio, p.PublishAudio(40).Info.Sid), append(video, p.PublishVideo(1, 10, 200).Info.Sid)
		}
		ann := c.Join("paris", "standup", "ann")
		time.Sleep(2 * time.Second)
		missing := func(sid string) bool { return ann.Packets(sid) == 0 }
		if a, v := len(slices.DeleteFunc(audio, missing)), len(slices.DeleteFunc(video, missing)); a != 2 || v != 1 {
			t.Errorf("ann receives %d audio and %d video tracks, want 2 and 1", a, v)
		}
	})
}

// A node at its limit passes new participants to another node, and keeps its own. When all nodes are, the join fails.
func TestNodeLimits(t *testing.T) {
	for key, limit := range map[string]config.Limit{"num_tracks": {NumTracks: 1}, "bytes_per_sec": {BytesPerSec: 1000}} {
		synctest.Test(t, func(t *testing.T) {
			c := StartWith(t, 358, 10*time.Millisecond, func(cfg *config.Config) { cfg.Limit, cfg.Capacity.Overload = limit, config.Serve }, "paris", "lyon")
			ann := c.Join("paris", "standup", "ann")
			voice := ann.PublishAudio(20)
			time.Sleep(5 * time.Second)
			if !c.reports("paris", "has reached limit."+key) {
				t.Errorf("%s: problems %v", key, c.Status("paris").Problems)
			}
			bob := c.Join("paris", "standup", "bob")
			if node := bob.Join().ServerInfo.NodeId; node != "ND_lyon" {
				t.Errorf("%s: bob is on %s", key, node)
			}
			bob.WaitPackets(voice.Info.Sid, 10)
			time.Sleep(5 * time.Second)
			c.wantJoin(key, "paris", c.Token(defaultClaims("cleo", "standup")), http.StatusServiceUnavailable)
			ann.Resume()
			bob.More(voice.Info.Sid, 10)
			c.Part()
			time.Sleep(5 * time.Second)
			c.Join("paris", "standup", "cleo")
		})
	}
}
