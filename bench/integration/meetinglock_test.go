package integration

import (
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/node"
	"maille/proto/livekit"
)

func TestLockAfterARestartSparesThoseWhoWerePresent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 13301, 10*time.Millisecond, enableMeetings, "paris")
		m := c.createMeeting("paris", "link")
		host := c.visit("paris", "Host", m.HostLink).enters("host")
		guest := func(name string) *visitor { return c.visit("paris", name, m.GuestLink).enters("guest") }
		rejoins, reloads, left, dropped, back, lost := guest("A"), guest("B"), guest("C"), guest("D"), guest("E"), guest("F")
		left.reload()
		_ = dropped.Drop()
		c.waitFor(time.Minute, "the departure", func() bool { return host.sees(dropped) == nil })
		c.crashAndRestart("paris", time.Second)
		host.enters("host")
		back.enters("guest").reload()
		time.Sleep(propagation)

		host.act("lock", object{"on": true})
		rejoins.connects(rejoins.Token(), "").Stays()
		reloads.reload().enters("guest").Stays()
		for _, absent := range []*visitor{left, dropped, back, c.visit("paris", "Stranger", m.GuestLink)} {
			absent.gets("locked")
		}

		host.act("lock", object{"on": false})
		time.Sleep(time.Minute)
		host.act("lock", object{"on": true})
		lost.gets("locked")
	})
}

func TestLockSparesThoseOfAFailedNodeWhoseClockWasAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := start(t, 13302, 10*time.Millisecond, func(o *node.Options) {
			if enableMeetings(&o.Config); o.Config.Name == "lyon" {
				o.ClockOffset = 20 * time.Second
			}
		}, "paris", "lyon", "brest")
		m := c.createMeeting("paris", "link")
		host := c.visit("paris", "Host", m.HostLink).enters("host")
		ann := c.visit("lyon", "Ann", m.GuestLink).enters("guest")
		c.Kill("lyon")
		c.waitFor(15*time.Second, "a lock that does not find Ann", func() bool {
			time.Sleep(time.Second / 2)
			return len(read[struct{ People []object }](host, "groups?people").People) == 1 &&
				host.request("POST", "lock", object{"on": true}).Code == ""
		})
		time.Sleep(propagation)
		resume := client.Options{Token: ann.Token(), After: ann.Client.Client, SDK: livekit.ClientInfo_JS}
		ann.switchesTo("brest").connectsWith(resume, "").Stays()
		c.visit("brest", "Stranger", m.GuestLink).gets("locked")
	})
}
