package integration

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/bench/sim"
	"maille/node/auth"
	"maille/proto/livekit"
)

// A speaker is forwarded to a second room whose only viewer is in another region. Forwarding continues after the
// speaker migrates to another node.
func TestForwardParticipant(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 95, 20*time.Millisecond, "paris", "lyon", "brest")
		ann := c.joinMigratable("paris", "ann")
		cleo := c.Join("lyon", "overflow", "cleo")
		audio := ann.PublishAudio(20)
		video := ann.PublishVideo(2, 20, 800)
		api := c.backend("brest", &auth.Grants{RoomAdmin: true, Room: "standup", DestinationRoom: "overflow"})
		forward := &livekit.ForwardParticipantRequest{Room: "standup", Identity: "ann", DestinationRoom: "overflow"}
		for range 2 { // the call is idempotent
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
		ann.Mute(audio.Info.Sid, true)
		cleo.Wait("ann's mute", func() bool { return cleo.Participants()["ann"].GetTracks()[0].GetMuted() })

		time.Sleep(time.Second) // wait for a refreshed token that lists her tracks
		simulate(t, ann, &livekit.SimulateScenario{Scenario: &livekit.SimulateScenario_Migration{Migration: true}})
		<-ann.Left()
		again := c.resumeVia("paris", ann)
		for _, p := range []*client.Published{audio, video} {
			p.Stop() // otherwise both clients would send on the same track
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
		cleo.Wait("ann to leave", func() bool { return cleo.Participants()["ann"] == nil })
		if err := again.Err(); err != nil {
			t.Errorf("ann in her own room: %v", err)
		}

		api.do("RoomService/ForwardParticipant", forward, new(livekit.ForwardParticipantResponse))
		sees(livekit.TrackSource_CAMERA, 50)
		again.Close()
		cleo.Wait("ann to leave", func() bool { return cleo.Participants()["ann"] == nil })
	})
}

// The node that receives the calls is far from the leader, so it learns of the new room after the response.
func TestForwardedParticipantIsListedAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 95, 2*time.Millisecond, "paris", "lyon", "brest")
		leader, followers := c.Leader()
		home, entry := followers[0], followers[1]
		c.Join(home, "standup", "ann")
		c.Net.Path(leader, entry, sim.Path{Delay: 50 * time.Millisecond})
		time.Sleep(10 * time.Second) // just after an election, a node would ask its peers for an unknown room

		api := c.backend(entry, &auth.Grants{RoomAdmin: true, Room: "standup", DestinationRoom: "overflow"})
		forward := &livekit.ForwardParticipantRequest{Room: "standup", Identity: "ann", DestinationRoom: "overflow"}
		api.do("RoomService/ForwardParticipant", forward, new(livekit.ForwardParticipantResponse))
		list := new(livekit.ListParticipantsResponse)
		c.backend(entry, &auth.Grants{RoomAdmin: true, Room: "overflow"}).
			do("RoomService/ListParticipants", &livekit.ListParticipantsRequest{Room: "overflow"}, list)
		if len(list.Participants) != 1 || list.Participants[0].Identity != "ann" {
			t.Errorf("the second room has %v, want ann", list.Participants)
		}
	})
}

// The node of a forwarded speaker fails. Once she resumes on another node, she reappears in the second room.
func TestForwardedParticipantSurvivesFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 96, 20*time.Millisecond, "paris", "lyon", "brest")
		ann := c.joinMigratable("paris", "ann")
		c.Join("lyon", "standup", "bob")
		cleo := c.Join("brest", "overflow", "cleo")
		audio := ann.PublishAudio(20)
		api := c.backend("brest", &auth.Grants{RoomAdmin: true, Room: "standup", DestinationRoom: "overflow"})
		api.do("RoomService/ForwardParticipant", &livekit.ForwardParticipantRequest{
			Room: "standup", Identity: "ann", DestinationRoom: "overflow",
		}, new(livekit.ForwardParticipantResponse))
		before := cleo.sidOf("ann", livekit.TrackSource_MICROPHONE)
		time.Sleep(time.Second) // wait for a refreshed token that lists her track
		c.Kill("paris")
		time.Sleep(15 * time.Second) // wait for her client's ping timeout
		again := c.resumeVia("lyon", ann)
		audio.Stop()
		again.Republish(audio)
		cleo.Wait("ann from another node", func() bool {
			tracks := cleo.Participants()["ann"].GetTracks()
			return len(tracks) == 1 && tracks[0].Sid != before && cleo.Packets(tracks[0].Sid) >= 50
		})
	})
}
