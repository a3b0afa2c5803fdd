package integration

import (
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/node"
	"maille/node/config"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
)

// isDetoured reports whether a packet for a link port has the header of package detour.
func isDetoured(to netip.AddrPort, b []byte) bool { return to.Port() == linkPort && b[0]&0xc0 == 0 }

// withoutDetours drops the packets of every detour.
func (c *Cluster) withoutDetours() {
	c.Net.Drop(func(_, to netip.AddrPort, b []byte) bool { return isDetoured(to, b) })
}

func (c *Cluster) hasProblem(asked, text string) bool {
	return slices.ContainsFunc(c.Status(asked).Problems, func(p *adminpb.Problem) bool {
		return strings.Contains(p.Node+" "+p.Text+" "+p.Next, text)
	})
}

// hears reports whether a page plays a participant's audio.
func (p *retryingPage) hears(identity string) bool {
	v, _ := p.View()
	return slices.Contains(v.Hears, identity)
}

// talk opens pages for Ann in Paris and Bob in Lyon, and waits until Bob hears Ann.
func (c *Cluster) talk(room string) (ann, bob *retryingPage) {
	ann, bob = c.openPage(room, "ann", 1, "paris", "paris"), c.openPage(room, "bob", 2, "lyon", "lyon")
	time.Sleep(2 * time.Second)
	ann.Publish()
	c.waitFor(waitTimeout, "audio", func() bool { return bob.hears("ann") })
	return ann, bob
}

func TestMeetingAndAPICrossBrokenPath(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 7501, 20*time.Millisecond, "paris", "lyon", "brest")
		ann, bob := c.Join("paris", "pair", "ann"), c.Join("lyon", "pair", "bob")
		audio := ann.PublishAudio(20)
		bob.WaitPackets(audio.Info.Sid, 50)
		c.Net.Cut("node-paris", "node-lyon")
		time.Sleep(2 * time.Second)
		bob.More(audio.Info.Sid, 10)
		if gap := time.Duration(bob.Track(audio.Info.Sid).Longest.Load()); gap > time.Second {
			t.Errorf("no audio for %v", gap)
		}
		mute := &livekit.MuteRoomTrackRequest{Room: "pair", Identity: "ann", TrackSid: audio.Info.Sid, Muted: true}
		code := c.adminOf("lyon", "pair").call("RoomService/MutePublishedTrack", mute,
			new(livekit.MuteRoomTrackResponse))
		if code != "" {
			t.Errorf("muting across the cut: %s", code)
		}
		proxied := c.Join("lyon", "pair", "cleo", "paris")
		proxied.Wait("bob", func() bool { return proxied.Participants()["bob"] != nil })
		if !c.hasProblem("lyon", "between lyon and paris carries no packets: the link passes through brest") {
			t.Errorf("problems: %v", c.Status("lyon").Problems)
		}
	})
}

// The only detour is outside the room's regions, so its participants gather on one node instead.
func TestRestrictedRoomGathersInsteadOfTakingDetour(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 7502, 20*time.Millisecond, func(cfg *config.Config) {
			cfg.RoomRegions = map[string][]string{"secret": {"paris", "lyon"}}
		}, "paris", "lyon", "brest")
		ann, bob := c.talk("secret")
		c.Net.Cut("node-paris", "node-lyon")
		time.Sleep(1500 * time.Millisecond)
		c.waitFor(10*time.Second, "audio", func() bool { return bob.hears("ann") })
		if len(ann.attempts()) == 1 {
			t.Error("Ann's audio passed through Brest")
		}
		time.Sleep(3 * time.Second)
		ann.expect(true, "paris", "lyon")
		bob.expect(true, "lyon")
	})
}

func TestFaultOfAllNodesLeavesThemReady(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 7503, 20*time.Millisecond, "paris", "lyon", "brest")
		_, bob := c.talk("standup")
		var all atomic.Bool
		lyon, _ := netip.AddrFromSlice(c.Nodes["lyon"].Host.IP().To4())
		c.Net.Drop(func(from, to netip.AddrPort, _ []byte) bool {
			link := from.Port() == linkPort || to.Port() == linkPort
			return link && (all.Load() || from.Addr() == lyon || to.Addr() == lyon)
		})
		ready := func() (names []string) {
			time.Sleep(8 * time.Second)
			for _, name := range []string{"brest", "lyon", "paris"} {
				if status, _ := c.get(name, "/readyz"); status == http.StatusOK {
					names = append(names, name)
				}
			}
			return names
		}
		if got := ready(); !slices.Equal(got, []string{"brest", "paris"}) || !bob.hears("ann") {
			t.Errorf("without Lyon's links, %v are ready, and Bob was on %v", got, bob.attempts())
		}
		all.Store(true)
		if got := ready(); len(got) != 3 || !bob.hears("ann") {
			t.Errorf("without any links, %v are ready, and Bob was on %v", got, bob.attempts())
		}
	})
}

// A partition ends when the others have declared Paris dead, but before Paris has given up on them. It can then call
// them long before gossip tells them that it is back.
func TestEndOfPartitionMovesNobody(t *testing.T) {
	const gossipPort = 7946
	for _, length := range []time.Duration{2500 * time.Millisecond, 3 * time.Second, 3500 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			c := Start(t, 7506, 20*time.Millisecond, "paris", "lyon", "brest")
			ann, bob := c.Join("paris", "standup", "ann"), c.Join("lyon", "standup", "bob")
			c.Join("brest", "standup", "cleo")
			ann.OpenData()
			c.Net.Cut("node-paris", "node-lyon")
			c.Net.Cut("node-paris", "node-brest")
			time.Sleep(length)
			c.Net.Drop(func(_, to netip.AddrPort, _ []byte) bool { return to.Port() == gossipPort })
			c.Net.Heal("node-paris", "node-lyon")
			c.Net.Heal("node-paris", "node-brest")
			time.Sleep(4 * time.Second)
			c.Net.Drop(nil)
			time.Sleep(20 * time.Second) // includes a full gossip sync
			ann.SendData(true, []byte("still here"))
			bob.Wait("Ann's message", func() bool { return len(bob.Data()) == 1 })
		})
	}
}

func TestPartitionTellsWhoIsUnheard(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 7504, 20*time.Millisecond, "paris", "lyon", "brest")
		shown := &qualityObserver{sid: make(map[string]livekit.ConnectionQuality)}
		ann := c.Join("paris", "pair", "ann")
		bob := c.JoinWith("lyon", "pair", "bob", client.Options{OnSignal: shown.onSignal})
		bob.WaitPackets(ann.PublishAudio(20).Info.Sid, 50)
		sid := bob.Participants()["ann"].Sid
		c.Net.Cut("node-lyon", "node-paris")
		c.Net.Cut("node-lyon", "node-brest")
		c.waitFor(4*time.Second, "Ann to be shown as lost", func() bool {
			quality, _ := shown.of(sid)
			return quality == livekit.ConnectionQuality_LOST
		})
		time.Sleep(10 * time.Second)
		if !c.hasProblem("lyon", "no leader") || c.hasProblem("lyon", "recover") {
			t.Errorf("problems: %v", c.Status("lyon").Problems)
		}
	})
}

func TestSlowClockAcceptsTokensAndShowsGuests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := start(t, 7505, 20*time.Millisecond, func(o *node.Options) {
			if o.Config.Meetings.Enabled = true; o.Config.Name == "lyon" {
				o.ClockOffset = -2 * time.Minute
			}
		}, "paris", "lyon", "brest")
		time.Sleep(3 * time.Second)
		c.Join("lyon", "standup", "ann")
		m := c.createMeeting("paris", "waiting_room")
		host := c.visit("paris", "Host", m.HostLink).enters("host")
		guest := c.visit("lyon", "Eve", m.GuestLink).gets("approval")
		time.Sleep(propagation)
		host.answer("admit", "Eve")
		guest.enters("guest")
		if !c.hasProblem("paris", "lyon its clock is 2m0s behind") {
			t.Errorf("problems: %v", c.Status("paris").Problems)
		}
	})
}
