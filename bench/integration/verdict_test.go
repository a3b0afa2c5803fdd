package integration

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/bench/load/client"
	"maille/bench/sim"
	"maille/node/config"
	sessionspb "maille/proto/sessions"
)

// recorded returns the latest session of each identity in a room.
func (c *Cluster) recorded(room string) map[string]*sessionspb.Session {
	c.t.Helper()
	res, err := c.Nodes["paris"].Node.Admin().ListSessions(c.t.Context(), &sessionspb.ListRequest{Room: room})
	check(c.t, err)
	out := make(map[string]*sessionspb.Session)
	for _, s := range res.Sessions {
		if out[s.Identity] == nil {
			out[s.Identity] = s
		}
	}
	return out
}

func (c *Cluster) recordedSamples(s *sessionspb.Session) []*sessionspb.Sample {
	c.t.Helper()
	res, err := c.Nodes["paris"].Node.Admin().ShowSession(c.t.Context(), &sessionspb.ShowRequest{Sid: s.GetSid()})
	check(c.t, err)
	return res.Samples
}

func (c *Cluster) expectVerdict(s *sessionspb.Session, want string) {
	c.t.Helper()
	if v := s.GetVerdict(); strings.TrimSpace(v.GetCause().String()+" "+v.GetCulprit()) != want {
		c.t.Errorf("%s: got the verdict %v, want %s\nsamples: %v", s.GetIdentity(), v, want, c.recordedSamples(s))
	}
}

// Ada publishes in Paris. Bob subscribes in Lyon, and Eve in Paris.
func TestVerdictNamesTheCause(t *testing.T) {
	if testing.Short() {
		t.Skip("holds eight meetings")
	}
	const ada, bob, delay = "client-1", "client-2", 20 * time.Millisecond
	lossy, narrow := sim.Path{Delay: delay, Loss: 0.3}, sim.Path{Delay: delay, Rate: 150e3, Queue: 8000}
	path := func(from, to string, p sim.Path) func(*Cluster) {
		return func(c *Cluster) { c.Net.OneWay(from, to, p) }
	}
	uplink := [3]string{"UPLINK ada", "SPEAKER_UPLINK ada", "SPEAKER_UPLINK ada"}
	onlyBob := func(verdict string) [3]string { return [3]string{"NONE", verdict, "NONE"} }
	for name, tt := range fasttest.SampleMap("congested link", map[string]struct {
		video  bool
		impair func(*Cluster)
		want   [3]string
	}{
		"healthy":               {true, func(*Cluster) {}, onlyBob("NONE")},
		"lossy uplink":          {true, path(ada, "node-paris", lossy), uplink},
		"lossy uplink, audio":   {false, path(ada, "node-paris", lossy), uplink},
		"lossy downlink":        {true, path("node-lyon", bob, lossy), onlyBob("DOWNLINK bob")},
		"lossy downlink, audio": {false, path("node-lyon", bob, lossy), onlyBob("DOWNLINK bob")},
		"congested downlink":    {true, path("node-lyon", bob, narrow), onlyBob("DOWNLINK bob")},
		"congested link":        {true, path("paris", "lyon", sim.Path{Delay: delay, Rate: 250e3}), onlyBob("REGION_LINK paris to lyon")},
		"overloaded node":       {true, func(c *Cluster) { c.Nodes["lyon"].PacketWait.Store(int64(time.Second)) }, onlyBob("NODE_OVERLOAD lyon")},
	}) {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := Start(t, 46, delay, "paris", "lyon")
				speaker := c.Join("paris", "call", "ada")
				c.Join("lyon", "call", "bob")
				c.Join("paris", "call", "eve")
				if speaker.PublishAudio(20); tt.video {
					speaker.PublishVideo(3, 30, cameraSize)
				}
				time.Sleep(3 * time.Second)
				tt.impair(c)
				time.Sleep(17 * time.Second)
				c.Part()
				time.Sleep(time.Second)
				sessions := c.recorded("call")
				for i, identity := range []string{"ada", "bob", "eve"} {
					c.expectVerdict(sessions[identity], tt.want[i])
					for _, s := range c.recordedSamples(sessions[identity]) {
						if s.DownLossPermille > 0 && !strings.HasPrefix(tt.want[i], "DOWNLINK") {
							t.Errorf("%s has a lossless downlink, but got the sample %v", identity, s)
						}
					}
				}
			})
		})
	}
}

func TestSessionRecordsItsConnection(t *testing.T) {
	inBothModes(t, func(t *testing.T, start starter) {
		c := start(47, 20*time.Millisecond, "paris", "lyon")
		idle := c.Join("paris", "alone", "idle", "lyon")
		time.Sleep(12 * time.Second)
		idle.Resume()
		time.Sleep(time.Second)
		c.Part()
		time.Sleep(time.Second)

		s := c.recorded("alone")["idle"]
		got := fmt.Sprintln(s.Client.Sdk, s.Prefix, s.Transport, s.DtlsVersion, s.KeyExchange, s.EntryNode, s.Node, s.Placement, s.Resumes, s.LeaveReason)
		if want := "go 10.1.0.0/24 udp 1.2 X25519 paris lyon hint 1 CLIENT_INITIATED\n"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
		if len(s.JoinSteps) != 4 || s.JoinSteps[2].DurationMs < 40 || s.JoinSteps[3].DurationMs < 40 {
			t.Errorf("got the steps %v, want four, of which ICE and DTLS take at least a round trip", s.JoinSteps)
		}
		for _, sample := range c.recordedSamples(s)[:2] {
			if sample.RttMs < 40 || sample.RttMs > 45 {
				t.Errorf("a client without tracks has an RTT of %d ms, want 40", sample.RttMs)
			}
		}
	})
}

func TestSessionsOfWhipAndWhep(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 48, 20*time.Millisecond, "paris", "lyon")
		encoder, _, err := client.Publish(t.Context(), c.whipOptions("paris", "show", "whip", "/whip/v1"), 3, 30, 800, nil)
		check(t, err)
		player, err := client.Watch(t.Context(), c.whipOptions("lyon", "show", "whep", "/whep/v1"))
		check(t, err)
		time.Sleep(11 * time.Second)
		check(t, player.Close(t.Context()))
		check(t, encoder.Close(t.Context()))
		sessions := c.recorded("show")
		for _, protocol := range []string{"whip", "whep"} {
			if c.expectVerdict(sessions[protocol], "NONE"); sessions[protocol].GetClient().GetSdk() != protocol {
				t.Fatalf("got the session %v, want the SDK %s", sessions[protocol], protocol)
			}
		}
		up, down := c.recordedSamples(sessions["whip"])[1], c.recordedSamples(sessions["whep"])[1]
		if up.UpKbps < 336 || down.DownKbps < 192 || down.DownKbps > up.UpKbps || down.LayerWanted != 3 || down.LayerSent != 3 {
			t.Errorf("want all layers from the encoder, and the highest to the player:\n%v\n%v", up, down)
		}
		if down.LinkPeer != "paris" || down.LinkRttMs < 40 {
			t.Errorf("the player's sample lacks the link from paris: %v", down)
		}
	})
}

func TestVerdictOnBlockedUDPAndRefusal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 49, 0, func(cfg *config.Config) { cfg.TURN.TCP, cfg.Room.MaxParticipants = 3478, 2 }, "paris")
		c.Net.Drop(func(_, _ netip.AddrPort, _ []byte) bool { return true })
		c.JoinWith("paris", "call", "relayed", client.Options{Relay: true})
		o := c.whipOptions("paris", "call", "blocked", "/whip/v1")
		encoder, _, err := client.Publish(t.Context(), o, 1, 1, 100, nil)
		check(t, err)
		defer encoder.Close(t.Context())
		time.Sleep(30 * time.Second)
		c.JoinWith("paris", "call", "second", client.Options{Relay: true})
		if _, err := c.Connect("paris", client.Options{Token: c.Token(defaultClaims("third", "call"))}, ""); err == nil {
			t.Fatal("a full room admitted a participant")
		}
		sessions := c.recorded("call")
		c.expectVerdict(sessions["relayed"], "UDP_BLOCKED relayed")
		c.expectVerdict(sessions["blocked"], "UDP_BLOCKED")
		c.expectVerdict(sessions["third"], "JOIN_REFUSED")
		if s := sessions["relayed"]; s.Transport != "turn" || s.Prefix != "10.1.0.0/24" {
			t.Errorf("got %s from %s, want turn from the client's own network", s.Transport, s.Prefix)
		}
	})
}
