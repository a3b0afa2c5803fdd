package sip

import (
	"slices"
	"testing"
	"time"

	"maille/node/sip/prompts"
	"maille/proto/livekit"
)

// conversation drives a menu with a fake clock and records its actions.
type conversation struct {
	menu
	now     time.Time
	rules   []*livekit.SIPDispatchRuleInfo
	limiter *pinLimiter
	heard   []prompts.Name
	room    string
	ended   bool
}

func newConversation(rules ...*livekit.SIPDispatchRuleInfo) *conversation {
	c := &conversation{now: time.Unix(1e9, 0), rules: rules, limiter: newPINLimiter()}
	c.menu = menu{
		wait: 10 * time.Minute, longest: func() int { return longestPIN(c.rules) },
		find:    func(code string) *livekit.SIPDispatchRuleInfo { return ann.choose(withPIN(c.rules, code)) },
		allowed: func(now time.Time) bool { return c.limiter.allowed(ann, now) },
		wrong:   func(now time.Time) { c.limiter.recordFailure(ann, now) },
		forgive: func(now time.Time) { c.limiter.forgive(ann, now) },
	}
	c.record(c.start(c.now))
	return c
}

func (c *conversation) record(a action) {
	if a.say != "" {
		c.heard = append(c.heard, a.say)
	}
	c.ended = c.ended || a.end
	if a.rule != nil {
		c.room = ann.room(a.rule, "")
	}
}

func (c *conversation) press(keys string) {
	for _, k := range keys {
		c.advance(200 * time.Millisecond)
		c.record(c.digit(byte(k), c.now))
	}
}

func (c *conversation) advance(d time.Duration) {
	for end := c.now.Add(d); c.now.Before(end) && !c.ended && c.room == ""; {
		c.now = c.now.Add(100 * time.Millisecond)
		c.record(c.menu.tick(c.now))
	}
}

func (c *conversation) expect(t *testing.T, room string, ended bool, heard ...prompts.Name) {
	t.Helper()
	if c.room != room || c.ended != ended || !slices.Equal(c.heard, heard) {
		t.Errorf("in room %q, ended %v, heard %v; want %q, %v, %v", c.room, c.ended, c.heard, room, ended, heard)
	}
}

func TestPINEntry(t *testing.T) {
	standup := direct("", "standup", "1234567890")
	for name, tc := range map[string]struct {
		rules []*livekit.SIPDispatchRuleInfo
		keys  string
		wait  time.Duration
		room  string
	}{
		"the last digit is enough": {[]*livekit.SIPDispatchRuleInfo{standup}, "1234567890", 0, "standup"},
		"hash ends a short code":   {[]*livekit.SIPDispatchRuleInfo{standup, direct("", "short", "42")}, "42#", 0, "short"},
		"so does a pause":          {[]*livekit.SIPDispatchRuleInfo{standup, direct("", "short", "42")}, "42", 5 * time.Second, "short"},
		"star begins again":        {[]*livekit.SIPDispatchRuleInfo{standup}, "99*1234567890", 0, "standup"},
		"no code is needed":        {[]*livekit.SIPDispatchRuleInfo{direct("", "lobby", "")}, "", 0, "lobby"},
		"hash alone: no code":      {[]*livekit.SIPDispatchRuleInfo{direct("", "lobby", ""), standup}, "#", 0, "lobby"},
	} {
		c := newConversation(tc.rules...)
		c.press(tc.keys)
		if c.advance(tc.wait); c.room != tc.room {
			t.Errorf("%s: in room %q, want %q", name, c.room, tc.room)
		}
	}
}

func TestEarlyCallerWaits(t *testing.T) {
	c := newConversation()
	c.press("1234567890#")
	c.advance(45 * time.Second)
	c.expect(t, "", false, prompts.Code, prompts.Early, prompts.Wait)
	c.rules = []*livekit.SIPDispatchRuleInfo{direct("", "standup", "1234567890")}
	c.advance(time.Second)
	c.expect(t, "standup", false, prompts.Code, prompts.Early, prompts.Wait)

	c = newConversation()
	c.press("12#")
	c.advance(time.Hour)
	if waited := c.now.Sub(time.Unix(1e9, 0)); !c.ended || waited > 11*time.Minute {
		t.Errorf("waited %v, ended %v", waited, c.ended)
	}
}

// The delay grows with each wrong PIN, and the call ends after the third.
func TestGuessing(t *testing.T) {
	c := newConversation(direct("", "standup", "1234567890"))
	c.press("11#*1234567890")
	if c.room != "" {
		t.Error("no pause after a wrong code")
	}
	c.advance(5 * time.Second)
	if c.room != "standup" {
		t.Error("the right code was never checked")
	}
	c = newConversation(direct("", "standup", "1234567890"))
	for range 3 {
		c.press("11#")
		c.advance(15 * time.Second)
		c.press("*")
	}
	c.expect(t, "", true, prompts.Code, prompts.Early, prompts.Code, prompts.Early, prompts.Code, prompts.Early, prompts.Tries)
}

func TestNoWaiting(t *testing.T) {
	c := newConversation()
	c.wait = 0
	c.press("11#")
	c.advance(5 * time.Second)
	c.press("12#")
	c.advance(8 * time.Second)
	c.press("13#")
	c.advance(15 * time.Second)
	c.expect(t, "", true, prompts.Code, prompts.Wrong, prompts.Wrong, prompts.Tries)
}

func TestSilentCallerLeaves(t *testing.T) {
	c := newConversation(direct("", "standup", "1234567890"))
	c.advance(time.Hour)
	c.expect(t, "", true, prompts.Code, prompts.Code, prompts.Code, prompts.Bye)
}

// A number's budget of PIN attempts refills slowly, and other numbers are unaffected.
func TestPINLimitPerNumber(t *testing.T) {
	g := newPINLimiter()
	now := time.Unix(1e9, 0)
	tries := func(c caller, during time.Duration) (n int) {
		for end := now.Add(during); now.Before(end); now = now.Add(time.Second) {
			if g.allowed(c, now) {
				g.recordFailure(c, now)
				n++
			}
		}
		return n
	}
	if n := tries(ann, time.Hour); n < perNumber || n > perNumber+6 {
		t.Errorf("%d codes of one number in an hour", n)
	}
	other := ann
	if other.calling = "+33999"; !g.allowed(other, now) {
		t.Error("another number is blocked")
	}
	spoofed, day := 0, now.Add(24*time.Hour)
	for i := 0; now.Before(day); i++ {
		other.calling = string(rune('a' + i%100_000))
		if g.allowed(other, now) {
			g.recordFailure(other, now)
			spoofed++
		}
		now = now.Add(500 * time.Millisecond)
	}
	if spoofed > 30_000 {
		t.Errorf("%d codes of one trunk in a day", spoofed)
	}
}

// Many different callers withhold their number. A few wrong PINs must not lock them all out, and they must not be able
// to exhaust the trunk's budget.
func TestPINLimitForAnonymousCallers(t *testing.T) {
	g := newPINLimiter()
	now, hidden, n := time.Unix(1e9, 0), ann, 0
	for ; g.allowed(hidden, now); n++ {
		hidden.calling = []string{"anonymous", "Restricted", ""}[n%3]
		g.recordFailure(hidden, now)
	}
	if n != perTrunk/5 || !g.allowed(ann, now) {
		t.Errorf("after %d codes of hidden numbers, one that is shown may try: %v", n, g.allowed(ann, now))
	}
	if hidden.trunk += "2"; !g.allowed(hidden, now) {
		t.Error("hidden numbers of another trunk are blocked")
	}
}
