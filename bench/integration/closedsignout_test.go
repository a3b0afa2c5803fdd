package integration

import (
	"math/rand/v2"
	"testing"
	"time"

	"maille/bench/fasttest"
	"maille/bench/sim"
	adminpb "maille/proto/admin"
)

// leaveLatency is how long a node's last message takes to reach a client, with a margin.
const leaveLatency = 50 * time.Millisecond

// wasDisconnected must be called as soon as a request that ends the client's call has reported success.
func (p *Client) wasDisconnected(by string) {
	p.c.t.Helper()
	select {
	case <-p.Left():
	case <-time.After(leaveLatency):
		p.c.t.Errorf("%s has succeeded, but %s is still in the call", by, p.Join().Participant.Name)
	}
}

func (j *jury) checkSignedOut(a *attendee) {
	if a.inside != nil {
		a.wasDisconnected("a sign-out")
	}
}

// Each way to end a user's rights ends their calls on every reachable node before it reports success, and no other call.
// A seed draws the order, the nodes of the users and of the requests, and the size of the cluster. Odd seeds lose the
// quorum, with a node that served the room.
func TestClosedMeetingSignOuts(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	fasttest.RunSeeds(t, *closedSeeds, func(t *testing.T, seed uint64) {
		random, quorum := rand.New(rand.NewPCG(seed, 1)), seed%2 == 0
		survivors, lost := []string{"paris"}, []string{"lyon", "brest"}
		if quorum {
			survivors, lost = []string{"paris", "brest"}, []string{"lyon"}
		} else if seed%4 == 3 {
			survivors, lost = []string{"paris", "nice"}, []string{"lyon", "brest", "metz"}
		}
		c := StartOn(t, sim.New(seed), 10*time.Millisecond, enableSignIn, append(lost, survivors...)...)
		c.Net.Resolution(5 * time.Millisecond)
		c.startProvider("paris")
		anyNode := func() string { return survivors[random.IntN(len(survivors))] }
		chair := c.visit("lyon", "Chair", "").signIn()
		link := chair.owns("link")
		chair.enters("host")
		bystander := c.visit("paris", "Bystander", link).signIn().enters("user")

		ways := signOutWays(c, anyNode, quorum)
		random.Shuffle(len(ways), func(a, b int) { ways[a], ways[b] = ways[b], ways[a] })
		users := make([]*visitor, len(ways))
		for i, way := range ways {
			users[i] = c.visit(anyNode(), way.user, link).signIn().enters("user")
		}
		_ = chair.Drop()
		for _, node := range lost {
			c.Kill(node)
		}
		waitQuorumLoss()
		for i, way := range ways {
			time.Sleep(time.Duration(random.IntN(1000)) * time.Millisecond)
			users[i].Stays()
			way.end(users[i])
			users[i].wasDisconnected(way.name)
		}
		bystander.Stays()
		if quorum {
			_, err := c.Nodes[anyNode()].Node.Admin().RevokeMeeting(t.Context(), &adminpb.MeetingRequest{Id: chair.id})
			check(t, err)
			bystander.wasDisconnected("revoking the link")
		}
	})
}

type signOutWay struct {
	name, user string
	end        func(*visitor)
}

func signOutWays(c *Cluster, anyNode func() string, quorum bool) []signOutWay {
	ways := []signOutWay{
		{"a logout of the user", "Annabelle", func(v *visitor) { c.logOutAtProvider(anyNode(), v.name, "sub") }},
		{"a logout of the session", "Bartholomew", func(v *visitor) { c.logOutAtProvider(anyNode(), v.name, "sid") }},
		{"the user's sign-out", "Clementine", func(v *visitor) { v.browse("POST", "/auth/signout") }},
		{"an operator's sign-out", "Dominique", func(v *visitor) {
			_, err := c.Nodes[anyNode()].Node.Admin().SignOutUser(c.t.Context(), userNamed(v.name))
			check(c.t, err)
		}},
	}
	return append(ways, signOutWay{"an erasure", "Evangeline", func(v *visitor) {
		// Without a quorum it ends the calls, and then reports that it is unfinished.
		if _, err := c.Nodes[anyNode()].Node.Admin().EraseUser(c.t.Context(), userNamed(v.name)); (err == nil) != quorum {
			c.t.Errorf("the erasure returns %v", err)
		}
	}})
}
