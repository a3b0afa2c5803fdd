package integration

import (
	"encoding/json"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/load/client"
	"maille/node/config"
	"maille/proto/livekit"
)

func startWebinar(t *testing.T, seed uint64) (c *Cluster, host *visitor, guestLink string) {
	c = StartWith(t, seed, 10*time.Millisecond, func(cfg *config.Config) {
		cfg.Meetings.Enabled, cfg.Room.DepartureTimeoutS = true, 3
	}, "paris", "lyon", "brest")
	m := c.createMeeting("paris", "link")
	return c, c.visit("paris", "Host", m.HostLink).enters("host"), m.GuestLink
}

func TestPresetsOutlastRehearsal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, host, link := startWebinar(t, 7601)
		ann := c.visit("lyon", "Ann", link).enters("guest")
		host.act("webinar", object{"on": true})
		host.act("screen", object{"on": false})
		host.act("chat/mode", object{"mode": "hosts"})
		host.act("floor", object{"identity": ann.ownIdentity, "on": true})
		ann.reload()
		host.reload()
		c.waitFor(5*time.Minute, "the room to close", func() bool {
			time.Sleep(5 * time.Second)
			return len(c.Status("paris").Rooms) == 0
		})
		time.Sleep(time.Minute)
		may := ann.enters("guest").Join().Participant.Permission
		if may.CanPublish || may.CanPublishData || len(may.CanPublishSources) != 2 {
			t.Errorf("the first visitor may %v", may)
		}

		host.enters("host").expect("", "PATCH ", object{"webinar": false, "chat": "everyone"})
		host.expect("invalid", "PATCH ", object{"chat": "some"})
		c.waitFor(5*time.Second, "the running meeting to follow", func() bool {
			may := host.sees(ann).GetPermission()
			return may.GetCanPublish() && may.GetCanPublishData()
		})
	})
}

func TestAudienceIsNamedOnlyAfterWritingOrSpeaking(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, host, link := startWebinar(t, 7602)
		ann, early := c.visit("lyon", "Ann", link).enters("guest"), c.visit("brest", "Early", link).enters("guest")
		host.act("webinar", object{"on": true})
		bob := c.visit("lyon", "Bob", link).enters("guest")

		var mu sync.Mutex
		var sent strings.Builder
		eve := c.visit("brest", "Eve", link).gets("guest")
		var err error
		eve.Client, err = c.Connect("paris", client.Options{
			Token: eve.firstToken,
			OnSignal: func(m *livekit.SignalResponse) {
				mu.Lock()
				defer mu.Unlock()
				sent.WriteString(m.String())
			},
		}, "?region=brest")
		check(t, err)
		expect := func(when string, want ...string) {
			t.Helper()
			time.Sleep(3 * time.Second)
			mu.Lock()
			defer mu.Unlock()
			for _, v := range []*visitor{host, ann, bob} {
				listed := slices.Contains(want, v.name)
				if (eve.sees(v) != nil) != listed || (early.sees(v) != nil) != listed {
					t.Errorf("%s: Eve lists %v, and Early %v", when, eve.sees(v), early.sees(v))
				}
			}
		}
		bob.act("hand", object{"raised": true})
		bob.OpenData()
		bob.SendData(true, []byte(`{"type":"reactionReceived","data":{"emoji":"clapping-hands"}}`))
		eve.Send(livekit.Request(new(livekit.FullRosterRequest)))
		expect("after a hand and a reaction", "Host")
		eve.Resume()
		expect("after a resume", "Host")
		if text := sent.String(); strings.Contains(text, `"Ann`) || strings.Contains(text, `"Bob`) {
			t.Error("Eve was sent a name from the audience")
		}

		raisedAt := host.sees(bob).Attributes[livekit.HandAttribute]
		bob.reload().enters("guest")
		if got := bob.Join().Participant.Attributes[livekit.HandAttribute]; got != raisedAt || got == "" {
			t.Errorf("after a reload, the hand is %q, want %q", got, raisedAt)
		}
		host.act("floor", object{"identity": bob.ownIdentity, "on": true})
		expect("with the floor", "Host", "Bob")
		host.act("floor", object{"identity": bob.ownIdentity, "on": false})
		ann.OpenData()
		ann.SendData(true, []byte("a question"))
		expect("after a message", "Host", "Ann")
		host.act("webinar", object{"on": false})
		expect("after the webinar", "Host", "Ann", "Bob")
	})
}

func TestLoweredHandStaysDown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, host, link := startWebinar(t, 7610)
		ann := c.visit("lyon", "Ann", link).enters("guest")
		hand := func() string { return ann.Join().Participant.Attributes[livekit.HandAttribute] }
		for name, lower := range map[string]func(){
			"by the host": func() { host.act("lower", object{"all": true}) },
			"by herself":  func() { ann.act("hand", object{"raised": false}) },
		} {
			ann.act("hand", object{"raised": true})
			token := ann.act("join", object{"name": "Ann"}).Token // it has the hand
			_ = ann.Close()
			c.waitFor(time.Minute, "Ann to leave", func() bool { return host.sees(ann) == nil })
			lower()
			time.Sleep(time.Second)
			if ann.connects(token, ""); hand() != "" {
				t.Errorf("a hand that was lowered %s returns with an earlier token", name)
			}
			if ann.reload().enters("guest"); hand() != "" {
				t.Errorf("a hand that was lowered %s returns after a reload", name)
			}
		}
	})
}

func TestInterpreterStaysOnStage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, host, link := startWebinar(t, 7611)
		ann, bob := c.visit("lyon", "Ann", link).enters("guest"), c.visit("brest", "Bob", link).enters("guest")
		ann.expect("forbidden", "POST interpreter", object{"identity": ann.ownIdentity, "on": true})
		host.act("interpreter", object{"identity": ann.ownIdentity, "on": true})
		host.act("webinar", object{"on": true})
		ann.reload().enters("guest")
		c.waitFor(5*time.Second, "the audience to see the interpreter", func() bool {
			return livekit.Interprets(bob.sees(ann)) && bob.sees(ann).Permission.CanPublish
		})
		host.act("interpreter", object{"identity": ann.ownIdentity, "on": false})
		c.waitFor(5*time.Second, "Ann to join the audience", func() bool {
			return bob.sees(ann) == nil && !livekit.Interprets(host.sees(ann))
		})
	})
}

func TestHostDeletesMessage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, host, link := startWebinar(t, 7603)
		ann := c.visit("lyon", "Ann", link).entersByPage("guest")
		ann.chat("1", "rude")
		ann.chat("2", "polite")
		ann.expect("forbidden", "POST chat/delete", object{"identity": host.ownIdentity, "id": "2"})
		for _, id := range []string{"1", "3"} {
			host.act("chat/delete", object{"identity": ann.ownIdentity, "id": id})
		}
		ann.chat("3", "a repetition that arrives after the deletion")
		if got, _ := json.Marshal(ann.expect("", "GET chat", nil).Deleted); string(got) != `[{"ID":"1"},{"ID":"3"}]` {
			t.Errorf("a page that was offline learns of these deletions: %s", got)
		}
		if got, _ := json.Marshal(ann.expect("", "GET chat", nil).Messages); string(got) != `[{"Text":"polite"}]` {
			t.Errorf("the history is %s", got)
		}
	})
}
