package procedure

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
	"pgregory.net/rapid"

	_ "maille/bench/fixedseed"
	"maille/node/document"
	"maille/node/meet/names"
	"maille/node/meet/rights"
	meetpb "maille/proto/meet"
)

var start = time.Date(2027, 1, 5, 18, 0, 0, 0, time.UTC)

func councilOf(list ...string) *meetpb.Council {
	c := New()
	read, _ := names.Read(strings.Join(list, "\n"), names.Hints{}, strings.TrimSpace, 60, len(list))
	Revise(c, read.Entries).Apply()
	return c
}

// councillor is what the plain count knows of a member.
type councillor struct {
	// via is "account", "match", "phone" or "" for one who is not connected.
	via             string
	inRoom, recused bool
	holder          int // an index, or -1
	choice          int // of their own ballot, or -1 if they do not vote
	proxyChoice     int // of the ballot that their holder casts
}

func (c councillor) here() bool { return c.via != "" || c.inRoom }

// plainCount decides a vote as a clerk would on paper. It shares no code with the package.
func plainCount(all []councillor, rules *meetpb.Rules, secret bool) document.Outcome {
	var concerned, present, represented, yes, no float64
	for _, c := range all {
		choice := -1
		switch {
		case c.recused:
			continue
		case c.here():
			present, choice = present+1, c.choice
		case c.holder >= 0:
			if h := all[c.holder]; h.here() && !h.recused && (h.inRoom || h.via != "phone") {
				represented, choice = represented+1, c.proxyChoice
			}
		}
		concerned++
		yes, no = yes+map[int]float64{0: 1}[choice], no+map[int]float64{1: 1}[choice]
	}
	if rules.ProxiesCount {
		present += represented
	}
	quorate := map[meetpb.Rules_Quorum]bool{
		meetpb.Rules_MORE_THAN_HALF: present > concerned/2, meetpb.Rules_ONE_THIRD: present >= concerned/3,
		meetpb.Rules_TWO_THIRDS: present >= concerned*2/3, meetpb.Rules_NUMBER: present >= float64(rules.QuorumNumber),
		meetpb.Rules_NONE: true,
	}[rules.Quorum]
	chairIsFor := false
	if i := int(rules.CastingVote) - 1; i >= 0 && !secret {
		chairIsFor = all[i].here() && !all[i].recused && all[i].choice == 0
	}
	adopted := map[meetpb.Rules_Majority]bool{
		meetpb.Rules_VOTES_CAST: yes > no || yes == no && chairIsFor, meetpb.Rules_MEMBERS: yes > float64(len(all))/2,
		meetpb.Rules_TWO_THIRDS_CAST: yes > 0 && yes >= 2*no,
	}[rules.Majority]
	switch {
	case !quorate:
		return document.NoQuorum
	case adopted:
		return document.Adopted
	}
	return document.Rejected
}

func drawRules(t *rapid.T, members int) *meetpb.Rules {
	return &meetpb.Rules{
		Quorum:           meetpb.Rules_Quorum(rapid.IntRange(0, 4).Draw(t, "quorum")),
		QuorumNumber:     uint32(rapid.IntRange(1, members).Draw(t, "number")),
		ProxiesCount:     rapid.Bool().Draw(t, "counted"),
		Majority:         meetpb.Rules_Majority(rapid.SampledFrom([]int{0, 0, 1, 2}).Draw(t, "majority")),
		CastingVote:      uint32(rapid.IntRange(0, members).Draw(t, "casting")),
		ProxiesPerHolder: uint32(rapid.IntRange(0, 2).Draw(t, "limit")),
	}
}

// convene draws a council, and tells it what the chair would.
func convene(t *rapid.T) (c *meetpb.Council, all []councillor, present []Participant, recused []uint32) {
	all = make([]councillor, rapid.IntRange(1, 12).Draw(t, "members"))
	var list []string
	for i := range all {
		list = append(list, fmt.Sprintf("Ann%d <m%d@x.fr>", i, i))
	}
	c = councilOf(list...)
	if err := SetRules(c, drawRules(t, len(all))); err != nil {
		t.Fatal(err)
	}
	rarely, choices := rapid.SampledFrom([]bool{false, false, false, true}), rapid.SampledFrom([]int{0, 1, 0, 1, 2, -1})
	held := make(map[int]uint32)
	for i := range all {
		m := councillor{
			via:     rapid.SampledFrom([]string{"account", "", "match", "", "phone"}).Draw(t, "via"),
			inRoom:  rarely.Draw(t, "room"),
			recused: rarely.Draw(t, "recused"), holder: rapid.IntRange(-1, len(all)-1).Draw(t, "holder"),
			choice: choices.Draw(t, "choice"), proxyChoice: choices.Draw(t, "proxy"),
		}
		person := fmt.Sprint("p", i)
		// The chair also matches a guest with a member who has an account, which must not give a second ballot.
		note := Note{Member: uint32(i + 1), InRoom: &m.inRoom, Person: &person}
		kind := map[string]rights.Role{"account": rights.Guest, "match": rights.Guest, "phone": rights.Phone}[m.via]
		if m.via != "" {
			present = append(present, Participant{ID: rights.Attendee(string(kind) + "-" + person)})
		}
		if m.via == "account" {
			present = append(present,
				Participant{ID: rights.Attendee("user-u" + person), Address: c.Members[i].Address})
		}
		if m.recused {
			recused = append(recused, note.Member)
		}
		withProxy, attempt := note, proto.CloneOf(c)
		withProxy.Holder = new(uint32(m.holder + 1))
		allowed := m.holder < 0 || m.holder != i && held[m.holder] < c.Rules.ProxiesPerHolder
		if err := Apply(attempt, []Note{withProxy}, start); (err == nil) != allowed {
			t.Fatalf("a proxy of member %d to %d gives %v", i, m.holder, err)
		}
		if allowed {
			note = withProxy
		} else {
			m.holder = -1
		}
		held[m.holder]++
		all[i], _ = m, Apply(c, []Note{note}, start)
	}
	return c, all, present, recused
}

func TestOutcomeIsThatOfAPlainCount(t *testing.T) {
	seen := make(map[string]bool)
	rapid.Check(t, func(t *rapid.T) {
		for range 10 { // ties that a casting vote decides are rare
			c, all, present, recused := convene(t)
			p := &meetpb.Poll{
				Kind:  rapid.SampledFrom([]meetpb.Poll_Kind{meetpb.Poll_ROLL_CALL, meetpb.Poll_SECRET}).Draw(t, "kind"),
				State: meetpb.Poll_CLOSED, Rules: c.Rules, Counts: make([]uint32, 3),
			}
			Attend(c, present, recused).DrawRoll(p)
			checkRoll(t, p, len(all))
			for _, v := range p.Roll {
				choice := all[v.Member-1].choice
				if IsProxy(v) {
					choice = all[v.Member-1].proxyChoice
				}
				if choice >= 0 {
					v.Voted, v.Choice = true, uint32(choice)
					p.Counts[choice]++
				}
			}
			got, byCastingVote := OutcomeOf(p)
			if want := plainCount(all, c.Rules, p.Kind == meetpb.Poll_SECRET); got != want {
				t.Fatalf("the outcome is %s, want %s: %v", got, want, p)
			}
			seen[fmt.Sprint(got, byCastingVote)] = true
		}
	})
	if len(seen) != 5 {
		t.Errorf("the cases only had the outcomes %v", seen)
	}
}

// checkRoll checks that each member is in one list, and that nobody has two ballots of their own or too many proxies.
func checkRoll(t *rapid.T, p *meetpb.Poll, members int) {
	listed, own, held := make(map[uint32]bool), make(map[string]int), make(map[string]uint32)
	entries := slices.Concat(p.Roll, p.Absent, p.NotTakingPart)
	for _, v := range entries {
		listed[v.Member] = true
	}
	for _, v := range p.Roll {
		if IsProxy(v) {
			held[v.Name]++
		} else {
			own[v.Person]++
		}
		if v.Person != "" && own[v.Person] != 1 || held[v.Name] > p.Rules.ProxiesPerHolder {
			t.Fatalf("%s has too many ballots: %v", v.Name, p)
		}
	}
	if len(entries) != members || len(listed) != members {
		t.Fatalf("%d members give %v", members, p)
	}
}

func statuses(c *meetpb.Council, present ...Participant) string {
	var out []string
	for _, place := range Attend(c, present, nil).Places {
		out = append(out, string(place.Status))
	}
	return strings.Join(out, " ")
}

func TestProxyEndsWhenItsGiverArrives(t *testing.T) {
	c := councilOf("Ann <a@x.fr>", "Bob <b@x.fr>")
	ann := Participant{ID: "user-a", Address: "a@x.fr"}
	bob := Participant{ID: "user-b", Address: "b@x.fr", JoinedMs: start.Add(-time.Hour).UnixMilli()}
	if err := Apply(c, []Note{{Member: 2, Holder: new(uint32(1))}}, start); err != nil {
		t.Fatal(err)
	}
	if EndProxies(c, []Participant{ann, bob}) || statuses(c, ann, bob) != "present present" {
		t.Error("a proxy that is given before leaving has ended, or is used already")
	}
	if got := statuses(c, ann); got != "present represented" {
		t.Errorf("after he has left, they are %s", got)
	}
	bob.JoinedMs = start.Add(time.Hour).UnixMilli()
	if EndProxies(c, []Participant{bob}) {
		t.Error("trying the link alone ends his proxy")
	}
	if !EndProxies(c, []Participant{ann, bob}) || statuses(c, ann) != "present absent" || !c.Members[1].ProxyEnded {
		t.Errorf("after he has come and gone, they are %s", statuses(c, ann))
	}
}

func TestNotesLastForOneSitting(t *testing.T) {
	c, now := councilOf("Ann", "Bob", "Cy"), start
	ann := Participant{ID: "guest-a"}
	note := func(notes ...Note) {
		if err := Apply(c, notes, now); err != nil {
			t.Fatal(err)
		}
	}
	after := func(d time.Duration, want string) {
		t.Helper()
		now = now.Add(d)
		Lapse(c, now)
		if got := statuses(c, ann); got != want {
			t.Errorf("after %v, they are %s", now.Sub(start), got)
		}
	}
	arrive := func() { note(Note{Member: 1, Person: new("a")}) }
	note(Note{Member: 1, InRoom: new(true)}, Note{Member: 2, Holder: new(uint32(1))})
	OpenVote(c, new(meetpb.Poll), nil, nil, now) // a rehearsal, or a sitting without a quorum
	after(30*24*time.Hour, "absent absent absent")
	arrive()
	c.Rules.ProxiesCount, c.Rules.ProxiesPerHolder = true, 2
	after(time.Hour, "present represented absent")
	OpenVote(c, new(meetpb.Poll), []Participant{ann}, nil, now)
	after(SittingGap-time.Second, "present represented absent")
	note(Note{Member: 3, Holder: new(uint32(1))}) // for the next sitting
	after(time.Second, "absent absent absent")
	arrive()
	after(time.Hour, "present absent represented")
}

func TestEditedListKeepsWhoStays(t *testing.T) {
	c := councilOf("Ann <a@x.fr>", "Chloé Martin", "Paul", "Zoé")
	c.Rules.CastingVote = 3
	proxies := []Note{{Member: 2, Holder: new(uint32(1))}, {Member: 4, Holder: new(uint32(3))}}
	if err := Apply(c, proxies, start); err != nil {
		t.Fatal(err)
	}
	Revise(c, []names.Entry{
		{Name: "Léa"}, {Name: "MARTIN Chloe", Address: "c@x.fr"}, {Name: "Anne", Address: "a@x.fr"}, {Name: "Zoé"},
	}).Apply()
	var got []string
	for _, m := range c.Members {
		got = append(got, fmt.Sprint(m.Id, ">", m.Holder))
	}
	if fmt.Sprint(got) != "[5>0 2>1 1>0 4>0]" || c.Rules.CastingVote != 0 {
		t.Errorf("the members and their holders are %v, and the casting vote is %d", got, c.Rules.CastingVote)
	}
}

func TestOverlongNamesAreNotCompared(t *testing.T) {
	name := strings.Repeat("ab ", suggestedWordLimit+1)
	if got := Attend(councilOf(name), []Participant{{ID: "guest-a", Name: name}}, nil).Suggestions(); len(got) > 0 {
		t.Errorf("the suggestions are %v", got)
	}
}

func TestSuggestionsAreUnambiguous(t *testing.T) {
	c := councilOf("Chloé Martin", "Paul Martin", "Denis Roux", "Léa Petit", "Ann Weber <a@x.fr>", "Max Weber")
	present := []Participant{{ID: "user-a", Name: "Ann Weber", Address: "a@x.fr"}}
	typed := []string{"martin chloe (invité)", "Martin", "D. Roux", "Léa", "Léa (guest)", "Ann Weber", "Weber"}
	for i, name := range typed {
		present = append(present, Participant{ID: rights.Attendee(fmt.Sprint("guest-", i)), Name: name})
	}
	got := Attend(c, present, nil).Suggestions()
	if len(got) != 2 || got[1].ID != "guest-0" || got[3].ID != "guest-2" {
		t.Errorf("the suggestions are %v", got)
	}
}
