package integration

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/bench/load/client"
	"maille/node"
	"maille/node/config"
	"maille/proto/livekit"
)

// moved is how a session ends when its participant is sent to another room.
const moved = "MIGRATION RECONNECT"

type groupsReply struct {
	Groups []struct {
		ID, Name string
		Help     bool
	}
	Own    string
	LeftMs int64 `json:"left_ms"`
	People []struct{ ID, Name, In, Stays string }
	Plan   struct {
		Groups []struct{ Members []struct{ ID, Name string } }
	}
}

// groupsOf returns the body of a request that opens a group for each list.
func groupsOf(lists ...[]*visitor) object {
	var groups []object
	for i, members := range lists {
		var identities []string
		for _, v := range members {
			identities = append(identities, v.ownIdentity)
		}
		groups = append(groups, object{"name": fmt.Sprint("Group ", i+1), "members": identities})
	}
	return object{"groups": groups}
}

// group returns the number at the end of the name of the visitor's room, or "main".
func (v *visitor) group() string {
	if name := v.Join().Room.Name; strings.Contains(name, "-group-") {
		return name[strings.LastIndex(name, "-")+1:]
	}
	return "main"
}

// movesTo reconnects with the latest token, as SDKs do.
func (v *visitor) movesTo(group string) *visitor {
	v.c.t.Helper()
	v.Ends(moved)
	return v.connectsWith(client.Options{Token: v.Token(), BuiltInPage: true}, "").isIn(group)
}

func (v *visitor) isIn(group string) *visitor {
	v.c.t.Helper()
	if v.group() != group {
		v.c.t.Fatalf("%s is in group %s, want %s", v.name, v.group(), group)
	}
	return v
}

// board returns each person with the last character of their group's ID, and why they stay there.
func (v *visitor) board() (lines []string) {
	for _, p := range read[groupsReply](v, "groups?people").People {
		line := strings.TrimSuffix(p.Name, " (guest)") + " " + p.In[max(len(p.In)-1, 0):] + " " + p.Stays
		lines = append(lines, strings.Join(strings.Fields(line), " "))
	}
	return lines
}

func TestGroups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, host, link := startWebinar(t, 9501)
		host.expect("", "PATCH", object{"attendance": true})
		ann, bob := c.visit("lyon", "Ann", link).entersByPage("guest"), c.visit("brest", "Bob", link).enters("guest")
		robot := c.Join("paris", host.Join().Room.Name, "Robot")
		mainToken := ann.Token()
		if !ann.shareScreen() {
			t.Fatal("Ann cannot share her screen")
		}
		ann.expect("forbidden", "POST groups/open", groupsOf(nil))
		host.expect("groups_too_large", "POST groups/open", groupsOf(make([][]*visitor, 51)...))
		host.act("groups/open", groupsOf([]*visitor{ann}, []*visitor{bob}))
		host.expect("groups_open", "POST groups/open", groupsOf(nil))
		ann.movesTo("1")
		bob.movesTo("2")
		robot.Stays()
		if !ann.shareScreen() {
			t.Error("Ann cannot share her screen in her group")
		}
		late := c.visit("paris", "Late", link).enters("guest").isIn("main")
		wantLines(t, "the board", host.board(), "Ann 1", "Bob 2", "Host", "Late", "Robot application")
		if people := ann.board(); len(people) > 0 {
			t.Errorf("a guest sees who is where: %q", people)
		}

		groups := read[groupsReply](host, "groups").Groups
		ann.expect("groups_assigned", "POST groups/choose", object{"group": groups[1].ID})
		ann.reload().connects(mainToken, "").isIn("1")
		ann.reload().enters("guest").isIn("1")
		host.act("groups/assign", object{"identity": late.ownIdentity, "group": groups[1].ID})
		late.movesTo("2")

		ann.act("groups/help", object{"on": true})
		if seen := read[groupsReply](bob, "groups"); seen.Groups[0].Help {
			t.Error("Bob learns that another group needs help")
		}
		if seen := read[groupsReply](host, "groups"); !seen.Groups[0].Help {
			t.Error("the host does not see the call for help")
		}
		host.act("groups/choose", object{"group": groups[0].ID})
		host.movesTo("1").expect("main_room_only", "POST recording/start", nil)
		if ann.sees(host) == nil || bob.sees(host) != nil || read[groupsReply](host, "groups").Groups[0].Help {
			t.Error("the host's visit is not seen by exactly that group, or has not answered its call")
		}
		bob.OpenData()
		host.act("groups/message", object{"text": "Two minutes"})
		hasMessage := func(p *livekit.DataPacket) bool {
			return strings.Contains(string(p.GetUser().GetPayload()), "Two")
		}
		if !slices.ContainsFunc(bob.Data(), hasMessage) {
			t.Error("the message has not reached the other group")
		}

		host.act("lock", object{"on": true})
		c.visit("lyon", "Too late", link).gets("locked")
		host.act("remove", object{"identity": late.ownIdentity})
		late.Ends("PARTICIPANT_REMOVED DISCONNECT")
		late.tokensFail()
		host.act("groups/close", nil)
		for _, v := range []*visitor{host, ann, bob} {
			v.movesTo("main")
		}
		visits := read[struct{ Visits []struct{ Attendee string } }](host, "attendance").Visits
		attendees := make(map[string]bool)
		for _, visit := range visits {
			attendees[visit.Attendee] = true
		}
		if len(attendees) != 3 { // the host has entered before the list began
			t.Errorf("the attendance list has %d people, want 3: %v", len(attendees), visits)
		}
	})
}

// The main room stays empty for longer than its timeout, and the node that has opened the groups dies.
// An SDK must be told to unpublish its screen. The page stops its own, and would blame a host for that message, or for
// a withdrawn permission.
func TestMoveToAGroupStopsAScreen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, host, link := startWebinar(t, 9510)
		var mu sync.Mutex
		var told []string
		share := func(name string, page bool) *visitor {
			v := c.visit("lyon", name, link)
			record := func(m *livekit.SignalResponse) {
				mu.Lock()
				defer mu.Unlock()
				if sid := m.GetTrackUnpublished().GetTrackSid(); sid != "" {
					told = append(told, name+" unpublishes "+sid[:len("TR_VS")])
				}
				for _, p := range m.GetUpdate().GetParticipants() {
					if len(p.GetPermission().GetCanPublishSources()) > 0 {
						told = append(told, name+" sees a permission withdrawn")
					}
				}
			}
			v.connectsWith(client.Options{Token: v.gets("guest").firstToken, BuiltInPage: page, OnSignal: record}, "")
			v.PublishAudio(30)
			if !v.shareScreen() {
				t.Fatalf("%s cannot share a screen", name)
			}
			return v
		}
		page, sdk := share("Page", true), share("SDK", false)
		time.Sleep(3 * time.Second) // both clients have registered their tracks

		host.act("groups/open", groupsOf([]*visitor{page, sdk}))
		page.movesTo("1")
		sdk.movesTo("1")
		mu.Lock()
		defer mu.Unlock()
		wantLines(t, "the messages before the move", told, "SDK unpublishes TR_VS")
	})
}

func TestGroupTimerOutlastsTheMainRoomAndANode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, host, link := startWebinar(t, 9502)
		ann, bob := c.visit("lyon", "Ann", link).entersByPage("guest"), c.visit("brest", "Bob", link).enters("guest")
		ann.chat("1", "before the groups")
		body := groupsOf([]*visitor{ann}, nil)
		body["minutes"], body["choose"] = 1, true
		host.act("groups/open", body)
		opened := time.Now().Add(-propagation)
		ann.movesTo("1").chat("2", "in the group")
		bob.act("groups/choose", object{"group": read[groupsReply](bob, "groups").Groups[1].ID})
		bob.movesTo("2")
		host.reload()
		c.Kill("paris")
		time.Sleep(30 * time.Second)
		bob.reload().enters("guest").isIn("2")
		ann.Ends(moved)
		if late := time.Since(opened) - time.Minute; late.Abs() > time.Second {
			t.Errorf("the groups end %v after their time", late)
		}
		bob.movesTo("main")
		if chat := ann.movesTo("main").expect("", "GET chat",
			nil).Messages; fmt.Sprint(chat) != "[{before the groups}]" {
			t.Errorf("back in the main room, the chat is %v", chat)
		}
	})
}

func TestLockSparesOnlyThoseBetweenTwoRooms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, host, link := startWebinar(t, 9508)
		slow, gone := c.visit("lyon", "Slow", link).enters("guest"), c.visit("brest", "Gone", link).enters("guest")
		host.act("groups/open", groupsOf([]*visitor{slow, gone}))
		gone.movesTo("1").reload()
		time.Sleep(propagation)
		host.act("lock", object{"on": true})
		slow.movesTo("1").Stays()
		gone.gets("locked")
	})
}

func TestEndingAMeetingEndsItsGroups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, host, link := startWebinar(t, 9503)
		ann := c.visit("lyon", "Ann", link).enters("guest")
		host.act("groups/open", groupsOf([]*visitor{ann}))
		ann.movesTo("1")
		host.act("end", nil)
		ann.Ends("ROOM_DELETED DISCONNECT")
		ann.tokensFail()
		host.enters("host")
		ann.reload().enters("guest").isIn("main")
	})
}

func TestGroupsInheritTheRegionLimit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 9504, 10*time.Millisecond, enableMeetings, "paris", "lyon", "brest")
		m := c.createMeeting("paris", "link")
		claims := defaultClaims("backend", m.Room)
		claims.LimitRegions("paris,lyon")
		c.JoinAs("paris", claims)
		host, ann := c.visit("paris", "Host", m.HostLink).enters("host"),
			c.visit("brest", "Ann", m.GuestLink).enters("guest")
		host.act("groups/open", groupsOf([]*visitor{ann}))
		if node := livekit.NodeOf(ann.movesTo("1").Join().Participant); node == "brest" {
			t.Error("the group is served outside the meeting's regions")
		}
		host.expect("restricted", "POST polls", object{"id": "v", "kind": "secret", "question": "Adopt?"})
	})
}

func TestHostSeesWhyAParticipantStays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 9505, 10*time.Millisecond, func(cfg *config.Config) {
			cfg.Meetings.Enabled = true
			cfg.Keys["service"] = strings.Repeat("s", 32)
			cfg.Scopes = config.Scopes{{
				Name: "s", Keys: []string{"service"}, Rooms: []string{"meeting-*"},
				MaxRooms: 1,
			}}
		}, "paris")
		m := c.createMeeting("paris", "link")
		host, ann := c.visit("paris", "Host", m.HostLink).enters("host"),
			c.visit("paris", "Ann", m.GuestLink).enters("guest")
		host.act("groups/open", groupsOf([]*visitor{ann}))
		ann.Stays()
		wantLines(t, "the board", host.board(), "Ann full", "Host")
		ann.reload().enters("guest").isIn("main")
	})
}

func TestPreparedGroups(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startWithSignIn(t, 9506, func(*node.Options) {}, "paris")
		host := c.visit("paris", "Odile", "").signIn()
		irene := c.visit("paris", "Irene", host.owns("link"))
		plan := object{"groups": []object{{"name": "Budget", "members": []string{addressOf("Irene")}}}}
		if reply := host.act("groups/plan", plan); !strings.Contains(string(reply.body), `"saved":false`) {
			t.Errorf("a plan with an unknown address gives %s", reply.body)
		}
		irene.signIn()
		host.act("groups/plan", plan)
		member := read[groupsReply](host, "groups?people").Plan.Groups[0].Members[0]
		host.enters("host").act("groups/open",
			object{"groups": []object{{"name": "A", "members": []string{member.ID}}}})
		irene.enters("user").isIn("1")

		report, err := c.Nodes["paris"].Node.Admin().EraseUser(t.Context(), userNamed("Irene"))
		check(t, err)
		if groups := report.PreparedGroups; len(groups) != 1 || groups[0].Group != "Budget" {
			t.Errorf("the user's report has the groups %v", groups)
		}
		if left := read[groupsReply](host, "groups?people").Plan.Groups[0].Members; len(left) > 0 {
			t.Errorf("after an erasure, the plan has %v", left)
		}
	})
}

// Each participant has a microphone, and must hear a neighbour again within 5 s of the host's request.
func TestCrowdSplitsAndReturns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 5
		nodes := []string{"paris", "lyon", "brest"}
		c := StartWith(t, 9507, 10*time.Millisecond, enableMeetings, nodes...)
		c.Single = true
		c.Net.Resolution(5 * time.Millisecond)
		m := c.createMeeting("paris", "link")
		host := c.visit("paris", "Host", m.HostLink).enters("host")
		crowd := make([]*visitor, size*fasttest.IfFull(30, 2))
		each := func(do func(i int)) {
			var wg sync.WaitGroup
			for i := range crowd {
				wg.Go(func() { do(i) })
			}
			wg.Wait()
		}
		// The first of each group speaks.
		connect := func(i int, token string) {
			v, speaker := crowd[i], crowd[i-i%size]
			v.Client = c.join(v.node, v.node, "", client.Options{Token: token, NoAutoSubscribe: true, Eager: true})
			if v == speaker {
				v.PublishAudio(30)
				return
			}
			sid := v.sidOf(speaker.ownIdentity, livekit.TrackSource_MICROPHONE)
			v.Subscribe(true, sid)
			v.WaitPackets(sid, 1)
		}
		for i := range crowd {
			crowd[i] = c.visit(nodes[i%len(nodes)], fmt.Sprint("Guest ", i), m.GuestLink).gets("guest")
		}
		each(func(i int) { connect(i, crowd[i].firstToken) })

		for _, route := range []string{"open", "close"} {
			start := time.Now()
			host.expect("", "POST groups/"+route, groupsOf(slices.Collect(slices.Chunk(crowd, size))...))
			each(func(i int) {
				crowd[i].Ends(moved)
				connect(i, crowd[i].Token())
			})
			took := time.Since(start)
			t.Logf("%d participants hear each other %v after the groups %s", len(crowd), took, route)
			if took > 5*time.Second {
				t.Error("that is too long")
			}
			for i, v := range crowd {
				v.isIn(map[string]string{"open": fmt.Sprint(1 + i/size), "close": "main"}[route])
			}
		}
	})
}
