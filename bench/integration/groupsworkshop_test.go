package integration

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/node"
	"maille/node/egress/statemachine"
	"maille/proto/livekit"
)

type workshopReply struct {
	Help       bool
	Latecomers []string
	Previous   struct {
		Groups []struct {
			Name    string
			Members []struct{ ID string }
		}
		Parties [][]string
	}
}

func (v *visitor) groupID(number int) string {
	return read[groupsReply](v, "groups").Groups[number-1].ID
}

func TestHostInAGroupLearnsOfALatecomer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, host, link := startWebinar(t, 9530)
		c.visit("lyon", "Candidate", link).enters("guest")
		host.act("groups/open", groupsOf([]*visitor{host}))
		host.movesTo("1")
		late := c.visit("brest", "Late", link).enters("guest")
		late.act("groups/help", object{"on": true})
		if seen := read[workshopReply](host, "groups"); fmt.Sprint(seen.Latecomers) != "[Late (guest)]" || !seen.Help {
			t.Errorf("the host sees %+v", seen)
		}
		host.act("groups/assign", object{"identity": late.ownIdentity, "group": host.groupID(1)})
		if seen := read[workshopReply](host, "groups"); seen.Latecomers != nil || seen.Help {
			t.Errorf("after assigning them, the host sees %+v", seen)
		}
	})
}

func TestGroupsAreExtendedLeftAndReopened(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, host, link := startWebinar(t, 9531)
		ann, bob := c.visit("lyon", "Ann", link).enters("guest"), c.visit("brest", "Bob", link).enters("guest")
		host.act("groups/open", groupsOf([]*visitor{ann, bob}))
		ann.movesTo("1").expect("groups_assigned", "POST groups/choose", object{"group": ""})
		for range 2 {
			host.act("groups/add", object{"name": "Extra", "number": 2})
		}
		host.act("cohost", object{"identity": ann.ownIdentity, "on": true})
		host.act("groups/assign", object{"identity": ann.ownIdentity, "group": host.groupID(1)})
		host.act("groups/assign", object{"identity": bob.movesTo("1").ownIdentity, "group": host.groupID(2)})
		host.act("groups/return", object{"on": true})
		for _, step := range [][2]string{{"", "main"}, {host.groupID(2), "2"}, {"", "main"}} {
			if bob.group() == "1" {
				bob.movesTo("2")
			}
			bob.expect("groups_assigned", "POST groups/choose", object{"group": host.groupID(1)})
			bob.act("groups/choose", object{"group": step[0]})
			bob.movesTo(step[1])
		}
		host.act("groups/choose", object{"group": host.groupID(1)})
		host.movesTo("1").act("groups/close", nil)

		var again []object
		for _, g := range read[workshopReply](host.movesTo("main"), "groups?people").Previous.Groups {
			if len(g.Members) != 1 {
				t.Fatalf("the group %s had %v", g.Name, g.Members)
			}
			again = append(again, object{"name": g.Name, "members": []string{g.Members[0].ID}})
		}
		ann.movesTo("main")
		host.act("groups/open", object{"groups": again})
		ann.movesTo("1")
		bob.movesTo("2")
	})
}

func TestInterpreterStaysWithThoseWhoNeedThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, host, link := startWebinar(t, 9532)
		lea, max := c.visit("lyon", "Lea", link).enters("guest"), c.visit("brest", "Max", link).enters("guest")
		interpreter := c.visit("paris", "Interpreter", link).enters("guest")
		host.act("interpreter", object{"identity": interpreter.ownIdentity, "on": true})
		party := []*visitor{lea, max, interpreter}
		body := groupsOf(party, nil)
		body["choose"], body["parties"] = true, [][]string{{lea.ownIdentity, max.ownIdentity, interpreter.ownIdentity}}
		follow := func(group string, movers ...*visitor) {
			for _, v := range movers {
				v.movesTo(group)
			}
		}
		host.act("groups/open", body)
		follow("1", party...)
		host.act("groups/assign", object{"identity": lea.ownIdentity, "group": host.groupID(2)})
		follow("2", party...)
		lea.act("groups/choose", object{"group": ""})
		follow("main", lea)
		wantLines(t, "the board", host.board(), "Host", "Interpreter 2", "Lea", "Max 2")
		max.act("groups/choose", object{"group": ""})
		follow("main", max, interpreter)
		max.reload()
		time.Sleep(propagation)
		lea.act("groups/choose", object{"group": host.groupID(1)})
		follow("1", lea, interpreter)
	})
}

func TestPlanNamesTheLinesThatItCannotUse(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startWithSignIn(t, 9533, func(*node.Options) {}, "paris")
		host := c.visit("paris", "Odile", "").signIn()
		host.owns("link")
		save := func(list string) string {
			return string(host.act("groups/plan", object{"groups": []object{{"name": "A", "list": list}}}).body)
		}
		odile := "Odile <" + addressOf("Odile") + ">"
		wantText(t, save(odile+"; Paul Roux"), `"saved":false`, `"text":"Paul Roux","reason":"no_address"`)
		wantText(t, save(odile), `"saved":true`)
	})
}

func TestRecordingOutlastsTheHostsVisitToAGroup(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := start(t, 9534, 0, func(o *node.Options) {
			enableMeetings(&o.Config)
			o.SkipComposition = true
		}, "paris")
		c.Single = true
		host := c.visit("paris", "Host", c.createMeeting("paris", "link").HostLink).enters("host")
		isRecording := func() bool {
			return strings.Contains(string(host.expect("", "GET state", nil).body), `"recording":true`)
		}
		host.act("recording/start", nil)
		newTalker(host.Client, livekit.Encryption_NONE).talk(2 * time.Second)
		host.act("groups/open", groupsOf([]*visitor{host}))
		host.movesTo("1")
		time.Sleep(3 * statemachine.RejoinTimeout)
		host.act("groups/close", nil)
		if !host.movesTo("main").Join().Room.ActiveRecording || !isRecording() {
			t.Fatal("the recording has stopped during the visit")
		}
		host.reload().gets("host")
		c.waitFor(5*time.Minute, "the recording to end with the meeting", func() bool {
			time.Sleep(5 * time.Second)
			return !isRecording()
		})
	})
}
