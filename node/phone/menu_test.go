package phone

import (
	"slices"
	"testing"
	"time"

	"maille/node/phone/prompts"
	"maille/proto/livekit"
)

// conversation is a menu with a clock, and what it decided.
type conversation struct {
	menu
	now     time.Time
	rules   []*livekit.SIPDispatchRuleInfo
	guesses guesses
	heard   []prompts.Name
	room    string
	ended   bool
}

func talk(rules ...*livekit.SIPDispatchRuleInfo) *conversation {
	c := &conversation{now: time.Unix(1e9, 0), rules: rules}
	c.menu = menu{
		wait: 10 * time.Minute, longest: func() int { return ann.longest(c.rules) },
		find:    func(code string) *livekit.SIPDispatchRuleInfo { return ann.choose(c.rules, code) },
		allowed: func(now time.Time) bool { return c.guesses.allowed(ann, now) },
		wrong:   func(now time.Time) { c.guesses.wrong(ann, now) },
	}
	c.take(c.begin(c.now))
	return c
}

func (c *conversation) take(a answer) {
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
		c.pass(200 * time.Millisecond)
		c.take(c.key(byte(k), c.now))
	}
}

func (c *conversation) pass(d time.Duration) {
	for end := c.now.Add(d); c.now.Before(end) && !c.ended && c.room == ""; {
		c.now = c.now.Add(100 * time.Millisecond)
		c.take(c.menu.pass(c.now))
	}
}

func (c *conversation) expect(t *testing.T, room string, ended bool, heard ...prompts.Name) {
	t.Helper()
	if c.room != room || c.ended != ended || !slices.Equal(c.heard, heard) {
		t.Errorf("in room %q, ended %v, heard %v; want %q, %v, %v", c.room, c.ended, c.heard, room, ended, heard)
	}
}

func TestCodes(t *testing.T) {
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
		c := talk(tc.rules...)
		c.press(tc.keys)
		if c.pass(tc.wait); c.room != tc.room {
			t.Errorf("%s: in room %q, want %q", name, c.room, tc.room)
		}
	}
}

func TestEarlyCallerWaits(t *testing.T) {
	c := talk()
	c.press("1234567890#")
	c.pass(45 * time.Second)
	c.expect(t, "", false, prompts.Code, prompts.Early, prompts.Wait)
	c.rules = []*livekit.SIPDispatchRuleInfo{direct("", "standup", "1234567890")}
	c.pass(time.Second)
	c.expect(t, "standup", false, prompts.Code, prompts.Early, prompts.Wait)

	c = talk()
	c.press("12#")
	c.pass(time.Hour)
	if waited := c.now.Sub(time.Unix(1e9, 0)); !c.ended || waited > 11*time.Minute {
		t.Errorf("waited %v, ended %v", waited, c.ended)
	}
}

// Each wrong code costs a longer pause, and after three the call ends.
func TestGuessing(t *testing.T) {
	c := talk(direct("", "standup", "1234567890"))
	c.press("11#*1234567890")
	if c.room != "" {
		t.Error("no pause after a wrong code")
	}
	c.pass(5 * time.Second)
	if c.room != "standup" {
		t.Error("the right code was never checked")
	}
	c = talk(direct("", "standup", "1234567890"))
	for range 3 {
		c.press("11#")
		c.pass(15 * time.Second)
		c.press("*")
	}
	c.expect(t, "", true, prompts.Code, prompts.Early, prompts.Code, prompts.Early, prompts.Code, prompts.Early, prompts.Tries)
}

func TestNoWaiting(t *testing.T) {
	c := talk()
	c.wait = 0
	c.press("11#")
	c.pass(5 * time.Second)
	c.press("12#")
	c.pass(8 * time.Second)
	c.press("13#")
	c.pass(15 * time.Second)
	c.expect(t, "", true, prompts.Code, prompts.Wrong, prompts.Wrong, prompts.Tries)
}

func TestSilentCallerLeaves(t *testing.T) {
	c := talk(direct("", "standup", "1234567890"))
	c.pass(time.Hour)
	c.expect(t, "", true, prompts.Code, prompts.Code, prompts.Code, prompts.Bye)
}

// What one number may try recovers slowly; others can still call.
func TestGuessesOfNumber(t *testing.T) {
	var g guesses
	now := time.Unix(1e9, 0)
	tries := func(c caller, during time.Duration) (n int) {
		for end := now.Add(during); now.Before(end); now = now.Add(time.Second) {
			if g.allowed(c, now) {
				g.wrong(c, now)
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
			g.wrong(other, now)
			spoofed++
		}
		now = now.Add(500 * time.Millisecond)
	}
	if spoofed > 30_000 {
		t.Errorf("%d codes of one trunk in a day", spoofed)
	}
}

// Callers who hide their number are many people: a few mistakes do not lock them all out, and they cannot use up
// what the trunk may try.
func TestGuessesOfHiddenNumbers(t *testing.T) {
	var g guesses
	now, hidden, n := time.Unix(1e9, 0), ann, 0
	for ; g.allowed(hidden, now); n++ {
		hidden.calling = []string{"anonymous", "Restricted", ""}[n%3]
		g.wrong(hidden, now)
	}
	if n != perTrunk/5 || !g.allowed(ann, now) {
		t.Errorf("after %d codes of hidden numbers, one that is shown may try: %v", n, g.allowed(ann, now))
	}
	if hidden.trunk += "2"; !g.allowed(hidden, now) {
		t.Error("hidden numbers of another trunk are blocked")
	}
}
