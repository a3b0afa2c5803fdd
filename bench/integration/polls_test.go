package integration

import (
	"cmp"
	"fmt"
	"html"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/node"
	"maille/node/config"
	"maille/proto/livekit"
)

type pollReply struct {
	State, Outcome, Cancellation string
	Withheld                     int
	Counts                       []int
	Turnout                      int
	Electorate                   int
	Ballots                      []struct {
		Number int
		Cast   bool
	}
	Roll []struct {
		Number   int
		InRoom   bool `json:"in_room"`
		Name     string
		ProxyFor string `json:"proxy_for"`
		Voted    bool
		Choice   *int
	}
	Receipts []receipt
}

type receipt struct {
	Code   string
	Choice int
}

func (v *visitor) currentPoll() pollReply {
	return read[struct{ Current pollReply }](v, "polls").Current
}

// voters returns the IDs of everyone in the meeting, by name.
func (v *visitor) voters() (ids []string) {
	for _, p := range read[struct{ People []struct{ ID string } }](v, "voters").People {
		ids = append(ids, p.ID)
	}
	return ids
}

// openVote gives a ballot to everyone in the meeting.
func (v *visitor) openVote(id, kind, question string, proxies ...object) {
	v.c.t.Helper()
	v.expect("", "POST polls", object{"id": id, "kind": kind, "question": question})
	v.act("polls/"+id+"/open", object{"voters": v.voters(), "proxies": proxies})
}

var nonces atomic.Int64

func newNonce() string { return fmt.Sprintf("%020d", nonces.Add(1)) }

// casts sends the visitor's own ballot, and checks the error code. The nonce "" stands for a new one.
func (v *visitor) casts(code, id string, choice int, nonce string) meetingReply {
	v.c.t.Helper()
	ballot := object{"choice": choice, "nonce": cmp.Or(nonce, newNonce())}
	if own := v.currentPoll().Ballots; len(own) > 0 {
		ballot["number"] = own[0].Number
	}
	return v.expect(code, "POST polls/"+id+"/ballot", ballot)
}

var markup = regexp.MustCompile(`<[^>]*>`)

// recordOfDecisions returns the document's text, with a line for each paragraph and only ordinary spaces.
func (v *visitor) recordOfDecisions(language string) string {
	v.c.t.Helper()
	odt := v.download("/m/api/meetings/" + v.id + "/poll-report?zone=Europe/Paris&language=" + language)
	plain := strings.NewReplacer("</text:p>", "\n", "</text:h>", "\n", "\u00a0", " ")
	text := plain.Replace(odtText(v.c.t.(*testing.T), odt))
	return html.UnescapeString(markup.ReplaceAllString(text, ""))
}

// auditLog returns what all nodes have written to their directories in dir.
func auditLog(t *testing.T, dir string) string {
	logs, err := filepath.Glob(filepath.Join(dir, "*", "*"))
	check(t, err)
	var all []byte
	for _, file := range logs {
		content, err := os.ReadFile(file)
		check(t, err)
		all = append(all, content...)
	}
	return string(all)
}

func (v *visitor) switchesTo(node string) *visitor {
	v.node, v.http.Transport = node, v.c.httpTransport(node)
	return v
}

func (c *Cluster) storesAnywhere(text string) bool {
	for name := range c.Nodes {
		if (&speechCluster{Cluster: c}).stores(name, text) {
			return true
		}
	}
	return false
}

func (c *Cluster) ballotKeys(node string) int {
	files, _ := os.ReadDir(filepath.Join(c.Nodes[node].options.Config.DataDir, "ballot-keys")) // it may not exist
	return len(files)
}

func TestQuickPoll(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, host, link := startWebinar(t, 9511)
		ann := c.visit("lyon", "Ann", link).enters("guest")
		draft := object{"id": "p", "kind": "quick", "question": "Which day?", "choices": []string{"Monday"}}
		host.expect("invalid", "POST polls", draft)
		draft["choices"] = []string{"Monday", "Friday"}
		host.act("polls", draft)
		ann.expect("no_poll", "GET polls/p", nil)
		ann.casts("no_poll", "p", 0, "")
		host.act("polls/p/open", nil)
		host.expect("poll_running", "DELETE polls/p", nil)

		ann.casts("invalid", "p", 2, "")
		ann.casts("", "p", 1, "")
		ann.casts("already_voted", "p", 0, "")
		c.visit("brest", "Late", link).enters("guest").casts("", "p", 1, "")
		time.Sleep(2 * propagation)
		if seen := ann.currentPoll(); seen.Turnout != 2 || seen.Counts != nil {
			t.Errorf("while the poll is open, Ann sees %+v", seen)
		}
		host.act("polls/p/close", nil)
		host.casts("poll_closed", "p", 0, "")
		if seen := ann.currentPoll(); !slices.Equal(seen.Counts, []int{0, 2}) {
			t.Errorf("the result is %+v", seen)
		}
	})
}

func TestRollCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := startWithSignIn(t, 9512, func(*node.Options) {}, "paris", "lyon")
		host := c.visit("paris", "Odile", "").signIn()
		link := host.owns("link")
		irene := c.visit("lyon", "Irene", link).signIn().enters("user")
		holder := host.enters("host").voters()[0]
		host.openVote("v", "roll_call", "Adopt <b>A & B</b>?", object{"for": "Paul", "holder": holder})
		c.visit("lyon", "Late", link).enters("guest").casts("no_ballot", "v", 0, "")
		irene.casts("", "v", 1, "")
		proxy := object{"number": irene.currentPoll().Ballots[1].Number, "choice": 2, "nonce": newNonce()}
		host.expect("no_ballot", "POST polls/v/ballot", proxy)
		irene.act("polls/v/ballot", proxy)
		time.Sleep(propagation)
		if seen := read[struct{ Current pollReply }](host, "polls?all").Current; seen.Turnout != 2 ||
			seen.Counts != nil {
			t.Errorf("while the vote is open, the chair sees %+v", seen)
		}
		host.act("polls/v/close", nil)

		report := func() string { return host.recordOfDecisions("en") }
		for _, want := range []string{
			"Adopt <b>A & B</b>?", "Entitled to vote: 3", "Rejected.", "Against (1): Irene",
			"Abstain (1): Paul, by proxy to Irene", "Did not vote (1): Odile",
		} {
			if !strings.Contains(report(), want) {
				t.Errorf("the report lacks %q:\n%s", want, report())
			}
		}
		admin := c.Nodes["paris"].Node.Admin()
		exported, err := admin.ShowUser(t.Context(), userNamed("Irene"))
		check(t, err)
		if votes := exported.Votes; len(votes) != 2 || votes[0].Ballot != "against" || votes[1].ProxyFor != "Paul" {
			t.Errorf("her export has %v", votes)
		}
		_, err = admin.EraseUser(t.Context(), userNamed("Irene"))
		check(t, err)
		c.waitFor(time.Minute, "her name to leave the disks", func() bool {
			time.Sleep(5 * time.Second)
			return !c.storesAnywhere("Irene")
		})
		if text := report(); !strings.Contains(text, "Against (1): Name erased") {
			t.Errorf("after the erasure, the report is:\n%s", text)
		}
	})
}

func TestSecretVoteOutlastsItsLeaderAndItsChair(t *testing.T) {
	auditDir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 9513, 10*time.Millisecond, func(cfg *config.Config) {
			cfg.Meetings.Enabled, cfg.Audit.Dir = true, filepath.Join(auditDir, cfg.Name)
		}, "paris", "lyon", "brest")
		m := c.createMeeting("paris", "link")
		leader, others := c.Leader()
		host := c.visit(leader, "Host", m.HostLink).enters("host")
		ann, bob := c.visit(others[0], "Ann", m.GuestLink).enters("guest"),
			c.visit(others[1], "Bob", m.GuestLink).enters("guest")
		host.openVote("v", "secret", "Adopt?")
		want := []receipt{{host.casts("", "v", 2, "").Receipt, 2}}
		nonce := newNonce()
		want = append(want, receipt{ann.casts("", "v", 0, nonce).Receipt, 0})

		// Without a quorum, Bob is told that his ballot is not confirmed.
		c.Kill(leader)
		c.Net.Cut("node-"+others[0], "node-"+others[1])
		bobs := newNonce()
		bob.casts("unavailable", "v", 1, bobs)
		c.Net.Heal("node-"+others[0], "node-"+others[1])
		time.Sleep(10 * time.Second)
		want = append(want, receipt{bob.switchesTo(others[0]).casts("", "v", 1, bobs).Receipt, 1})
		ann.switchesTo(others[1]).casts("already_voted", "v", 1, "")
		for _, r := range want {
			if c.storesAnywhere(r.Code) {
				t.Error("a disk has a receipt while the vote is open")
			}
		}

		host.switchesTo(others[1]).act("polls/v/close", nil)
		late := object{"number": 0, "choice": 0, "nonce": nonce}
		if again := ann.expect("", "POST polls/v/ballot", late); again.Receipt != want[1].Code {
			t.Errorf("a retry after the closing gets the receipt %q", again.Receipt)
		}
		result := read[pollReply](bob, "polls/v")
		slices.SortFunc(want, func(a, b receipt) int { return cmp.Compare(a.Code, b.Code) })
		if !slices.Equal(result.Receipts, want) || !slices.Equal(result.Counts, []int{1, 1, 1}) {
			t.Errorf("the result is %+v, want the receipts %v", result, want)
		}
		for _, voter := range result.Roll {
			if !voter.Voted || voter.Choice != nil {
				t.Errorf("the roll has %+v", voter)
			}
		}
		time.Sleep(3 * time.Second)
		if n := c.ballotKeys(others[0]) + c.ballotKeys(others[1]); n != 0 || c.ballotKeys(leader) != 1 {
			t.Errorf("%d keys outlast the count on the live nodes", n)
		}
		if text := auditLog(t, auditDir); !strings.Contains(text, "/close") || strings.Contains(text, "/ballot") {
			t.Errorf("the audit log is:\n%s", text)
		}
	})
}

func TestForgottenVoteIsCountedAfterARestart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 9514, 0, enableMeetings, "paris")
		host := c.visit("paris", "Host", c.createMeeting("paris", "link").HostLink).enters("host")
		host.openVote("v", "secret", "Adopt?")
		code := host.casts("", "v", 1, "").Receipt
		c.crashAndRestart("paris", 2*time.Minute)
		c.waitFor(10*time.Minute, "the count", func() bool {
			time.Sleep(5 * time.Second)
			return read[pollReply](host, "polls/v").State == "closed" && c.ballotKeys("paris") == 0
		})
		if got := read[pollReply](host, "polls/v").Receipts; !slices.Equal(got, []receipt{{code, 1}}) {
			t.Errorf("the receipts are %v", got)
		}
	})
}

func TestCallerWorksInAGroupAndVotes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, host, dial := startDialIn(t, 9515)
		caller, other := dial("+33601"), dial("+33602")
		defer caller.close()
		defer other.close()
		other.tone.Store(tones[1])
		caller.waitTone(1, true)
		host.act("groups/open", object{"groups": []object{{"name": "A", "members": host.voters()[1:2]}}})
		caller.waitTone(1, false)
		caller.press("*0")
		time.Sleep(propagation)
		wantLines(t, "the board", host.board(), "Host", "Phone 3601 1", "Phone 3602")
		if !read[groupsReply](host, "groups").Groups[0].Help {
			t.Error("*0 has not called the host")
		}
		host.act("groups/close", nil)
		caller.waitTone(1, true)

		host.OpenData()
		digits := func() (pressed string) {
			time.Sleep(propagation)
			for _, p := range host.Data() {
				if dtmf, ok := p.Value.(*livekit.DataPacket_SipDtmf); ok {
					pressed += dtmf.SipDtmf.Digit
				}
			}
			return pressed
		}
		caller.press("7")
		host.openVote("v", "secret", "Adopt?")
		caller.press("5*2") // a * that starts no command does not take the next digit
		time.Sleep(propagation)
		caller.press("1")
		host.act("polls/v/close", nil)
		other.press("3")
		if pressed, counts := digits(), host.currentPoll().Counts; pressed != "7" ||
			!slices.Equal(counts, []int{0, 1, 0}) {
			t.Errorf("the room has received the digits %q, and the counts are %v", pressed, counts)
		}
	})
}

// The audience has passes but no media, which a poll does not use. Allocations stand for the cost.
func TestPollCostGrowsWithTheAudience(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, host, link := startWebinar(t, 9516)
		c.Net.Resolution(5 * time.Millisecond)
		host.act("webinar", object{"on": true})
		const small, period = 100, 10 * time.Second
		audience := make([]*visitor, fasttest.IfFull(10_000, 400))
		each := func(n int, do func(v *visitor)) {
			var wg sync.WaitGroup
			for i, v := range audience[:n] {
				wg.Go(func() {
					time.Sleep(time.Duration(i) * period / time.Duration(len(audience)))
					do(v)
				})
			}
			wg.Wait()
		}
		for i := range audience {
			audience[i] = c.visit([]string{"paris", "lyon", "brest"}[i%3], "Guest", link)
		}
		each(len(audience), func(v *visitor) { v.gets("guest") })

		allocations := func(n int) float64 {
			id := fmt.Sprint("p", n)
			host.act("polls", object{"id": id, "kind": "quick", "question": "Clear?", "choices": []string{"Yes", "No"}})
			host.act("polls/"+id+"/open", nil)
			var before, after runtime.MemStats
			start := time.Now()
			runtime.ReadMemStats(&before)
			each(n, func(v *visitor) { v.casts("", id, 1, "") })
			host.expect("", "POST polls/"+id+"/close", nil)
			runtime.ReadMemStats(&after)
			if counts := host.currentPoll().Counts; !slices.Equal(counts, []int{0, n}) {
				t.Errorf("%d answers give %v", n, counts)
			}
			cost := float64(after.TotalAlloc-before.TotalAlloc) / float64(n)
			t.Logf("%d answers in %v, and %.0f kB of allocations for each", n, time.Since(start), cost/1000)
			return cost
		}
		if few, many := allocations(small), allocations(len(audience)); many > 2*few {
			t.Error("an answer costs more in a larger audience")
		}
	})
}
