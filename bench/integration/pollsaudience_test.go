package integration

import (
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/config"
)

func TestVoteInAGroupStaysThere(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, host, link := startWebinar(t, 9523)
		juror := c.visit("lyon", "Juror", link).enters("guest")
		secretary := c.visit("lyon", "Secretary", link).enters("guest")
		candidate := c.visit("brest", "Candidate", link).enters("guest")
		host.openVote("first", "roll_call", "Start?")
		host.act("polls/first/close", nil)
		before := string(candidate.expect("", "GET polls?all", nil).body)
		host.act("groups/open", groupsOf([]*visitor{host, juror, secretary}))
		for _, v := range []*visitor{host, juror, secretary} {
			v.movesTo("1")
		}
		jury := []string{host.ownIdentity[:len("host-")+16], juror.ownIdentity[:len("guest-")+16]}
		for id, opening := range map[string]object{
			"room": {"voters": jury}, "voters": {"voters": jury, "audience": "voters"}, "quick": {"audience": "room"},
		} {
			kind := map[bool]string{true: "quick", false: "roll_call"}[id == "quick"]
			host.act("polls", object{"id": id, "kind": kind, "question": "Hire?", "choices": []string{"Yes", "No"}})
			host.act("polls/"+id+"/open", opening)
			juror.casts("", id, 1, "")
			candidate.casts("no_ballot", id, 0, "")
			if seen := string(candidate.expect("", "GET polls?all", nil).body); seen != before {
				t.Errorf("during the vote for %s, the candidate gets %s", id, seen)
			}
			host.act("polls/"+id+"/close", nil)
		}
		host.act("groups/close", nil)
		for _, id := range []string{"room", "voters", "quick"} {
			juror.expect("", "GET polls/"+id, nil)
			secretary.expect(map[string]string{"voters": "no_poll"}[id], "GET polls/"+id, nil)
			candidate.expect("no_poll", "GET polls/"+id, nil)
		}
	})
}

func TestRollCallDoesNotNameAWebinarsAudience(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, host, link := startWebinar(t, 9524)
		host.act("webinar", object{"on": true})
		ann := c.visit("lyon", "Ann", link).enters("guest")
		c.visit("brest", "Bob", link).enters("guest").reload().enters("guest")
		host.openVote("v", "roll_call", "Adopt?")
		ann.casts("", "v", 0, "")
		host.act("polls/v/close", nil)
		host.act("webinar", object{"on": false})
		r := read[pollReply](ann, "polls/v")
		if len(r.Roll) != 2 || r.Roll[0].Name != "Ann (guest)" || r.Withheld != 1 {
			t.Errorf("Ann reads %+v", r)
		}
		if r := read[pollReply](host, "polls/v"); len(r.Roll) != 3 {
			t.Errorf("the host reads %+v", r)
		}
	})
}

func TestLockHidesOnlyTheVotesOfTheClosedSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, host, link := startWebinar(t, 9525)
		voters := host.voters()
		clerk := c.visit("lyon", "Clerk", link).enters("guest")
		public := c.visit("brest", "Public", link).enters("guest")
		host.act("cohost", object{"identity": clerk.ownIdentity, "on": true})
		vote := func(id string) {
			host.act("polls", object{"id": id, "kind": "roll_call", "question": "Adopt?"})
			host.act("polls/"+id+"/open", object{"voters": voters})
			host.act("polls/"+id+"/close", nil)
		}
		vote("public")
		public.reload()
		time.Sleep(propagation)
		host.act("lock", object{"on": true})
		clerk.expect("", "GET polls/public", nil)
		vote("closed")
		host.act("lock", object{"on": false})
		clerk.expect("", "GET polls/closed", nil)
		public.enters("guest").expect("", "GET polls/public", nil)
		public.expect("no_poll", "GET polls/closed", nil)
	})
}

func TestRecessRevealsNoVoteOfAClosedSession(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, chair, link := startCouncil(t, 13303, "")
		guest := func(name string) *visitor { return c.visit("paris", name, link).enters("guest") }
		appoint := func(v *visitor) { chair.act("cohost", object{"identity": v.ownIdentity, "on": true}) }
		vote := func(id string) {
			chair.opensForMembers(id, "roll_call", "About "+id)
			chair.act("polls/"+id+"/close", nil)
		}
		clerk, held, lockedOut := guest("Clerk"), guest("Held"), guest("Absent")
		appoint(clerk)
		appoint(held)
		lockedOut.reload()
		vote("public")
		chair.act("hold", object{"identity": held.ownIdentity})
		vote("hold")
		chair.answer("admit", "")
		held.enters("guest")
		clerk.reload()
		chair.act("lock", object{"on": true})
		vote("lock")
		chair.openVote("adhoc", "roll_call", "Hire?", object{"for": "Mandator", "holder": chair.voters()[1]})
		chair.act("polls/adhoc/close", nil)
		chair.act("lock", object{"on": false})
		appoint(lockedOut.enters("guest"))
		if seen := string(lockedOut.expect("", "GET voters", nil).body); strings.Contains(seen, "Mandator") {
			t.Errorf("the proposed voters reveal the roll of a closed session: %s", seen)
		}

		for _, v := range []*visitor{chair, held, lockedOut} {
			v.reload()
		}
		c.awaitEmptyCluster()
		chair.enters("host")
		for v, want := range map[*visitor]string{clerk: "public hold lock", held: "public lock", lockedOut: "public"} {
			appoint(v.enters("guest"))
			list := string(v.expect("", "GET polls?all", nil).body)
			for _, id := range []string{"public", "hold", "lock"} {
				maySee := strings.Contains(want, id)
				shown, closed := v.request("GET", "polls/"+id, nil), v.request("POST", "polls/"+id+"/close", nil)
				if strings.Contains(list, "About "+id) != maySee || (shown.Code == "") != maySee || closed.Code != shown.Code {
					t.Errorf("%s gets %q and %q for the vote %s, and the list %s", v.name, shown.Code, closed.Code, id, list)
				}
			}
			v.expect("forbidden", "GET poll-report", nil)
		}
	})
}

func TestIncompleteSecretVoteIsCancelledWithItsMeeting(t *testing.T) {
	auditDir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 9526, 0, func(cfg *config.Config) {
			cfg.Meetings.Enabled, cfg.Audit.Dir = true, filepath.Join(auditDir, cfg.Name)
		}, "paris")
		m := c.createMeeting("paris", "link")
		host := c.visit("paris", "Host", m.HostLink).enters("host")
		ann := c.visit("paris", "Ann", m.GuestLink).enters("guest")
		host.openVote("v", "secret", "Adopt?")
		code := ann.casts("", "v", 1, "").Receipt
		host.act("end", nil)
		time.Sleep(15 * time.Second)
		host.reload().follow(m.HostLink)
		host.gets("host").wantOutcome("v", "cancelledincomplete[]")
		if record := host.recordOfDecisions("en"); strings.Contains(record, "Ann") || c.storesAnywhere(code) ||
			!strings.Contains(record, "not everyone had voted") || c.ballotKeys("paris") > 0 {
			t.Errorf("its key or a receipt is left, or the record is:\n%s", record)
		}
		wantText(t, auditLog(t, auditDir), "/cancel v incomplete")
	})
}
