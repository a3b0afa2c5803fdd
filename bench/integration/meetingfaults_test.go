package integration

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/node/config"
	"maille/proto/livekit"
)

var meetingSeeds = flag.Uint64("meeting-seeds", 1, "number of seeds for TestMeetingRandomFaults")

// A guest whose node missed a removal or a revocation is disconnected when the partition heals. A lock outlasts the
// leader closing the room in the meantime.
func TestMeetingPartition(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 4707, 20*time.Millisecond, func(cfg *config.Config) {
			cfg.Meetings.Enabled, cfg.Room.DepartureTimeoutS = true, 3
		}, "paris", "lyon", "brest")
		m, leaked := c.createMeeting("paris", "link"), c.createMeeting("paris", "link")
		host, eve := c.visit("paris", "Host", m.HostLink).gets("host"), c.visit("brest", "Eve", m.GuestLink).enters("guest")
		ann := c.visit("brest", "Ann", m.GuestLink).enters("guest")
		host.act("lock", object{"on": true})
		c.Net.Cut("brest", "paris")
		c.Net.Cut("brest", "lyon")
		c.waitFor(5*time.Minute, "the leader to close the room", func() bool {
			time.Sleep(5 * time.Second)
			return len(c.Status("paris").Rooms) == 0
		})
		host.act("remove", object{"identity": eve.ownIdentity})
		c.visit("paris", "Other host", leaked.HostLink).gets("host").act("revoke", nil)
		thief := c.visit("brest", "Thief", leaked.GuestLink).enters("guest") // without a quorum
		eve.Stays()

		// A node that has missed a meeting's creation must not give a final refusal.
		bob := c.visit("paris", "Bob", c.createMeeting("paris", "link").GuestLink).gets("guest")
		bob.node, bob.http.Transport = "brest", c.httpTransport("brest")
		if status, _ := c.get("brest", "/rtc/validate?access_token="+bob.gets("unavailable").firstToken); status != http.StatusServiceUnavailable {
			t.Errorf("a node that is behind answers a token with %d", status)
		}

		c.Net.Heal("brest", "paris")
		c.Net.Heal("brest", "lyon")
		c.waitFor(time.Minute, "both to be disconnected", func() bool { return eve.Err() != nil && thief.Err() != nil })
		time.Sleep(10 * time.Second)
		ann.Stays()
		c.visit("lyon", "Late", m.GuestLink).gets("locked")
	})
}

// A locked meeting loses its node, and later the cluster loses its quorum.
func TestMeetingFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 4708, 20*time.Millisecond, enableMeetings, "paris", "lyon", "brest")
		m := c.createMeeting("paris", "link")
		host, ann := c.visit("paris", "Host", m.HostLink).enters("host"), c.visit("paris", "Ann", m.GuestLink).enters("guest")
		host.act("lock", object{"on": true})
		c.Kill("paris")
		time.Sleep(3 * time.Second)
		for _, v := range []*visitor{host, ann} {
			resumed, err := c.Connect("brest", client.Options{Token: v.Token(), After: v.Client.Client, SDK: livekit.ClientInfo_JS}, "")
			check(t, err)
			v.node, v.Client = "brest", resumed
		}
		ann.Wait("the host", func() bool { return ann.sees(host).GetAttributes()["maille.role"] == "host" })
		bob := c.visit("brest", "Bob", m.GuestLink).gets("locked")
		host.act("cohost", object{"identity": ann.ownIdentity, "on": true})

		c.waitFor(2*time.Minute, "the room to give up the lost node", func() bool {
			time.Sleep(2 * time.Second)
			return len(c.Status("brest").Rooms[0].Serving) == 1
		})
		c.Kill("lyon")
		time.Sleep(3 * time.Second)
		ann.act("lock", object{"on": false})
		bob.enters("guest")
		host.act("remove", object{"identity": ann.ownIdentity})
		ann.Ends("PARTICIPANT_REMOVED DISCONNECT")
	})
}

func TestMeetingOpenedWithoutQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 5901, 20*time.Millisecond, enableMeetings, "paris", "lyon", "brest", "nice", "metz")
		m := c.createMeeting("paris", "link")
		for _, node := range []string{"brest", "nice", "metz"} {
			c.Kill(node)
		}
		time.Sleep(10 * time.Second)
		ann, eve := c.visit("paris", "Ann", m.GuestLink).enters("guest"), c.visit("paris", "Eve", m.GuestLink).enters("guest")
		if c.Status("paris").Quorum {
			t.Fatal("the cluster still has a quorum")
		}
		host := c.visit("lyon", "Host", m.HostLink).gets("host")
		host.act("mute", object{"identity": ann.ownIdentity})
		host.act("lock", object{"on": true})
		host.act("remove", object{"identity": eve.ownIdentity})
		eve.Ends("PARTICIPANT_REMOVED DISCONNECT")
		ann.Stays()
		host.expect("recording_unavailable", "POST recording/start", nil)
	})
}

// faultyMeeting is a meeting whose nodes fail and restart, together with what every node must say about it.
type faultyMeeting struct {
	c        *Cluster
	random   *rand.Rand
	up, down []string
	link     string
	host     *visitor
	guests   []*visitor
	want     map[*visitor]string // the answer to a request to join
}

// Up to two of three nodes are down at a time. Each fails immediately after it has acknowledged a host's action.
func TestMeetingRandomFaults(t *testing.T) {
	if testing.Short() {
		t.Skip("takes more than a second")
	}
	for seed := range *meetingSeeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := &faultyMeeting{random: rand.New(rand.NewPCG(seed, 47)), up: []string{"paris", "lyon", "brest"}, want: make(map[*visitor]string)}
				f.c = StartWith(t, seed, 20*time.Millisecond, enableMeetings, f.up...)
				m := f.c.createMeeting("paris", "")
				f.link, f.host = m.GuestLink, f.c.visit("paris", "Host", m.HostLink).gets("host")
				f.arrive()
				f.revoke()
				for range 10 {
					f.host.node = f.up[f.random.IntN(len(f.up))]
					f.arrive()
					f.moderate()
					f.disturb()
					f.verify()
				}
			})
		})
	}
}

func (f *faultyMeeting) arrive() {
	time.Sleep(propagation)
	v := f.c.visit(f.host.node, fmt.Sprint("Guest ", len(f.guests)), f.link).gets("approval")
	f.guests, f.want[v] = append(f.guests, v), "approval"
	time.Sleep(100 * time.Millisecond) // a knock is not confirmed: if it is lost on its way, the next poll repeats it
}

func (f *faultyMeeting) revoke() {
	f.link = f.host.expect("", "POST revoke", nil).Path
	for v := range f.want {
		f.want[v] = "not_found"
	}
}

func (f *faultyMeeting) moderate() {
	v := f.guests[f.random.IntN(len(f.guests))]
	if f.want[v] == "approval" {
		f.host.answer("admit", v.name)
		v.node, f.want[v] = f.host.node, "guest"
		v.gets("guest")
	}
	switch choice := f.random.IntN(4); {
	case choice == 0 && len(f.down) == 0:
		f.c.ready(len(f.up))
		f.revoke()
	case f.want[v] == "not_found" || f.want[v] == "removed":
	case choice == 1:
		f.host.expect("", "POST cohost", object{"identity": v.ownIdentity, "on": true})
		f.want[v] = "cohost"
	case choice == 2:
		f.host.expect("", "POST remove", object{"identity": v.ownIdentity})
		f.want[v] = "removed"
	}
}

func (f *faultyMeeting) disturb() {
	if len(f.down) == 2 || len(f.down) == 1 && f.random.IntN(3) > 0 {
		m := f.c.Nodes[f.down[0]]
		f.up, f.down = append(f.up, m.Name), f.down[1:]
		f.c.Net.Revive("node-" + m.Name)
		m.killed.Store(false)
		f.c.Restart(m)
		time.Sleep(15 * time.Second) // Raft's longest retry interval, and an election
		return
	}
	name := f.host.node
	[]func(string){f.c.Kill, f.c.Crash}[f.random.IntN(2)](name)
	f.c.Stop(f.c.Nodes[name])
	f.up, f.down = slices.DeleteFunc(f.up, func(n string) bool { return n == name }), append(f.down, name)
	time.Sleep(propagation)
}

// verify reads the waiting room before the guests poll, because polling would restore it.
func (f *faultyMeeting) verify() {
	var waiting []string
	for _, v := range f.guests {
		if f.want[v] == "approval" {
			waiting = append(waiting, v.name)
		}
	}
	for _, f.host.node = range f.up {
		if names, _ := f.host.gets("host").queue(); !slices.Equal(names, waiting) {
			f.c.t.Fatalf("with %q down, %s lists %q, want %q", f.down, f.host.node, names, waiting)
		}
	}
	for _, v := range f.guests {
		for _, v.node = range f.up {
			if v.gets(f.want[v]); v.firstToken != "" && (f.want[v] == "removed" || f.want[v] == "not_found") {
				if status, _ := f.c.get(v.node, "/rtc/validate?access_token="+v.firstToken); status != http.StatusForbidden {
					f.c.t.Fatalf("%s answers the token of %s (%s) with %d", v.node, v.name, f.want[v], status)
				}
			}
		}
	}
}
