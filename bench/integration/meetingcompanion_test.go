package integration

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/proto/livekit"
)

// failOver kills a node, and resumes its visitors' sessions on another.
func (c *Cluster) failOver(from, to string, visitors ...*visitor) {
	c.t.Helper()
	c.Kill(from)
	time.Sleep(3 * time.Second)
	for _, v := range visitors {
		o := client.Options{Token: v.Token(), After: v.Client.Client, SDK: livekit.ClientInfo_JS}
		v.switchesTo(to).connectsWith(o, "")
	}
}

func (v *visitor) wantAttribute(of *visitor, name, want string) {
	v.c.t.Helper()
	if p := v.sees(of); p == nil || p.Attributes[name] != want {
		v.c.t.Fatalf("%s sees %s as %v, want %s=%q", v.name, of.name, p, name, want)
	}
}

// isInvitedTo takes the number of a group, or 0 for none.
func (v *visitor) isInvitedTo(number int) *visitor {
	v.c.t.Helper()
	want := ""
	if number > 0 {
		want = v.groupID(number)
	}
	if got := read[struct{ Invited string }](v, "groups").Invited; got != want {
		v.c.t.Fatalf("%s is invited to %q, want %q", v.name, got, want)
	}
	return v
}

// opensTab joins once more with the same cookies.
func (v *visitor) opensTab() *visitor {
	tab := *v
	tab.pass = ""
	r := tab.expect("", "POST join", object{"link": v.link, "name": v.name, "tab": "second"})
	tab.ownIdentity = r.Identity
	return tab.connects(r.Token, "")
}

func TestCompanionIsAskedBeforeAMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, host, link := startWebinar(t, 11901)
		ann, bob := c.visit("lyon", "Ann", link).enters("guest"), c.visit("brest", "Bob", link).enters("guest")
		for _, with := range []string{ann.ownIdentity, "two\nlines", strings.Repeat("x", 257)} {
			ann.expect("invalid", "POST companion", object{"on": true, "with": with})
		}
		ann.act("companion", object{"on": true, "with": host.ownIdentity})
		host.wantAttribute(ann, livekit.CompanionAttribute, host.ownIdentity)

		ann.reload()
		host.act("groups/open", groupsOf([]*visitor{ann, bob}, nil))
		bob.movesTo("1").act("companion", object{"on": true})
		joined := ann.enters("guest").isIn("main").isInvitedTo(1).Join().Participant
		if joined.Attributes[livekit.CompanionAttribute] != host.ownIdentity {
			t.Errorf("after a reload, Ann joins as %v", joined)
		}
		host.act("groups/assign", object{"identity": ann.ownIdentity, "group": host.groupID(2)})
		c.failOver("lyon", "brest", ann)
		host.wantAttribute(ann.isInvitedTo(2), livekit.CompanionAttribute, host.ownIdentity)
		wantLines(t, "the board", host.board(), "Ann companion", "Bob 1", "Host")

		ann.expect("groups_assigned", "POST groups/choose", object{"group": host.groupID(1)})
		for range 2 {
			ann.act("groups/choose", object{"group": host.groupID(2)})
		}
		check(t, ann.movesTo("2").Close()) // her cookies are for the lost node, so she keeps her pass
		ann.enters("guest").isIn("2").isInvitedTo(0)
		host.act("groups/assign", object{"identity": ann.ownIdentity, "group": host.groupID(1)})
		bob.wantAttribute(ann.movesTo("1"), livekit.CompanionAttribute, host.ownIdentity)
		host.act("groups/close", nil)
		ann.movesTo("main")

		host.act("groups/open", groupsOf([]*visitor{ann, bob.movesTo("main")}))
		ann.isInvitedTo(1).act("companion", object{"on": false})
		if joined := ann.movesTo("1").Join().Participant; joined.Attributes[livekit.CompanionAttribute] != "" {
			t.Errorf("without the mode, Ann joins as %v", joined)
		}
		bob.isInvitedTo(1).Stays()
	})
}

func TestCompanionWhoHostsOrHasTwoTabs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, host, link := startWebinar(t, 11902)
		laptop := c.visit("lyon", "Ann", link).enters("guest")
		phone := laptop.opensTab()
		laptop.act("companion", object{"on": true})
		host.act("companion", object{"on": true})
		host.wantAttribute(laptop, livekit.CompanionAttribute, "true")
		host.wantAttribute(phone, livekit.CompanionAttribute, "")
		host.act("groups/open", groupsOf([]*visitor{host, phone}, nil))
		phone.act("companion", object{"on": false})
		phone.isInvitedTo(1).Stays()

		host.isInvitedTo(1).act("groups/choose", object{"group": host.groupID(2)})
		host.movesTo("2")
		laptop.reload().enters("guest").isIn("main")
		if late := read[workshopReply](host, "groups").Latecomers; late != nil {
			t.Errorf("the host is alerted to %q", late)
		}
		host.act("groups/close", nil)
		previous := read[workshopReply](host.movesTo("main"), "groups?people").Previous
		if members := previous.Groups[0].Members; len(members) != 2 {
			t.Errorf("the first group had %v", members)
		}

		laptop.reload()
		time.Sleep(propagation)
		host.act("groups/open", groupsOf([]*visitor{phone}))
		phone.movesTo("1")
	})
}

func TestInterpreterWaitsForACompanion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, host, link := startWebinar(t, 11903)
		lea, signer := c.visit("lyon", "Lea", link).enters("guest"), c.visit("brest", "Signer", link).enters("guest")
		host.act("interpreter", object{"identity": signer.ownIdentity, "on": true})
		lea.act("companion", object{"on": true})
		body := groupsOf([]*visitor{lea, signer}, nil)
		body["parties"] = [][]string{{lea.ownIdentity, signer.ownIdentity}}
		host.act("groups/open", body)
		host.act("groups/assign", object{"identity": signer.ownIdentity, "group": host.groupID(2)})
		wantLines(t, "the board", host.board(), "Host", "Lea companion", "Signer companion")
		lea.isInvitedTo(2).act("groups/choose", object{"group": host.groupID(2)})
		lea.movesTo("2")
		signer.movesTo("2")
	})
}

func TestCompanionWhoStaysBehindReceivesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, host, link := startWebinar(t, 13304)
		microphone := newTalker(host.reload().entersByPage("host").Client, livekit.Encryption_NONE)
		audio, video := microphone.microphone.Info.Sid, host.PublishVideo(1, 2, 100).Info.Sid
		var in inbox
		eve := c.visit("lyon", "Eve", link).gets("guest")
		connect := func(o client.Options) {
			o.BuiltInPage = true
			eve.connectsWith(in.watching(o), "").OpenData()
		}
		receives := func(when string, want bool) {
			t.Helper()
			grows := func(sid string) func() bool { // a new subscription counts from zero
				track, before := eve.Track(sid), eve.Packets(sid)
				return func() bool { return eve.Packets(sid) > before || eve.Track(sid) != track && eve.Packets(sid) > 0 }
			}
			hears, sees := grows(audio), grows(video)
			host.chat(when, when)
			host.SendData(false, []byte("lossy "+when))
			microphone.say()
			text, history := in.take(), string(eve.expect("", "GET chat", nil).body)
			for what, got := range map[string]bool{
				"audio": hears(), "video": sees(),
				"chat": strings.Count(text, when) > 1, "data": strings.Contains(text, "lossy "+when),
				"the history": strings.Contains(history, when), "a secret": want != strings.Contains(text+history, "secret"),
			} {
				if got != want {
					t.Errorf("%s: the check of %s gives %t", when, what, got)
				}
			}
		}
		connect(client.Options{Token: eve.firstToken})
		eve.act("companion", object{"on": true})
		receives("before", true)

		host.act("groups/open", groupsOf([]*visitor{eve}))
		receives("secret one", false)
		eve.reload().gets("guest")
		connect(client.Options{Token: eve.firstToken})
		receives("secret two", false)
		host.chat("private", "please follow", eve.ownIdentity)
		host.act("groups/message", object{"text": "five minutes"})
		host.act("polls", object{"id": "p", "kind": "quick", "question": "Hire?", "choices": []string{"Yes", "No"}})
		host.act("polls/p/open", object{"audience": "room"})
		eve.expect("no_poll", "GET polls/p", nil)
		wantText(t, in.take(), "please follow", "five minutes")
		host.act("chat/history", object{"on": true})
		receives("secret three", false)
		host.act("chat/history", object{"on": false})

		host.act("groups/assign", object{"identity": eve.ownIdentity, "group": ""})
		receives("allowed", true)
		wantText(t, string(eve.expect("", "GET chat", nil).body), "before")

		host.act("groups/assign", object{"identity": eve.ownIdentity, "group": host.groupID(1)})
		receives("secret four", false)
		host.act("groups/return", object{"on": true})
		receives("free to move", true)
		host.act("groups/return", object{"on": false})
		receives("secret five", false)
		host.act("groups/close", nil)
		c.Kill("lyon")
		time.Sleep(3 * time.Second)
		eve.switchesTo("brest") // which replays the messages that a client lacks
		connect(client.Options{Token: eve.Token(), After: eve.Client.Client, SDK: livekit.ClientInfo_JS})
		receives("afterwards", true)
	})
}
