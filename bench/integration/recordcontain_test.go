package integration

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/webrtc/v4"

	"maille/node/auth"
	"maille/node/config"
	"maille/proto/livekit"
)

// A scoped key sees and controls only the recordings of its own rooms, whose files have a directory of their own.
func TestRecordingScopes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		secret := strings.Repeat("s", 40)
		c := StartWith(t, 95, 20*time.Millisecond, func(cfg *config.Config) {
			cfg.Keys["APImeet"], cfg.Keys["APIcall"] = secret, secret
			cfg.Scopes = config.Scopes{
				{Name: "meet", Keys: []string{"APImeet"}, Rooms: []string{"standup"}, MaxRecordings: 1},
				{Name: "call", Keys: []string{"APIcall"}, Rooms: []string{"call-*"}},
			}
		}, "paris")
		as := func(key string) *backend {
			b := c.recorder("paris")
			var err error
			b.token, err = auth.Mint(key, secret, &auth.Claims{Video: &auth.Grants{RoomRecord: true}}, time.Hour)
			check(t, err)
			return b
		}
		meet, call := as("APImeet"), as("APIcall")
		c.Join("paris", "standup", "ann").PublishVideo(1, 30, 100)
		file := &livekit.EncodedFileOutput{Filepath: "/call/1"}
		id := meet.record(file)
		time.Sleep(3 * time.Second)

		second := &livekit.ParticipantEgressRequest{RoomName: "standup", Identity: "ann", FileOutputs: []*livekit.EncodedFileOutput{file}}
		if code := meet.call("Egress/StartParticipantEgress", second, new(livekit.EgressInfo)); code != "resource_exhausted" {
			t.Errorf("beyond max_recordings: %q", code)
		}
		for _, q := range []*livekit.ListEgressRequest{{}, {EgressId: id}} {
			list := new(livekit.ListEgressResponse)
			if call.do("Egress/ListEgress", q, list); len(list.Items) > 0 {
				t.Errorf("another scope lists %v", list.Items)
			}
		}
		for _, method := range []string{"StopEgress", "UpdateLayout", "UpdateStream"} {
			if code := call.call("Egress/"+method, &livekit.StopEgressRequest{EgressId: id}, new(livekit.EgressInfo)); code != "not_found" {
				t.Errorf("%s by another scope: %q", method, code)
			}
		}
		if f := meet.finish(1, id)[0]; f.Filename != "meet/call/1.webm" {
			t.Errorf("the file is %q", f.Filename)
		}
		c.recorder("paris").recording(id) // a key without a scope sees everything
		meet.record(file)
	})
}

// A participant's recording continues without a track that is flagged as encrypted.
func TestEncryptedTrackIsSkipped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 94, 20*time.Millisecond, "paris")
		ann, api := c.Join("paris", "standup", "ann"), c.recorder("paris")
		ann.PublishVideo(1, 30, 100)
		id := api.record(&livekit.EncodedFileOutput{Filepath: "1"})
		track, err := webrtc.NewTrackLocalStaticRTP(webrtc.RTPCodecCapability{MimeType: webrtc.MimeTypeOpus}, "a", "camera")
		check(t, err)
		ann.PublishTrack(track, &livekit.AddTrackRequest{
			Cid: "a", Type: livekit.TrackType_AUDIO, Source: livekit.TrackSource_MICROPHONE, Encryption: livekit.Encryption_GCM,
		})
		time.Sleep(4 * time.Second)
		if samples, _ := webmFile(t, api.finish(1, id)[0].Location); len(samples) != 1 {
			t.Errorf("the file has %d tracks", len(samples))
		}
	})
}

// If the only node that serves a room is overloaded, another node records it.
func TestRecordingAvoidsOverloadedNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 93, 20*time.Millisecond, "paris", "lyon")
		c.Join("paris", "standup", "ann").PublishVideo(1, 30, 100)
		c.Nodes["paris"].CPU.Store(85)
		time.Sleep(15 * time.Second)
		api := c.recorder("paris")
		id := api.record(&livekit.EncodedFileOutput{Filepath: "1"})
		time.Sleep(5 * time.Second)
		f := api.finish(1, id)[0]
		if _, length := webmFile(t, f.Location); length < 4*time.Second || !strings.HasPrefix(f.Location, c.Nodes["lyon"].options.Config.DataDir) {
			t.Errorf("%s has %v", f.Location, length)
		}
	})
}
