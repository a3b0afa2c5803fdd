package integration

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	sdk "maille/bench/robustness/browser"
	"maille/bench/robustness/history"
	"maille/node/config"
	adminpb "maille/proto/admin"
)

// blockMedia closes the media ports of the given nodes, and opens all others.
func (c *Cluster) blockMedia(nodes ...string) {
	closed := make(map[netip.AddrPort]bool)
	for _, name := range nodes {
		closed[netip.MustParseAddrPort(c.Nodes[name].Host.IP().String()+":7882")] = true
	}
	c.Net.Drop(func(_, to netip.AddrPort, _ []byte) bool { return closed[to] })
}

// retryingPage is a client that reconnects as livekit-client does.
type retryingPage struct {
	*sdk.Page
	c *Cluster

	mu       sync.Mutex // guards the fields below
	tried    []string   // the region of each join and resume
	timeouts int        // requests to resume because the transport has failed
}

// openPage joins from the given /24 network, and asks for a region. Each attempt enters through the next of entries.
func (c *Cluster) openPage(room, identity string, network int, region string, entries ...string) *retryingPage {
	n := c.hosts.Add(1)
	p, host := &retryingPage{c: c}, c.Net.Host(fmt.Sprint("page-", n), region, fmt.Sprintf("10.3.%d.%d", network, n))
	p.Page = sdk.Open(sdk.Config{
		Name: identity, Identity: identity, Room: room, Region: region, Token: c.Token(defaultClaims(identity, room)),
		ListenPacket: host.ListenPacket, Rand: rand.New(rand.NewPCG(1, uint64(n))), Now: func() history.Time { return 0 },
		Dial: func(ctx context.Context, network, _ string) (net.Conn, error) {
			return host.DialContext(ctx, network, "node-"+entries[len(p.attempts())%len(entries)]+":7880")
		},
		Record: func(e history.Event) {
			p.mu.Lock()
			defer p.mu.Unlock()
			if e.Reason == "leave CONNECTION_TIMEOUT RESUME" {
				p.timeouts++
			}
			if e.Kind == history.Joined || e.Kind == history.Resumed {
				p.tried = append(p.tried, c.Nodes[e.Node].Region)
			}
		},
	})
	c.t.Cleanup(func() {
		p.Leave()
		p.Wait()
	})
	return p
}

func (p *retryingPage) attempts() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Clone(p.tried)
}

// expect checks whether the page has media, and the regions to which it has been sent.
func (p *retryingPage) expect(connected bool, regions ...string) {
	p.c.t.Helper()
	if v, open := p.View(); !open || connected != (v.Error == "") || !slices.Equal(p.attempts(), regions) {
		p.c.t.Fatalf("%s was sent to %v (error %q), want %v and connected=%v", v.Identity, p.attempts(), v.Error, regions, connected)
	}
}

// hasMediaProblem reports whether a node's status has a problem about Paris that contains text and names the port.
func (c *Cluster) hasMediaProblem(asked, text string) bool {
	return slices.ContainsFunc(c.Status(asked).Problems, func(p *adminpb.Problem) bool {
		return p.Node == "paris" && strings.Contains(p.Text, text) && strings.Contains(p.Next, "UDP port 7882")
	})
}

// connectTime is just below the time for which livekit-client's connect() waits.
const connectTime = 14 * time.Second

func TestNextAttemptAvoidsUnreachableMedia(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 1, 5*time.Millisecond, func(cfg *config.Config) {
			cfg.RoomRegions = map[string][]string{"secret": {"paris"}}
		}, "paris", "paris/2", "lyon")
		running := c.openPage("weekly", "running", 1, "paris", "lyon")
		moved := c.openPage("daily", "moved", 1, "lyon", "lyon")
		time.Sleep(3 * time.Second)
		c.blockMedia("paris", "paris-2")
		waiting := c.openPage("weekly", "waiting", 1, "paris", "lyon", "paris", "paris-2")
		reloading := c.openPage("weekly", "reloading", 1, "paris", "paris")
		resuming := c.openPage("weekly", "resuming", 1, "paris", "paris", "lyon")
		restricted := c.openPage("secret", "restricted", 1, "paris", "lyon")
		_, err := c.Nodes["lyon"].Node.Admin().MoveRoom(t.Context(), &adminpb.MoveRoomRequest{Room: "daily"})
		check(t, err)

		time.Sleep(connectTime / 2)
		reloading.expect(false, "paris")
		reloading.Vanish()
		reloading = c.openPage("weekly", "reloading", 1, "paris", "paris-2")
		resuming.CutSocket()
		time.Sleep(connectTime / 2)
		reloading.expect(true, "lyon")
		resuming.expect(true, "paris", "lyon")
		waiting.expect(true, "paris", "lyon")
		restricted.expect(false, "paris", "paris")

		time.Sleep(24 * time.Second)
		moved.expect(true, "lyon", "paris", "lyon")
		running.expect(true, "paris", "lyon")
		restricted.expect(false, "paris", "paris", "paris")

		running.mu.Lock()
		defer running.mu.Unlock()
		if running.timeouts != 0 {
			t.Errorf("the node reported %d transport failures, want a move before the first", running.timeouts)
		}
	})
}

func TestUnreachableNodeIsAvoidedUntilItRecovers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 1, 5*time.Millisecond, func(cfg *config.Config) {
			cfg.RoomRegions = map[string][]string{"secret": {"paris"}}
		}, "paris", "lyon")
		joined := 0
		join := func(room string, network int) *retryingPage {
			joined++
			return c.openPage(room, fmt.Sprint("user-", joined), network, "paris", "paris")
		}
		fallBack := func(pages ...*retryingPage) {
			t.Helper()
			time.Sleep(connectTime)
			for _, p := range pages {
				p.expect(true, "paris", "lyon")
			}
		}
		move := func() error {
			_, err := c.Nodes["lyon"].Node.Admin().MoveRoom(t.Context(), &adminpb.MoveRoomRequest{Room: "weekly"})
			time.Sleep(4 * time.Second)
			return err
		}
		c.blockMedia("paris")

		// Neither many identities in one network nor clients that connect nowhere take the node out of service.
		stuck := []*retryingPage{join("secret", 7), join("secret", 8), join("secret", 9)}
		first := join("weekly", 1)
		fallBack(first, join("other", 1), join("other", 1))
		for _, p := range stuck {
			p.expect(false, "paris")
			p.Leave()
		}
		if !c.hasMediaProblem("lyon", "received no media") {
			t.Fatalf("want only a warning, got %v", c.Status("lyon").Problems)
		}
		check(t, move())
		first.expect(true, "paris", "lyon", "lyon")

		fallBack(join("other", 2), join("other", 3))
		time.Sleep(3 * time.Second) // for gossip
		if !c.hasMediaProblem("lyon", "is unreachable") {
			t.Fatalf("the node is not reported: %v", c.Status("lyon").Problems)
		}
		spared, lastResort := join("weekly", 4), join("secret", 4)
		if move() == nil {
			t.Error("a room was moved although the only other node is unreachable")
		}
		spared.expect(true, "lyon")
		lastResort.expect(false, "paris")
		lastResort.Leave()

		c.blockMedia()
		time.Sleep(time.Minute)
		trial := join("weekly", 5)
		time.Sleep(time.Second)
		trial.expect(true, "paris")
		if c.hasMediaProblem("lyon", "") {
			t.Errorf("the node has not recovered: %v", c.Status("lyon").Problems)
		}
	})
}

func TestSlowConnectionIsNoFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 1, 5*time.Millisecond, "paris", "lyon")
		c.blockMedia("paris")
		p := c.openPage("weekly", "ada", 1, "paris", "lyon")
		time.Sleep(connectTime / 2)
		c.blockMedia()
		time.Sleep(connectTime / 2)
		p.expect(true, "paris")
		p.Leave()
		p = c.openPage("weekly", "ada", 1, "paris", "lyon")
		time.Sleep(time.Second)
		p.expect(true, "paris")
	})
}
