package integration

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/node"
	"maille/node/standalone"
	adminpb "maille/proto/admin"
)

// credential writes a new enrolment credential to dir, and returns its ID.
func (c *Cluster) credential(region, dir string) string {
	credential, err := c.ca.IssueCredential(region, 0)
	check(c.t, err)
	check(c.t, credential.SaveDir(dir))
	return credential.Name()
}

// useCredential sets the options of a node as maille serve does when certs_dir holds a credential.
func (c *Cluster) useCredential(o *node.Options, dir string) {
	o.Config.Name, o.Config.Region, o.Config.Advertise, o.Config.CertsDir = "", "", "", dir
	cfg, err := standalone.Complete(c.t.Context(), o.Config)
	check(c.t, err)
	o.Identity, o.Config, err = standalone.LoadIdentity(cfg)
	check(c.t, err)
}

// enrol starts a machine with the credential in dir. It advertises the given region, whatever the credential says.
func (c *Cluster) enrol(region, dir string) *Member {
	n := len(c.Nodes) + 1
	m := &Member{Name: "unnamed", Region: region, Host: c.Net.Host(fmt.Sprint("machine-", n), "paris", fmt.Sprintf("10.0.%d.1", n))}
	c.change = func(o *node.Options) {
		c.useCredential(o, dir)
		m.Name, o.Config.Region = o.Config.Name, region
	}
	c.open(m, c.ca, []string{"10.0.1.1:7946"}, 0)
	c.Nodes[m.Name] = m
	return m
}

// awaitMembers waits until exactly the given nodes, besides paris, are running members with a link to paris.
func (c *Cluster) awaitMembers(what string, want ...*Member) {
	c.t.Helper()
	c.waitFor(time.Minute, what, func() bool {
		time.Sleep(time.Second)
		s := c.Status("paris")
		links := slices.DeleteFunc(s.Links, func(l *adminpb.LinkStatus) bool { return !l.Up })
		running := slices.DeleteFunc(s.Nodes, func(n *adminpb.NodeStatus) bool { return n.Stale || n.State == "left" || n.Name == "paris" })
		return s.Quorum && len(running) == len(want) && len(links) == len(want) && !slices.ContainsFunc(running, func(n *adminpb.NodeStatus) bool {
			return n.Raft == "none" || n.Silent || !slices.Contains(want, c.Nodes[n.Name])
		})
	})
}

func TestEnrolmentCredentials(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 1, 5*time.Millisecond, "paris")
		revoke := func(id string, now bool, want codes.Code) {
			t.Helper()
			_, err := c.Nodes["paris"].Node.Admin().ChangeKey(t.Context(), &adminpb.ChangeKeyRequest{Action: "withdraw", Kind: "credential", Id: id, Now: now})
			if status.Code(err) != want {
				t.Fatalf("revoking %s: %v, want %v", id, err, want)
			}
		}
		lyon, brest := t.TempDir(), t.TempDir()
		first, leaked := c.credential("lyon", lyon), c.credential("brest", brest)
		a, b, stray, liar := c.enrol("lyon", lyon), c.enrol("lyon", lyon), c.enrol("brest", brest), c.enrol("lyon", brest)
		c.awaitMembers("all join, except in another credential's region", a, b, stray)
		c.Stop(liar)

		// Replacing and revoking a credential interrupts nothing, not even proxied signalling.
		ann := c.Join("paris", "standup", "ann", "lyon")
		audio, bob := ann.PublishAudio(20), c.Join("paris", "standup", "bob")
		revoke(first, false, codes.FailedPrecondition)
		revoke("lyon-mistyped", false, codes.InvalidArgument)
		c.credential("lyon", lyon)
		time.Sleep(6 * time.Second)
		revoke(first, false, codes.OK)
		bob.More(audio.Info.Sid, 100)
		ann.Stays()
		c.Part()

		revoke(leaked, true, codes.OK)
		c.awaitMembers("a revoked credential's node is expelled", a, b)
		late := c.enrol("brest", brest)
		time.Sleep(10 * time.Second)
		c.awaitMembers("a revoked credential enrols no node", a, b)
		if c.Status(stray.Name).Quorum || c.Status(late.Name).Quorum {
			t.Error("a node with a revoked credential receives the Raft log")
		}
		c.credential("brest", brest)
		c.awaitMembers("a new credential readmits its nodes", a, b, stray, late)

		var stopping sync.WaitGroup
		for _, m := range []*Member{stray, late} {
			stopping.Go(func() { c.Stop(m) })
		}
		stopping.Wait()
		c.awaitMembers("scaled in", a, b)
		c.Stop(a)
		time.Sleep(5 * time.Second)
		if !slices.ContainsFunc(c.Status("paris").Nodes, func(n *adminpb.NodeStatus) bool { return n.Name == a.Name && n.Raft == "voter" }) {
			t.Error("a restarting node has left the three voters")
		}
		c.useCredential(&a.options, lyon)
		c.Restart(a)
		c.awaitMembers("a restarted node keeps its name", a, b)
	})
}

// The nodes of a mesh switch from their own certificates to a credential one at a time, and keep their data directories.
func TestSwitchToCredential(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	synctest.Test(t, func(t *testing.T) {
		names := []string{"paris/0", "paris/1", "paris/2"}
		c, dir := Start(t, 1, 0, names...), t.TempDir()
		c.credential("paris", dir)
		for _, name := range names {
			m := c.Nodes[strings.Replace(name, "/", "-", 1)]
			c.Stop(m)
			c.useCredential(&m.options, dir)
			c.Restart(m)
			time.Sleep(15 * time.Second) // the chart's minReadySeconds
			s := c.Status(m.Name)
			voters := slices.DeleteFunc(s.Nodes, func(n *adminpb.NodeStatus) bool { return n.Raft != "voter" && n.Raft != "leader" })
			if !s.Quorum || len(voters) != 3 || slices.ContainsFunc(voters, func(n *adminpb.NodeStatus) bool { return n.Name == m.Name }) {
				t.Fatalf("after %s: quorum %v, voters %v", m.Name, s.Quorum, voters)
			}
		}
	})
}

// An autoscaler reads the utilisation from the metrics address, which serves nothing else.
func TestUtilisationIsScraped(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := start(t, 1, 0, func(o *node.Options) { o.Config.Metrics = ":6790" }, "paris")
		c.Nodes["paris"].CPU.Store(65)
		time.Sleep(40 * time.Second)
		scraper := http.Client{Transport: c.httpTransport("paris")}
		defer scraper.CloseIdleConnections()
		for path, want := range map[string]string{"/metrics": "\nmaille_utilisation_ratio 0.6", "/settings": "404 page not found"} {
			res, err := scraper.Get("http://10.0.1.1:6790" + path)
			check(t, err)
			body, err := io.ReadAll(res.Body)
			check(t, errors.Join(err, res.Body.Close()))
			if !strings.Contains(string(body), want) {
				t.Errorf("%s lacks %q", path, want)
			}
		}
	})
}
