package integration

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/bench/load/client"
	"maille/node/auth"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
)

// joinToBeRemoved joins the room "standup" and returns the token that it used.
func (c *Cluster) joinToBeRemoved(entry, identity string) (*Client, string) {
	c.t.Helper()
	token := c.Token(defaultClaims(identity, "standup"))
	cl, err := c.Connect(entry, client.Options{Token: token}, "")
	check(c.t, err)
	time.Sleep(2 * time.Second) // token timestamps have a resolution of one second
	return cl, token
}

func (c *Cluster) removeVia(node, identity string) {
	c.t.Helper()
	c.backend(node, &auth.Grants{RoomAdmin: true, Room: "standup"}).do("RoomService/RemoveParticipant",
		&livekit.RoomParticipantIdentity{Room: "standup", Identity: identity}, new(livekit.RemoveParticipantResponse))
}

// checkRejected checks that nodes reject a token as unauthorized, rather than for lack of a quorum.
func (c *Cluster) checkRejected(when, token string, nodes ...string) {
	c.t.Helper()
	for _, node := range nodes {
		if _, err := c.Connect(node, client.Options{Token: token}, ""); err == nil || !strings.Contains(err.Error(), "HTTP 401") {
			c.t.Errorf("%s, a join through %s: %v", when, node, err)
		}
	}
}

// A removed participant still cannot rejoin after all nodes restart, even before they have elected a leader.
func TestRemovalSurvivesRestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 331, 20*time.Millisecond, "paris", "lyon", "brest")
		eve, token := c.joinToBeRemoved("paris", "eve")
		c.removeVia("lyon", "eve")
		eve.Ends("PARTICIPANT_REMOVED DISCONNECT")
		time.Sleep(2 * time.Second)
		for _, m := range c.Nodes {
			c.Stop(m)
		}
		c.Restart(c.Nodes["brest"])
		c.checkRejected("without a quorum", token, "brest")
		c.Restart(c.Nodes["paris"])
		c.Restart(c.Nodes["lyon"])
		c.ready(3)
		c.checkRejected("with a quorum", token, "paris", "lyon", "brest")
		c.Join("paris", "standup", "eve") // with a new token
	})
}

// Without a quorum, a participant's removal reaches the running nodes immediately. The node that removed the
// participant remembers the removal across a restart, and resends it to a peer that has also restarted.
func TestRemovalWithoutQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 332, 20*time.Millisecond, "paris", "lyon", "brest", "nice", "metz")
		eve, token := c.joinToBeRemoved("paris", "eve")
		down := []*Member{c.Nodes["brest"], c.Nodes["nice"], c.Nodes["metz"]}
		c.waitFor(time.Minute, "all nodes vote", func() bool {
			for _, n := range c.Status("paris").Nodes {
				if n.Raft != "voter" && n.Raft != "leader" {
					return false
				}
			}
			return true
		})
		for _, m := range down {
			c.Kill(m.Name)
		}
		waitQuorumLoss()
		if c.Status("paris").Quorum {
			t.Fatal("two of five nodes have a quorum")
		}
		c.removeVia("paris", "eve")
		eve.Ends("PARTICIPANT_REMOVED DISCONNECT")
		time.Sleep(100 * time.Millisecond)
		c.checkRejected("after the removal", token, "paris", "lyon")

		c.Stop(c.Nodes["lyon"])
		c.Stop(c.Nodes["paris"])
		c.Restart(c.Nodes["paris"])
		c.checkRejected("after a restart", token, "paris")
		c.Restart(c.Nodes["lyon"])
		c.waitFor(time.Minute, "the link is up", func() bool { return len(c.Status("lyon").Links) > 0 && c.Status("lyon").Links[0].Up })
		time.Sleep(time.Second)
		c.checkRejected("after a restart", token, "lyon")
	})
}

// Without a quorum, a key change fails fast and changes nothing. A key that was revoked earlier stays revoked on a node
// that restarts in the meantime, although it is still in the node's configuration.
func TestKeysWithoutQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 333, 20*time.Millisecond, "paris", "lyon", "brest")
		next := c.changeKey("paris", &adminpb.ChangeKeyRequest{Action: "add", Kind: "api"})
		c.changeKey("paris", &adminpb.ChangeKeyRequest{Action: "withdraw", Kind: "api", Id: apiKey})
		c.Kill("lyon")
		c.Kill("brest")
		waitQuorumLoss()

		paris := c.Nodes["paris"]
		for _, req := range []*adminpb.ChangeKeyRequest{{Action: "add", Kind: "api", Id: apiKey}, {Action: "rotate", Kind: "gossip"}} {
			start := time.Now()
			out, err := paris.Node.Admin().ChangeKey(t.Context(), req)
			if took := time.Since(start); out != nil || status.Code(err) != codes.Unavailable || !strings.Contains(err.Error(), "no leader") || took > 5*time.Second {
				t.Errorf("%s %s: %v after %s", req.Action, req.Kind, err, took)
			}
		}
		revoked := c.Token(defaultClaims("eve", "standup"))
		c.checkRejected("after the failed change", revoked, "paris")

		c.Stop(paris)
		c.Restart(paris)
		c.checkRejected("after a restart", revoked, "paris")
		check(t, c.joinWithKey("paris", "dan", next.Id, next.Secret))
	})
}
