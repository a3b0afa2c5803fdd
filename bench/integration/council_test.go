package integration

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/node"
	adminpb "maille/proto/admin"
)

type councilReply struct {
	Members []struct {
		ID                    int
		Name, Status, Address string
		Suggested             struct{ ID string }
		ProxyEnded            bool `json:"proxy_ended"`
	}
	Others     []struct{ ID, Kind string }
	Attendance struct {
		Present, Represented, Absent, Required int
		Quorate                                bool
	}
}

// wantAttendance takes the numbers of those present, represented and absent.
func (v *visitor) wantAttendance(when, want string) {
	v.c.t.Helper()
	a := read[councilReply](v, "council").Attendance
	if got := fmt.Sprint(a.Present, a.Represented, a.Absent); got != want {
		v.c.t.Fatalf("%s, the attendance is %s, want %s", when, got, want)
	}
}

func (v *visitor) opensForMembers(id, kind, question string, notTakingPart ...int) {
	v.c.t.Helper()
	v.expect("", "POST polls", object{"id": id, "kind": kind, "question": question})
	v.act("polls/"+id+"/open", object{"members": true, "not_taking_part": notTakingPart})
}

// castsAll gives one choice to the visitor's own ballot and to their proxies.
func (v *visitor) castsAll(id string, choice int) {
	v.c.t.Helper()
	for _, b := range v.currentPoll().Ballots {
		v.expect("", "POST polls/"+id+"/ballot", object{"number": b.Number, "choice": choice, "nonce": newNonce()})
	}
}

// records enters one choice for all who sit in the room.
func (v *visitor) records(id string, choice int) {
	v.c.t.Helper()
	var ballots []object
	for _, voter := range read[struct{ Current pollReply }](v, "polls?all").Current.Roll {
		if voter.InRoom {
			ballots = append(ballots, object{"number": voter.Number, "choice": choice})
		}
	}
	v.act("polls/"+id+"/record", object{"ballots": ballots, "nonce": newNonce()})
}

func (v *visitor) wantOutcome(id, want string) {
	v.c.t.Helper()
	if r := read[pollReply](v, "polls/"+id); fmt.Sprint(r.Outcome, r.Cancellation, r.Counts) != want {
		v.c.t.Errorf("%s reads %+v, want %s", v.name, r, want)
	}
}

func wantText(t *testing.T, text string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(text, part) {
			t.Errorf("%q is missing from:\n%s", part, text)
		}
	}
}

// The council has 45 members: 1 is the chair, 2 to 29 sign in, 30 to 32 are guests, 33 calls, 34 to 37 sit in the
// room, 38 to 43 have given proxies, and 44 and 45 are absent.
func TestCouncil(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	auditDir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		nodes := []string{"paris", "lyon", "brest"}
		c := startWithSignIn(t, 9520, func(o *node.Options) {
			cfg := &o.Config
			enableInboundSIP(cfg)
			cfg.Meetings.DialInNumber, cfg.Room.DepartureTimeoutS = "+33 100", 3
			cfg.Audit.Dir = filepath.Join(auditDir, cfg.Name)
		}, nodes...)
		c.Single = true
		c.Net.Resolution(5 * time.Millisecond)
		leader, survivors := c.Leader()
		nameOf := func(id int) string { return fmt.Sprintf("Elu%02d", id) }
		chair := c.visit(survivors[0], nameOf(1), "").signIn()
		link := chair.owns("link")

		list := "Nom\tCourriel\r\n"
		for id := 1; id <= 45; id++ {
			list += nameOf(id) + "\t" + addressOf(nameOf(id)) + "\r\n"
		}
		refused := chair.act("council/members", object{"list": list + "Elu46\telu46@town"})
		wantText(t, string(refused.body), `"saved":false`, `"line":47`)
		chair.act("council/members", object{"list": list})
		chair.act("council/rules", object{"casting_vote": 1})
		var notes []object
		for i, holder := range []int{2, 3, 4, 5, 30, 34} {
			notes = append(notes, object{"member": 38 + i, "holder": holder})
		}
		for id := 34; id <= 37; id++ {
			notes = append(notes, object{"member": id, "in_room": true})
		}
		chair.act("council/sitting", object{"notes": notes})
		chair.expect("proxy_limit", "POST council/sitting", object{"notes": []object{{"member": 44, "holder": 2}}})

		members := map[int]*visitor{1: chair}
		for id := 2; id <= 32; id++ {
			members[id] = c.visit(survivors[id%2], nameOf(id), link)
			if id < 30 {
				members[id].signIn()
			}
		}
		public := c.visit(leader, "Public", link)
		enter := func() {
			for id := 1; id <= 32; id++ {
				members[id].connects(members[id].request("POST", "join", object{
					"link": members[id].link, "name": members[id].name,
				}).Token, "")
			}
		}
		dial := func() *telephone {
			p := c.telephone(survivors[0], "+33601")
			time.Sleep(110 * time.Millisecond) // see startDialIn
			p.press(chair.expect("", "POST open", nil).DialIn.PIN)
			time.Sleep(propagation)
			for _, other := range read[councilReply](chair, "council").Others {
				if other.Kind == "phone" {
					chair.act("council/sitting", object{"notes": []object{{"member": 33, "participant": other.ID}}})
				}
			}
			return p
		}
		enter()
		public.enters("guest").expect("forbidden", "GET council", nil)
		caller := dial()
		notes = nil
		for _, m := range read[councilReply](chair, "council").Members {
			if m.Suggested.ID != "" {
				notes = append(notes, object{"member": m.ID, "participant": m.Suggested.ID})
			}
		}
		chair.act("council/sitting", object{"notes": notes})
		chair.wantAttendance("at the start", "37 6 2")

		// Member 38 arrives during the first vote, whose roll is fixed. Then the leader dies.
		chair.opensForMembers("a", "roll_call", "Budget", 3)
		late := c.visit(survivors[1], nameOf(38), link).signIn().enters("user")
		late.casts("no_ballot", "a", 0, "")
		public.casts("no_ballot", "a", 0, "")
		chair.expect("invalid", "POST polls/a/record",
			object{"ballots": []object{{"number": 1, "choice": 0}}, "nonce": newNonce()})
		caller.press("3")
		for id := 1; id <= 32; id++ {
			if id == 16 {
				public.reload()
				c.Kill(leader)
				time.Sleep(30 * time.Second)
			}
			members[id].castsAll("a", 0)
		}
		chair.records("a", 1)
		chair.act("polls/a/close", nil)
		members[7].wantOutcome("a", "adopted[35 5 1]")

		// The recess closes the room. The proxy of the latecomer has ended, although he has left again.
		caller.close()
		late.reload()
		for _, m := range members {
			m.reload()
		}
		c.waitFor(5*time.Minute, "the room to close", func() bool {
			time.Sleep(5 * time.Second)
			return len(c.Status(survivors[0]).Rooms) == 0
		})
		time.Sleep(20 * time.Minute)
		enter()
		caller = dial()
		defer caller.close()
		chair.wantAttendance("after the recess", "37 5 3")

		chair.opensForMembers("b", "secret", "Sanction")
		members[9].castsAll("b", 1)
		chair.act("polls/b/cancel", nil)
		members[10].expect("poll_cancelled", "POST polls/b/ballot", object{"number": 9, "nonce": newNonce()})
		if r := read[pollReply](members[10], "polls/b"); len(r.Roll)+len(r.Receipts)+r.Turnout > 0 {
			t.Errorf("a cancelled vote shows %+v", r)
		}

		// 1 to 17 have 21 ballots with their proxies. The others and the room have 21 too.
		chair.opensForMembers("c", "roll_call", "Taxe")
		for id := 1; id <= 32; id++ {
			members[id].castsAll("c", min(id/19, 1))
		}
		caller.press("2")
		chair.records("c", 1)
		chair.act("polls/c/close", nil)
		members[7].wantOutcome("c", "adopted[21 21 0]")
		if earlier := read[struct{ Others []pollReply }](members[7], "polls?all").Others; len(earlier) != 2 {
			t.Errorf("a member has the earlier results %+v", earlier)
		}

		record := chair.recordOfDecisions("fr")
		wantText(t, record, "Relevé des décisions – Jury", "Présents (37) : Elu01, Elu02, Elu03,",
			"Représentés (5) : Elu38, par procuration à Elu02 ;", "Absents (3) : Elu39, Elu44, Elu45",
			"et non par leur compte (4) : Elu30, Elu31, Elu32, Elu33", "Quorum atteint : 36 présents, 23 requis",
			"Suffrages exprimés : 40", "Contre (5) : Elu34* ;", "Ne prennent pas part au vote (1) : Elu03",
			"Changements dans les présences\nReprésentés (1) : Elu39, par procuration à Elu03\nAbsents (1) : Elu38\n",
			"2. Sanction", "Annulé sans dépouillement. La présidence", "la voix prépondérante l’emporte : Elu01.")
		wantText(t, auditLog(t, auditDir), "/cancel b", "/record a", "/council/members 45")
	})
}

func startCouncil(t *testing.T, seed uint64, list string) (c *Cluster, chair *visitor, link string) {
	c = startWithSignIn(t, seed, func(*node.Options) {}, "paris")
	chair = c.visit("paris", "Odile", "").signIn()
	link = chair.owns("link")
	chair.enters("host").act("council/members", object{"list": "Odile <" + addressOf("Odile") + ">\n" + list})
	return c, chair, link
}

func TestRulesOfACouncil(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, chair, link := startCouncil(t, 9521, addressOf("Irene")+"\nPaul\nZoé")
		chair.expect("", "POST polls", object{"id": "s", "kind": "secret", "question": "Elect?"})
		chair.act("council/rules", object{"secret_forbidden": true})
		chair.expect("secret_forbidden", "POST polls", object{"id": "t", "kind": "secret", "question": "Elect?"})
		chair.expect("secret_forbidden", "POST polls/s/open", object{"members": true})
		chair.expect("secret_forbidden", "POST polls/s/open", object{"voters": chair.voters()})

		irene := c.visit("paris", "Irene", link).signIn().enters("user")
		chair.act("cohost", object{"identity": irene.ownIdentity, "on": true})
		irene.act("council/sitting", object{"notes": []object{{"member": 3, "holder": 1}}})
		if seen := read[councilReply](irene, "council"); seen.Members[0].Address != "" || seen.Attendance.Quorate {
			t.Errorf("the clerk sees %+v", seen)
		}
		for _, step := range [][2]string{{"a", "no_quorum[2 0 0]"}, {"b", "adopted[2 0 0]"}} {
			id := step[0]
			chair.expect("", "POST polls", object{"id": id, "kind": "roll_call", "question": "Adopt?"})
			chair.expect("voter_left", "POST polls/"+id+"/open", object{"members": true, "expected": []int{1, 4}})
			chair.act("polls/"+id+"/open", object{"members": true, "expected": []int{1, 2, 3}})
			chair.act("council/rules", object{"proxies_count": true}) // an open vote keeps its rules
			chair.castsAll(id, 0)
			chair.act("polls/"+id+"/close", nil)
			chair.expect("poll_counted", "POST polls/"+id+"/cancel", nil)
			irene.wantOutcome(id, step[1])
		}
	})
}

func TestMemberWithoutAnAccountIsErased(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, chair, _ := startCouncil(t, 9522, "Gaston <g@example.org>\nPaul")
		chair.act("council/sitting", object{"notes": []object{{"member": 2, "holder": 1}}})
		chair.opensForMembers("a", "roll_call", "Adopt?", 3)
		chair.castsAll("a", 1)
		chair.act("polls/a/close", nil)
		admin, gaston := c.Nodes["paris"].Node.Admin(), &adminpb.UserRequest{User: "G@example.org"}
		r, err := admin.ShowUser(t.Context(), gaston)
		check(t, err)
		if len(r.Memberships) != 1 || r.Memberships[0].ProxyTo != "Odile" || len(r.Votes) != 1 ||
			r.Votes[0].Status != "represented" || !c.storesAnywhere("Gaston") {
			t.Fatalf("his export is %v", r)
		}
		_, err = admin.EraseUser(t.Context(), gaston)
		check(t, err)
		c.waitFor(time.Minute, "his name and address to leave the disk", func() bool {
			time.Sleep(5 * time.Second)
			return !c.storesAnywhere("Gaston") && !c.storesAnywhere("g@example.org")
		})
		wantText(t, chair.recordOfDecisions("en"), "Represented (1): Name erased, by proxy to Odile", "Against: 2")
		hasName := func(m struct{ Name string }) bool { return m.Name == "Paul" }
		if left := read[struct{ Members []struct{ Name string } }](chair, "council").Members; len(left) != 2 ||
			!slices.ContainsFunc(left, hasName) {
			t.Errorf("the members are %v", left)
		}
	})
}
