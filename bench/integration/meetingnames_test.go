package integration

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/config"
	"maille/proto/livekit"
)

// listedNames returns each visit of the attendance list as its former names and its name, sorted.
func (v *visitor) listedNames() (lines []string) {
	list := read[struct {
		Visits []struct {
			Name        string
			FormerNames []string `json:"former_names"`
		}
	}](v, "attendance")
	for _, visit := range list.Visits {
		lines = append(lines, strings.Join(append(visit.FormerNames, visit.Name), " > "))
	}
	slices.Sort(lines)
	return lines
}

func (v *visitor) wantGuestName(of *visitor, name string) {
	v.c.t.Helper()
	v.wantAttribute(of, livekit.NameAttribute, name)
	if got := v.sees(of).Name; got != name+" (guest)" {
		v.c.t.Fatalf("%s sees %s as %q", v.name, name, got)
	}
}

func TestGuestCorrectsTheirName(t *testing.T) {
	auditDir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 11905, 10*time.Millisecond, func(cfg *config.Config) {
			cfg.Meetings.Enabled, cfg.Audit.Dir = true, filepath.Join(auditDir, cfg.Name)
		}, "paris", "lyon", "brest")
		m := c.createMeeting("paris", "link")
		host := c.visit("paris", "Host", m.HostLink)
		host.expect("", "PATCH ", object{"host": host.hostKey, "attendance": true})
		host.enters("host")
		ann, bob := c.visit("lyon", "iPad", m.GuestLink).enters("guest"), c.visit("lyon", "Bbo", m.GuestLink)
		for _, name := range []string{" \n", strings.Repeat("x", 61)} {
			ann.expect("invalid", "POST name", object{"name": name})
		}
		ann.expect("forbidden", "POST name", object{"identity": host.ownIdentity, "name": "Nobody"})
		host.expect("invalid", "POST name", object{"identity": ann.ownIdentity, "name": "Nobody"})
		wantText(t, string(ann.act("name", object{"name": " Ann\u202e\n"}).body), `"name":"Ann"`)
		host.wantGuestName(ann, "Ann")
		bob.enters("guest").act("name", object{"name": "Bob"})

		c.failOver("lyon", "brest", ann)
		host.wantGuestName(ann, "Ann")
		wantLines(t, "the list", host.listedNames(), "Bbo > Bob", "Host", "iPad > Ann")
		host.act("groups/open", groupsOf([]*visitor{host, ann}))
		host.movesTo("1").wantGuestName(ann.movesTo("1"), "Ann")
		check(t, ann.Close())
		ann.connects(ann.expect("", "POST join", object{"returning": true}).Token, "")
		host.wantGuestName(ann, "Ann")

		for i := range 5 {
			ann.expect("", "POST name", object{"name": fmt.Sprint("Ann ", i)})
		}
		ann.expect("renamed_too_often", "POST name", object{"name": "Anne"})
		ann.act("name", object{"name": "Ann 4"}) // a retry
		host.wantGuestName(ann, "Ann 4")
	})
	log := auditLog(t, auditDir)
	wantText(t, log, "Meeting POST /name", "renamed_too_often")
	if strings.Contains(log, "Ann 4") {
		t.Error("the audit log has a name")
	}
}

func TestHostNamesACaller(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, host, dial := startDialIn(t, 11906)
		host.expect("", "PATCH ", object{"attendance": true})
		caller := dial("+33602")
		defer caller.close()
		identity := host.seesCaller("Phone 3602").Identity
		host.act("name", object{"identity": identity, "name": "Marc"})
		host.act("name", object{"identity": identity, "name": "Marie", "seen": "Marc (Phone 3602)"})
		host.expect("name_changed", "POST name", object{"identity": identity, "name": "Max", "seen": "Phone 3602"})
		host.act("name", object{"identity": identity, "name": "Marie", "seen": "Marc (Phone 3602)"}) // a retry
		p := host.seesCaller("Marie (Phone 3602)")
		if p.Attributes[livekit.NameAttribute] != "Marie" || p.Attributes[livekit.RoleAttribute] != "phone" {
			t.Errorf("the caller appears as %v", p)
		}
		host.act("groups/open", object{"groups": []object{{"name": "A", "members": host.voters()[1:]}}})
		wantLines(t, "the board", host.board(), "Host", "Marie (Phone 3602) 1")
		wantLines(t, "the list", host.listedNames(),
			"Marie (Phone 3602)", "Phone 3602 > Marc (Phone 3602) > Marie (Phone 3602)")
	})
}

func TestNewNameGivesNoMembersBallot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, chair, link := startCouncil(t, 11907, "Chloé Martin")
		chair.expect("name_verified", "POST name", object{"name": "Chloé Martin"})
		eve := c.visit("paris", "Eve", link).enters("guest")
		chair.openVote("first", "roll_call", "Adopt?")
		eve.act("name", object{"name": "Chloé Martin"})
		eve.casts("", "first", 0, "")
		chair.act("polls/first/close", nil)
		if record := chair.recordOfDecisions("en"); !strings.Contains(record, "Eve (guest)") ||
			strings.Contains(record, "Chloé") {
			t.Errorf("the record is:\n%s", record)
		}
		chair.wantAttendance("after the new name", "1 0 1")
		chair.opensForMembers("second", "roll_call", "Adopt?")
		eve.casts("no_ballot", "second", 0, "")
	})
}

func TestEncryptedMeetingKeepsItsNames(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, m := startEncrypted(t, 11908)
		ann := c.visit("lyon", "Ann", m.GuestLink).entersEncrypted(nil)
		ann.expect("encrypted", "POST name", object{"name": "Anne"})
		ann.act("companion", object{"on": true})
		c.visit("paris", "Bob", m.GuestLink).entersEncrypted(nil).wantAttribute(ann, livekit.CompanionAttribute, "true")
	})
}
