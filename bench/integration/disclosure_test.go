package integration

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/node/config"
	"maille/proto/livekit"
	"maille/relay/track"
)

func (c *Cluster) awaitEmptyCluster() {
	c.waitFor(5*time.Minute, "the room to close", func() bool {
		time.Sleep(5 * time.Second)
		return len(c.listRooms("paris")) == 0
	})
	time.Sleep(2 * propagation)
}

func startHearing(t *testing.T, seed uint64, nodes ...string) (c *Cluster, chair, candidate *visitor) {
	c = StartWith(t, seed, 10*time.Millisecond, enableMeetings, nodes...)
	m := c.createMeeting("paris", "link")
	chair = c.visit("paris", "Chair", m.HostLink).enters("host")
	candidate = c.visit(nodes[len(nodes)-1], "Karim", m.GuestLink).enters("guest")
	chair.act("hold", object{"identity": candidate.ownIdentity, "name": "Karim"})
	return c, chair, candidate
}

func TestHoldOutlastsARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, chair, candidate := startHearing(t, 9001, "paris")
		c.Part()
		c.crashAndRestart("paris", time.Second)
		c.awaitEmptyCluster()
		candidate.gets("approval")
		if names, _ := chair.queue(); !slices.Equal(names, []string{"Karim"}) {
			t.Errorf("the host's list has %q", names)
		}
	})
}

// A new subscriber usually gets the frames since the last keyframe, from its own node or over the link.
func TestStoredVideoStaysInTheClosedSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, chair, candidate := startHearing(t, 9002, "paris", "lyon")
		camera := chair.PublishVideo(1, 5, 200).Info.Sid
		_, ids := chair.queue()
		admitted := time.Now()
		chair.expect("", "POST admit", object{"ids": ids})
		time.Sleep(100 * time.Millisecond) // for the decision to reach Lyon
		back, err := c.Connect("lyon", client.Options{Token: candidate.gets("guest").firstToken}, "")
		check(t, err)
		c.waitFor(track.ReplayAge+time.Second, "video", func() bool { return back.Packets(camera) > 0 })
		if after := time.Since(admitted); after < track.ReplayAge {
			t.Errorf("video starts %v after the admission, with frames that can be %v old", after, track.ReplayAge)
		}
	})
}

// The only route between the room's two regions passes through a third.
func TestAnswersStayInTheRoomsRegions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 9003, 10*time.Millisecond, func(cfg *config.Config) {
			cfg.RoomRegions = config.RoomRegions{"secret": {"paris", "lyon"}}
		}, "paris", "lyon", "brest")
		c.Join("lyon", "secret", "ann")
		c.Join("lyon", "public", "ann")
		time.Sleep(time.Minute)
		expect := func(room string, want bool) {
			t.Helper()
			who := &livekit.RoomParticipantIdentity{Room: room, Identity: "ann"}
			code := c.adminOf("paris", room).call("RoomService/GetParticipant", who, new(livekit.ParticipantInfo))
			inHistory := c.recorded(room)["ann"] != nil
			if inHistory != want || code != map[bool]string{false: "unavailable"}[want] {
				t.Errorf("%s: the API answers %q, and the history has Ann: %t", room, code, inHistory)
			}
		}
		expect("secret", true)
		c.Net.Cut("node-paris", "node-lyon")
		time.Sleep(10 * time.Second)
		expect("public", true)
		expect("secret", false)
	})
}
