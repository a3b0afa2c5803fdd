package integration

import (
	"flag"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"maille/bench/load/client"
	"maille/node/auth"
	"maille/proto/livekit"
)

var update = flag.Bool("update", false, "update the golden files")

// TestSignallingGoldens compares all messages that two clients on two nodes receive during a fixed scenario with golden
// files. Any difference is a client-visible protocol change.
func TestSignallingGoldens(t *testing.T) {
	inModes(t, []bool{true, false}, func(t *testing.T, start starter) {
		c := start(31, 20*time.Millisecond, "paris", "lyon")
		time.Sleep(10 * time.Second) // let the new cluster agree on its token key, which triggers a token refresh
		g := newTranscript(t)
		join := func(entry, who string) *Client {
			cl := c.join(entry, entry, "", client.Options{OnSignal: g.onSignal(who), Token: c.Token(&auth.Claims{
				Identity: who, Name: strings.ToUpper(who[:1]) + who[1:], Metadata: who + " of " + entry,
				Video: &auth.Grants{RoomJoin: true, Room: "plan", CanUpdateOwnMetadata: new(true)},
			})})
			g.data(who, cl)
			return cl
		}

		ann := join("paris", "ann")
		g.step("ann joins in paris")
		bob := join("lyon", "bob")
		g.step("bob joins in lyon")

		// Publish silence, so that there are no active speaker updates.
		voice := ann.PublishAudio(127)
		g.step("ann publishes a microphone")
		camera := ann.PublishVideo(3, 30, 1000)
		bob.WaitPackets(camera.Info.Sid, 30)
		g.step("ann publishes a camera in three sizes")

		ann.Mute(voice.Info.Sid, true)
		g.step("ann mutes the microphone")
		ann.Mute(voice.Info.Sid, false)
		g.step("ann unmutes the microphone")

		ann.Send(&livekit.SignalRequest{Message: &livekit.SignalRequest_UpdateMetadata{
			UpdateMetadata: &livekit.UpdateParticipantMetadata{
				RequestId: 7, Metadata: "busy", Name: "Ann B.", Attributes: map[string]string{"hand": "up"},
			},
		}})
		g.step("ann changes name, metadata and an attribute")

		ann.OpenData()
		ann.SendData(true, []byte("hello"))
		ann.SendData(false, []byte("hello, perhaps"))
		ann.SendData(true, []byte("hello bob"), "bob")
		g.step("ann sends data")

		bob.Subscribe(false, camera.Info.Sid)
		g.step("bob unsubscribes from the camera")
		bob.Subscribe(true, camera.Info.Sid)
		g.step("bob subscribes again")
		ann.Resume()
		g.step("ann resumes on another socket")

		check(t, bob.Close())
		g.step("bob leaves")
		check(t, ann.Close())
		g.step("ann leaves")

		name := "two-connections.golden"
		if c.Single {
			name = "one-connection.golden"
		}
		path, got := filepath.Join("testdata", name), g.String()
		if *update {
			check(t, os.MkdirAll("testdata", 0o755))
			check(t, os.WriteFile(path, []byte(got), 0o644))
			return
		}
		want, err := os.ReadFile(path)
		check(t, err)
		if d := cmp.Diff(strings.Split(string(want), "\n"), strings.Split(got, "\n")); d != "" {
			t.Errorf("the conversation changed; if it should, run the test with -update and review the diff of %s:\n%s", path, d)
		}
	})
}
