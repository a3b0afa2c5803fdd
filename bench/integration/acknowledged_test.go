package integration

import (
	"maps"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/bench/load/client"
	"maille/node/auth"
	"maille/proto/livekit"
)

// The server API changes sessions whose clients have no signalling connection, and their node fails immediately
// afterwards. The clients return with the tokens from before the calls.
func TestAcknowledgedCallsSurvive(t *testing.T) {
	for _, tt := range fasttest.Sample(2, []struct {
		name    string
		regions string // a restricted room relies on its standby alone
		rejoin  bool
		fail    func(*Cluster)
	}{
		{"resume after a crash", "paris,lyon,brest", false, func(c *Cluster) { c.Crash("paris") }},
		{"full reconnect after a crash", "paris,lyon,brest", true, func(c *Cluster) { c.Crash("paris") }},
		{"full reconnect after a stop", "paris,lyon,brest", true, func(c *Cluster) { c.Stop(c.Nodes["paris"]) }},
		{"the standby fails later", "paris,lyon,brest", false, func(c *Cluster) { c.Crash("paris"); time.Sleep(time.Second); c.Crash("lyon") }},
		{"the standby fails too", "", false, func(c *Cluster) { c.Crash("paris"); c.Crash("lyon") }},
	}) {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				const room = "board" // its first choice of standby is lyon
				c := Start(t, 91, 10*time.Millisecond, "paris", "lyon", "brest")
				join := func(identity string) *Client {
					return c.join("paris", "paris", "", client.Options{Token: c.Token(regionClaims(room, identity, tt.regions)), SDK: livekit.ClientInfo_JS})
				}
				ann, bob := join("ann"), join("bob")
				voice := ann.PublishAudio(20)
				api := c.backend("paris", &auth.Grants{RoomAdmin: true, Room: room, DestinationRoom: "side"})
				update := &livekit.UpdateParticipantRequest{Room: room, Identity: "ann", Attributes: map[string]string{"role": "admin", "team": "red"}}
				api.do("RoomService/UpdateParticipant", update, new(livekit.ParticipantInfo))
				time.Sleep(time.Second)
				ann.Cut()
				bob.Cut()
				time.Sleep(100 * time.Millisecond)

				update.Name, update.Metadata, update.Attributes = "Guest", "demoted", map[string]string{"role": ""}
				update.Permission = &livekit.ParticipantPermission{CanPublish: true, CanSubscribe: true}
				api.do("RoomService/UpdateParticipant", update, new(livekit.ParticipantInfo))
				api.do("RoomService/MutePublishedTrack", &livekit.MuteRoomTrackRequest{Room: room, Identity: "ann", TrackSid: voice.Info.Sid, Muted: true}, new(livekit.MuteRoomTrackResponse))
				api.do("RoomService/MoveParticipant", &livekit.MoveParticipantRequest{Room: room, Identity: "bob", DestinationRoom: "side"}, new(livekit.MoveParticipantResponse))
				tt.fail(c)
				time.Sleep(300 * time.Millisecond)

				again := client.Options{Token: ann.Token(), SDK: livekit.ClientInfo_JS}
				if tt.rejoin {
					voice = c.join("brest", "brest", "", again).PublishAudio(20)
				} else {
					again.After = ann.Client
					c.join("brest", "brest", "", again).Republish(voice)
				}
				host := c.Join("brest", room, "host")
				time.Sleep(time.Second)
				got := host.Participants()["ann"]
				if got.GetName() != "Guest" || got.Metadata != "demoted" || got.Permission.CanPublishData || !maps.Equal(got.Attributes, map[string]string{"team": "red"}) {
					t.Errorf("the update was undone: %v", got)
				}
				if len(got.GetTracks()) != 1 || !got.Tracks[0].Muted || host.Packets(voice.Info.Sid) > 0 {
					t.Errorf("the host received %d packets of %v", host.Packets(voice.Info.Sid), got.GetTracks())
				}
				if name := c.join("brest", "brest", "", client.Options{Token: bob.Token()}).Join().Room.Name; name != "side" {
					t.Errorf("the moved participant is in room %q", name)
				}
			})
		})
	}
}

// An isolated node acknowledges a call only if the client has received the change.
func TestIsolatedNodeAcknowledges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 92, 10*time.Millisecond, "paris", "lyon")
		c.Join("paris", "standup", "ann")
		bob := c.Join("paris", "standup", "bob")
		time.Sleep(time.Second)
		if shown := c.Show("lyon", "standup"); len(shown.Nodes) != 1 {
			t.Errorf("the standby is shown: %v", shown)
		}
		bob.Cut()
		c.Kill("lyon")
		for identity, want := range map[string]string{"ann": "", "bob": "unavailable"} {
			q := &livekit.UpdateParticipantRequest{Room: "standup", Identity: identity, Name: "Guest"}
			if got := c.adminOf("paris", "standup").call("RoomService/UpdateParticipant", q, new(livekit.ParticipantInfo)); got != want {
				t.Errorf("%s: error %q, want %q", identity, got, want)
			}
		}
	})
}

// Agents and recorders receive all audio, but not what a client sends after the server API has muted it.
func TestRemoteMuteReachesNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 93, 10*time.Millisecond, "paris", "lyon")
		ann := c.Join("paris", "standup", "ann")
		sid := ann.PublishAudio(20).Info.Sid
		listeners := make(map[string]*Client)
		for kind, node := range map[string]string{"agent": "paris", "egress": "lyon", "standard": "paris"} {
			claims := defaultClaims(kind, "standup")
			claims.Kind = kind
			listeners[kind] = c.JoinAs(node, claims)
			listeners[kind].WaitPackets(sid, 10)
		}
		q := &livekit.MuteRoomTrackRequest{Room: "standup", Identity: "ann", TrackSid: sid, Muted: true}
		c.adminOf("paris", "standup").do("RoomService/MutePublishedTrack", q, new(livekit.MuteRoomTrackResponse))
		ann.Mute(sid, true) // confirms, and keeps sending
		time.Sleep(200 * time.Millisecond)
		for kind, l := range listeners {
			before := l.Packets(sid)
			time.Sleep(time.Second)
			if n := l.Packets(sid) - before; n > 0 {
				t.Errorf("%s: %d packets while muted", kind, n)
			}
		}
		ann.Mute(sid, false)
		for _, l := range listeners {
			l.More(sid, 20)
		}
		if n := listeners["standard"].Track(sid).Gaps.Load(); n > 0 {
			t.Errorf("%d muted packets count as lost", n)
		}
	})
}
