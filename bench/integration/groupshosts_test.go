package integration

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"maille/node"
)

func TestHostsCannotOverwriteEachOthersPlan(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startWithSignIn(t, 9541, func(*node.Options) {}, "paris")
		host := c.visit("paris", "Odile", "").signIn()
		host.owns("link")
		group := func(name string) []object { return []object{{"name": name, "list": addressOf("Odile")}} }
		save := func(code string, groups []object, minutes int, seen object) {
			t.Helper()
			host.expect(code, "POST groups/plan", object{"groups": groups, "minutes": minutes, "seen": seen})
		}
		want := func(plan string) {
			t.Helper()
			type reply struct {
				Plan struct {
					Groups  []struct{ Name string }
					Minutes int
				}
			}
			if got := fmt.Sprint(read[reply](host, "groups?people").Plan); got != plan {
				t.Errorf("the plan is %s, want %s", got, plan)
			}
		}
		save("", group("A"), 0, object{"groups": []object{}})

		// Each request is from a page that has shown group A without a timer.
		save("", group("B"), 0, object{"groups": group("A")})
		save("", group("B"), 0, object{"groups": group("A")}) // a retry
		save("", group("A"), 10, object{"minutes": 0})
		want("{[{B}] 10}")
		save("plan_changed", group("C"), 0, object{"groups": group("A")})
		save("plan_changed", nil, 0, object{"groups": group("A")})
		save("plan_changed", group("A"), 20, object{"minutes": 0})
		want("{[{B}] 10}")

		save("", nil, 10, object{"groups": group("B")})
		save("plan_changed", group("A"), 20, object{"minutes": 0})
		want("{[] 0}")
	})
}

func TestRequestForEarlierGroupsSparesTheNext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := start(t, 9542, 0, func(o *node.Options) { enableMeetings(&o.Config) }, "paris")
		host := c.visit("paris", "Host", c.createMeeting("paris", "link").HostLink).enters("host")
		host.act("groups/open", groupsOf(nil))
		earlier := host.groupID(1)
		host.act("groups/close", object{"opening": earlier})
		host.act("groups/close", object{"opening": earlier}) // a retry
		host.act("groups/open", groupsOf(nil))
		body := object{
			"opening": earlier, "text": "Finish", "seconds": 1, "on": true, "name": "B", "number": 2,
			"identity": host.ownIdentity,
		}
		for _, route := range []string{"message", "timer", "return", "add", "assign", "choose", "help", "close"} {
			host.expect("groups_closed", "POST groups/"+route, body)
		}

		host.OpenData()
		for _, nonce := range []string{"first", "first", "second"} {
			host.act("groups/message", object{"opening": host.groupID(1), "text": "Start", "nonce": nonce})
		}
		messages := make(map[string]bool)
		for _, p := range host.Data() {
			if payload := string(p.GetUser().GetPayload()); strings.Contains(payload, "Start") {
				messages[payload] = true
			}
		}
		if len(messages) != 2 {
			t.Errorf("two messages and a retry arrive as %v", messages)
		}
	})
}
