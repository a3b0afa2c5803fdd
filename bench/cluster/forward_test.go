package cluster

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/node/auth"
	"maille/proto/livekit"
)

// A speaker appears in a second room, whose only viewer is in another region, and still does after the
// speaker's node has sent her to another one.
func TestForwardParticipant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 95, 20*time.Millisecond, "paris", "lyon", "brest")
		ann := c.mover("paris", "ann")
		cleo := c.Join("lyon", "overflow", "cleo")
		sound := ann.PublishAudio(20)
		picture := ann.PublishVideo(2, 20, 800)
		api := c.backend("brest", &auth.Grants{RoomAdmin: true, Room: "standup", DestinationRoom: "overflow"})
		forward := &livekit.ForwardParticipantRequest{Room: "standup", Identity: "ann", DestinationRoom: "overflow"}
		for range 2 { // again changes nothing
			api.do("RoomService/ForwardParticipant", forward, new(livekit.ForwardParticipantResponse))
		}
		c.Join("paris", "standup", "cleo")
		for identity, want := range map[string]string{"nobody": "not_found", "cleo": "already_exists"} {
			q := &livekit.ForwardParticipantRequest{Room: "standup", Identity: identity, DestinationRoom: "overflow"}
			if code := api.call("RoomService/ForwardParticipant", q, new(livekit.ForwardParticipantResponse)); code != want {
				t.Errorf("forwarding %s: %q, want %q", identity, code, want)
			}
		}
		sees := func(source livekit.TrackSource, packets uint64) {
			t.Helper()
			cleo.WaitPackets(cleo.sidOf("ann", source), packets)
		}
		sees(livekit.TrackSource_MICROPHONE, 50)
		sees(livekit.TrackSource_CAMERA, 50)
		there := cleo.Participants()["ann"]
		if there.Sid == ann.Join().Participant.Sid || !slices.Contains(there.KindDetails, livekit.ParticipantInfo_FORWARDED) {
			t.Errorf("ann in the second room: %v", there)
		}
		cleo.Wait("ann's voice", func() bool { return cleo.Speaking(there.Sid) })

		api.do("RoomService/UpdateParticipant", &livekit.UpdateParticipantRequest{Room: "standup", Identity: "ann", Name: "Ann"}, new(livekit.ParticipantInfo))
		cleo.Wait("ann's name", func() bool { return cleo.Participants()["ann"].GetName() == "Ann" })
		ann.Mute(sound.Info.Sid, true)
		cleo.Wait("ann's mute", func() bool { return cleo.Participants()["ann"].GetTracks()[0].GetMuted() })

		time.Sleep(time.Second) // her newest token names her tracks
		simulate(t, ann, &livekit.SimulateScenario{Scenario: &livekit.SimulateScenario_Migration{Migration: true}})
		<-ann.Left()
		again := c.goOn("paris", ann)
		for _, p := range []*client.Published{sound, picture} {
			p.Stop() // both clients would send on the same track
			again.Republish(p)
		}
		cleo.Wait("ann from another node", func() bool {
			p := cleo.Participants()["ann"]
			return p.GetSid() != there.Sid && len(p.GetTracks()) == 2
		})
		sees(livekit.TrackSource_CAMERA, 50)

		overflow := c.backend("paris", &auth.Grants{RoomAdmin: true, Room: "overflow"})
		about := &livekit.RoomParticipantIdentity{Room: "overflow", Identity: "ann"}
		if code := overflow.call("RoomService/UpdateParticipant", &livekit.UpdateParticipantRequest{Room: "overflow", Identity: "ann", Name: "A"}, new(livekit.ParticipantInfo)); code != "failed_precondition" {
			t.Errorf("another name in the second room: %q", code)
		}
		overflow.do("RoomService/RemoveParticipant", about, new(livekit.RemoveParticipantResponse))
		cleo.Wait("ann's end", func() bool { return cleo.Participants()["ann"] == nil })
		if err := again.Err(); err != nil {
			t.Errorf("ann in her own room: %v", err)
		}

		api.do("RoomService/ForwardParticipant", forward, new(livekit.ForwardParticipantResponse))
		sees(livekit.TrackSource_CAMERA, 50)
		again.Close()
		cleo.Wait("ann's end", func() bool { return cleo.Participants()["ann"] == nil })
	})
}

// The node of a speaker vanishes. When she continues on another one, the second room sees her again.
func TestForwardedParticipantOutlivesHerNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 96, 20*time.Millisecond, "paris", "lyon", "brest")
		ann := c.mover("paris", "ann")
		c.Join("lyon", "standup", "bob")
		cleo := c.Join("brest", "overflow", "cleo")
		sound := ann.PublishAudio(20)
		api := c.backend("brest", &auth.Grants{RoomAdmin: true, Room: "standup", DestinationRoom: "overflow"})
		api.do("RoomService/ForwardParticipant", &livekit.ForwardParticipantRequest{
			Room: "standup", Identity: "ann", DestinationRoom: "overflow",
		}, new(livekit.ForwardParticipantResponse))
		before := cleo.sidOf("ann", livekit.TrackSource_MICROPHONE)
		time.Sleep(time.Second) // her newest token names her track
		c.Kill("paris")
		time.Sleep(15 * time.Second) // until her client misses the answers to its pings
		again := c.goOn("lyon", ann)
		sound.Stop()
		again.Republish(sound)
		cleo.Wait("ann from another node", func() bool {
			tracks := cleo.Participants()["ann"].GetTracks()
			return len(tracks) == 1 && tracks[0].Sid != before && cleo.Packets(tracks[0].Sid) >= 50
		})
	})
}
