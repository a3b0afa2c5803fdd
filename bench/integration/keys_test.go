package integration

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/bench/load/client"
	"maille/mesh/gossip"
	"maille/mesh/identity"
	"maille/mesh/view"
	"maille/node/auth"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
)

// changeKey applies a key change like "maille keys" does, and waits until it has reached all nodes.
func (c *Cluster) changeKey(node string, req *adminpb.ChangeKeyRequest) *adminpb.ChangeKeyResponse {
	c.t.Helper()
	out, err := c.Nodes[node].Node.Admin().ChangeKey(c.t.Context(), req)
	check(c.t, err)
	c.waitFor(10*time.Second, "all nodes have the key", func() bool { return c.keys(node).Agreed })
	return out
}

func (c *Cluster) keys(node string) *adminpb.KeysResponse {
	c.t.Helper()
	out, err := c.Nodes[node].Node.Admin().Keys(c.t.Context(), new(adminpb.KeysRequest))
	check(c.t, err)
	return out
}

// joinWithKey tries to join the room with a new token signed with the given API key.
func (c *Cluster) joinWithKey(entry, identity, key, secret string) error {
	token, err := auth.Mint(key, secret, defaultClaims(identity, "standup"), time.Hour)
	check(c.t, err)
	cl, err := c.Connect(entry, client.Options{Token: token}, "")
	if err == nil {
		check(c.t, cl.Close())
	}
	return err
}

// A withdrawn API key admits no new participants. Existing participants stay, even if they reconnect or migrate to
// another node, until the room closes or the key is revoked with immediate effect.
func TestWithdrawnKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 104, 20*time.Millisecond, "paris", "lyon", "brest")
		time.Sleep(2 * time.Second) // let the cluster agree on its own token key
		ann := c.joinMigratable("paris", "ann")
		audio := ann.PublishAudio(20)
		bob := c.joinMigratable("lyon", "bob")
		bob.WaitPackets(audio.Info.Sid, 100)

		lyon := c.Nodes["lyon"].Node.Admin()
		withdraw := &adminpb.ChangeKeyRequest{Action: "withdraw", Kind: "api", Id: apiKey}
		if _, err := lyon.ChangeKey(t.Context(), withdraw); status.Code(err) != codes.FailedPrecondition {
			t.Errorf("the last API key: %v", err)
		}
		next := c.changeKey("lyon", &adminpb.ChangeKeyRequest{Action: "add", Kind: "api"})
		c.changeKey("lyon", withdraw)
		if err := c.joinWithKey("paris", "eve", apiKey, apiSecret); err == nil || !strings.Contains(err.Error(), "HTTP 401") {
			t.Errorf("a new participant with the withdrawn key: %v", err)
		}
		check(t, c.joinWithKey("paris", "dan", next.Id, next.Secret))

		bob.Resume()
		bob.More(audio.Info.Sid, 100)
		check(t, bob.Drop()) // disconnect, in order to rejoin with the latest refreshed token
		bob, err := c.Connect("brest", client.Options{Token: bob.Token()}, "")
		check(t, err)
		bob.WaitPackets(audio.Info.Sid, 100)
		time.Sleep(time.Second) // wait for a refreshed token that lists her track
		simulate(t, ann, &livekit.SimulateScenario{Scenario: &livekit.SimulateScenario_Migration{Migration: true}})
		ann.Ends("MIGRATION RESUME")
		again := c.resumeVia("paris", ann)
		again.Republish(audio)
		bob.More(audio.Info.Sid, 100)
		ann.Drop()
		if conflicts := c.Status("brest").Nodes[0].KeyConflicts; len(conflicts) != 1 || !strings.Contains(conflicts[0], apiKey) {
			t.Errorf("conflicts with the configuration: %v", conflicts)
		}
		token := bob.Token()
		cleo, err := c.Connect("brest", client.Options{Token: c.tokenIn("retro", next)}, "")
		check(t, err)

		withdraw.Now = true
		c.changeKey("brest", withdraw)
		again.Ends("PARTICIPANT_REMOVED DISCONNECT")
		bob.Ends("PARTICIPANT_REMOVED DISCONNECT")
		if _, err := c.Connect("lyon", client.Options{Token: token}, ""); err == nil {
			t.Error("bob is back although his key has ended")
		}
		cleo.Stays()

		// A key that was withdrawn by mistake can be restored.
		if back := c.changeKey("paris", &adminpb.ChangeKeyRequest{Action: "add", Kind: "api", Id: apiKey}); !back.Restored || back.Secret != "" {
			t.Errorf("made valid again: %v", back)
		}
		check(t, c.joinWithKey("lyon", "eve", apiKey, apiSecret))
	})
}

func (c *Cluster) tokenIn(room string, key *adminpb.ChangeKeyResponse) string {
	token, err := auth.Mint(key.Id, key.Secret, defaultClaims("cleo", room), time.Hour)
	check(c.t, err)
	return token
}

// After an API key is withdrawn, the tokens of participants who joined with that key are not valid for a later meeting
// in the same room.
func TestWithdrawnKeyEndsWithTheMeeting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 105, 20*time.Millisecond, "paris", "lyon")
		time.Sleep(2 * time.Second)
		ann := c.Join("paris", "standup", "ann")
		time.Sleep(time.Second)
		next := c.changeKey("paris", &adminpb.ChangeKeyRequest{Action: "add", Kind: "api"})
		c.changeKey("paris", &adminpb.ChangeKeyRequest{Action: "withdraw", Kind: "api", Id: apiKey})
		_, err := c.Nodes["paris"].Node.Admin().CloseRoom(t.Context(), &adminpb.CloseRoomRequest{Room: "standup"})
		check(t, err)
		ann.Ends("ROOM_DELETED DISCONNECT")
		check(t, c.joinWithKey("paris", "bob", next.Id, next.Secret))
		if _, err := c.Connect("paris", client.Options{Token: ann.Token()}, ""); err == nil {
			t.Error("ann joined the next meeting with a withdrawn key")
		}
	})
}

// Rotating the gossip key during a meeting causes no packet loss. Afterwards the old key is rejected, but a node that
// has only the old key can obtain the new one by presenting its certificate.
func TestRotateGossipKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 106, 20*time.Millisecond, "paris", "lyon", "brest")
		time.Sleep(2 * time.Second)
		ann := c.Join("paris", "standup", "ann")
		audio := ann.PublishAudio(20)
		bob := c.Join("lyon", "standup", "bob")
		bob.WaitPackets(audio.Info.Sid, 100)
		before := c.keys("paris")
		for range 2 {
			c.changeKey("paris", &adminpb.ChangeKeyRequest{Action: "rotate", Kind: "gossip"})
		}
		bob.More(audio.Info.Sid, 500)
		if n := bob.Track(audio.Info.Sid).Gaps.Load(); n > 0 {
			t.Errorf("bob misses %d packets", n)
		}
		after := c.keys("brest")
		for i, n := range after.Nodes {
			old, now := ofKind(before.Nodes[i], "gossip"), ofKind(n, "gossip")
			if len(now) != 1 || slices.Equal(old, now) || !slices.Equal(now, ofKind(after.Nodes[0], "gossip")) {
				t.Errorf("%s had the keys %v and has %v", n.Node, old, now)
			}
		}
		if len(c.Status("paris").Nodes) != 3 || len(c.Status("paris").Problems) > 0 {
			t.Errorf("after the change: %v", c.Status("paris").Problems)
		}

		host := c.Net.Host("eve", "brest", "10.0.99.1")
		seeds := []string{c.Nodes["paris"].Host.IP().String() + ":7946", c.Nodes["lyon"].Host.IP().String() + ":7946"}
		eve, err := gossip.Start(gossip.Config{
			Self: view.Node{Name: "eve"}, Cluster: "scenario", Net: host, BindAddr: "10.0.99.1:7946", Seeds: seeds, Keys: [][]byte{[]byte(gossipKey)}, Log: logger(),
		})
		check(t, err)
		time.Sleep(10 * time.Second)
		if n := len(eve.Snapshot().Nodes); n != 1 {
			t.Errorf("with the old key a stranger sees %d nodes", n)
		}
		check(t, eve.Close())

		late := &Member{Name: "nice", Region: "nice", Host: c.Net.Host("node-nice", "nice", "10.0.50.1")}
		c.Nodes["nice"] = late
		c.open(late, c.ca, seeds, 0)
		c.ready(4)
		c.waitFor(10*time.Second, "the new node has all keys", func() bool { return c.keys("nice").Agreed && len(c.keys("nice").Nodes) == 4 })
	})
}

func ofKind(n *adminpb.NodeKeys, kind string) (ids []string) {
	for _, k := range n.Keys {
		if k.Kind == kind {
			ids = append(ids, k.Id)
		}
	}
	return ids
}

// The certificates of all nodes are renewed through one node, without interrupting links or meetings.
func TestRotateCertificates(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 107, 20*time.Millisecond, "paris", "lyon")
		time.Sleep(2 * time.Second)
		lyon := c.Nodes["lyon"].Node.Admin()
		asked, err := lyon.Certificates(t.Context(), new(adminpb.CertificatesRequest))
		check(t, err)
		var issued []*adminpb.Issued
		for _, r := range asked.Nodes {
			cert, of, err := c.ca.Renew(&identity.Renewal{CSR: r.Csr, Certificate: r.Certificate, Proof: r.Proof})
			check(t, err)
			issued = append(issued, &adminpb.Issued{Node: of.Name, Certificate: cert})
		}
		for try := range 2 { // the second attempt fails because no renewal is pending
			taken, err := lyon.Certificates(t.Context(), &adminpb.CertificatesRequest{Issued: issued})
			check(t, err)
			if len(taken.Nodes) != 2 {
				t.Fatalf("answers: %v", taken.Nodes)
			}
			for i, r := range taken.Nodes {
				if (r.Error == "") != (try == 0) || r.ExpiresMs <= asked.Nodes[i].ExpiresMs {
					t.Errorf("try %d: %s: %q, valid until %d, before until %d", try, r.Node, r.Error, r.ExpiresMs, asked.Nodes[i].ExpiresMs)
				}
			}
		}
		if links := c.Status("paris").Links; len(links) != 1 || !links[0].Up {
			t.Errorf("links: %v", links)
		}
	})
}
