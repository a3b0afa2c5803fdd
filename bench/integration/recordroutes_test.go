package integration

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/webrtc/v4"
	"google.golang.org/protobuf/encoding/protojson"

	"maille/bench/encoded"
	"maille/proto/livekit"
)

// Four participants play a tone in turn, 2 s apart. Ann is routed to the left channel and Cleo to the right. Bob matches
// a route too, but a later one excludes him. Dan matches none, so capture_all puts him on both channels.
func TestAudioRoutes(t *testing.T) {
	encoded.Need(t)
	tone, path := encoded.Make(t, webrtc.MimeTypeOpus, time.Second), filepath.Join(t.TempDir(), "room.ogg")
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 96, 20*time.Millisecond, "paris")
		var plays []func()
		for _, name := range []string{"ann", "bob", "cleo", "dan"} {
			plays = append(plays, publish(c.Join("paris", "standup", name), webrtc.MimeTypeOpus, tone))
		}
		request, started := new(livekit.StartEgressRequest), new(livekit.EgressInfo)
		check(t, protojson.Unmarshal([]byte(`{"roomName": "standup", "outputs": [{"file": {"filepath": "room.ogg"}}],
			"media": {"audio": {"captureAll": true, "routes": [
				{"participantIdentity": "ann", "channel": "AUDIO_CHANNEL_LEFT"},
				{"participantIdentity": "ann", "channel": "AUDIO_CHANNEL_RIGHT"},
				{"participantIdentity": "bob"},
				{"participant_identity": "cleo", "channel": 2},
				{"participantKind": "SIP", "exclude": true},
				{"participantIdentity": "bob", "exclude": true}]}}}`), request))
		api := c.recorder("paris")
		api.do("Egress/StartEgress", request, started)
		time.Sleep(time.Second)
		for _, play := range plays {
			play()
			time.Sleep(time.Second)
		}
		copyRecording(t, api.finish(1, started.EgressId)[0], path)
	})
	for side, want := range []string{"[1s 7s]", "[5s 7s]"} {
		one := filepath.Join(t.TempDir(), "side.wav")
		if out, err := exec.CommandContext(t.Context(), "ffmpeg", "-v", "error", "-i", path, "-af", fmt.Sprintf("pan=mono|c0=c%d", side), one).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		got := encoded.Tones(t, one)
		for i := range got {
			got[i] = got[i].Round(time.Second)
		}
		if fmt.Sprint(got) != want {
			t.Errorf("channel %d has tones at %v, want %s", side, got, want)
		}
	}
}
