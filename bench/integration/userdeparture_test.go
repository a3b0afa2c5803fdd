package integration

import (
	"os"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/sim"
	"maille/node"
	adminpb "maille/proto/admin"
)

func startWithSignIn(t *testing.T, seed uint64, change func(*node.Options), names ...string) *Cluster {
	c := StartOn(t, sim.New(seed), 10*time.Millisecond, func(o *node.Options) {
		enableSignIn(o)
		change(o)
	}, names...)
	c.startProvider("paris")
	return c
}

func userNamed(name string) *adminpb.UserRequest { return &adminpb.UserRequest{User: addressOf(name)} }

func TestEraseUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startWithSignIn(t, 7301, func(*node.Options) {}, "paris", "lyon")
		admin, disks := c.Nodes["paris"].Node.Admin(), &speechCluster{Cluster: c}
		onDisk := func(name string) bool { return disks.stores("paris", name) || disks.stores("lyon", name) }
		host := c.visit("paris", "Odile", "").signIn()
		link := host.owns("colleagues")
		host.expect("", "PATCH", object{"attendance": true})
		irene := c.visit("lyon", "Irene", "").signIn()
		irene.owns("link")
		irene.follow(link)
		host.act("organisers", object{"email": addressOf("Irene")})
		irene.enters("host")
		c.visit("lyon", "Gaston", link).gets("approval")
		host.enters("host").answer("admit", "Gaston")

		r, err := admin.ShowUser(t.Context(), userNamed("Irene"))
		check(t, err)
		if a := r.Attendance; len(a) != 1 || a[0].Name != "Irene" || a[0].Title != "Jury" || !onDisk("Irene") {
			t.Fatalf("her attendance is %v; on disk: %t", a, onDisk("Irene"))
		}
		if _, err := admin.EraseUser(t.Context(), userNamed("Irene")); err == nil {
			t.Fatal("an owner was erased without her meetings")
		}
		irene.Stays()
		_, err = admin.EraseUser(t.Context(), &adminpb.UserRequest{User: addressOf("Irene"), DeleteMeetings: true})
		check(t, err)
		irene.Ends("PARTICIPANT_REMOVED DISCONNECT")
		irene.tokensFail()
		irene.expect("bad_pass", "GET files", nil)
		c.waitFor(time.Minute, "her name to leave the disks", func() bool {
			time.Sleep(5 * time.Second)
			return !onDisk("Irene") && !onDisk(addressOf("Irene"))
		})
		if visits := host.expect("", "GET attendance", nil).Visits; len(visits) != 1 || visits[0].Name != "Odile" ||
			visits[0].User != "" {
			t.Errorf("the list has %+v", visits)
		}
		meetings, err := admin.ListMeetings(t.Context(), new(adminpb.ListMeetingsRequest))
		check(t, err)
		if m := meetings.Meetings; len(m) != 1 || len(m[0].Organisers) != 0 {
			t.Errorf("the meetings are %v", m)
		}

		guest := c.visit("lyon", "Ghislaine", link).gets("approval")
		host.answer("admit", "Ghislaine")
		check(t, guest.enters("guest").Close())
		time.Sleep(propagation)
		host.expect("", "DELETE attendance", nil)
		c.waitFor(time.Minute, "a deleted list to leave the disks", func() bool {
			time.Sleep(5 * time.Second)
			return !onDisk("Ghislaine")
		})
	})
}

func TestTransferUser(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startWithSignIn(t, 7302, func(*node.Options) {}, "paris")
		clerk := c.visit("paris", "Clerk", "").signIn()
		link := clerk.owns("waiting_room")
		deputy := c.visit("paris", "Deputy", link).signIn()
		clerk.gets("host")
		transfer := func(to string) (*adminpb.UserReport, error) {
			return c.Nodes["paris"].Node.Admin().TransferUser(t.Context(),
				&adminpb.UserRequest{User: addressOf("Clerk"), To: to})
		}
		if _, err := transfer("nobody@example.org"); err == nil {
			t.Error("the meetings went to an unknown user")
		}
		r, err := transfer(addressOf("Deputy"))
		check(t, err)
		if len(r.Meetings) != 1 || r.Meetings[0].OwnerName != "Deputy" {
			t.Fatalf("transferred %v", r.Meetings)
		}
		deputy.gets("host").expect("", "GET files", nil)
		clerk.expect("forbidden", "GET files", nil)
		clerk.tokensFail()
		clerk.gets("approval")
	})
}

// A pass outlives the session from which it derives, so the store has nothing left to mark as ended.
func TestSignOutEndsTheTabOfALapsedSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const session = 20 * time.Minute
		shorten := func(o *node.Options) { o.Config.Meetings.OIDC.SessionS = uint32(session.Seconds()) }
		c := startWithSignIn(t, 7303, shorten, "paris")
		host := c.visit("paris", "Host", "").signIn()
		host.owns("link")
		time.Sleep(session - time.Minute)
		host.gets("host")
		time.Sleep(2 * time.Minute)
		host.expect("", "GET files", nil)
		_, err := c.Nodes["paris"].Node.Admin().SignOutUser(t.Context(), userNamed("Host"))
		check(t, err)
		host.expect("bad_pass", "DELETE", nil)
		host.tokensFail()

		// A new sign-in counts, and a further one in the same browser does not end the call.
		time.Sleep(time.Second)
		host.signIn().enters("host").signIn()
		time.Sleep(15 * time.Second)
		host.Stays()
		host.browse("POST", "/auth/signout")
		host.Ends("PARTICIPANT_REMOVED DISCONNECT")
	})
}

func TestAttendanceAfterACrash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startWithSignIn(t, 7304, func(*node.Options) {}, "paris")
		host := c.visit("paris", "Host", "").signIn()
		host.owns("link")
		host.expect("", "PATCH", object{"attendance": true})
		host.enters("host")
		time.Sleep(3 * time.Minute)
		if v := host.expect("", "GET attendance", nil).Visits; len(v) != 1 || v[0].LeftS != 0 {
			t.Fatalf("during the meeting: %+v", v)
		}
		c.crashAndRestart("paris", 5*time.Minute)
		if v := host.expect("", "GET attendance", nil).Visits; len(v) != 1 || v[0].LeftS-v[0].JoinedS < 150 ||
			v[0].LeftS-v[0].JoinedS > 182 {
			t.Errorf("after a crash three minutes into the meeting: %+v", v)
		}
	})
}

// crashAndRestart restarts a node from the files that it had when it crashed. Stop would let it report the departures.
func (c *Cluster) crashAndRestart(name string, downtime time.Duration) {
	m, copied := c.Nodes[name], c.t.TempDir()
	synctest.Wait()
	check(c.t, os.CopyFS(copied, os.DirFS(m.options.Config.DataDir)))
	c.Crash(name)
	c.Stop(m)
	c.Part()
	time.Sleep(downtime)
	m.options.Config.DataDir = copied
	m.killed.Store(false)
	c.Net.Revive("node-" + name)
	c.Restart(m)
	c.ready(len(c.Nodes))
	time.Sleep(propagation)
}
