package sip

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/emiago/sipgo/sip"

	"maille/bench/fasttest"
	"maille/node/config"
	"maille/node/sip/prompts"
)

const (
	hookPIN   = "7351902846"
	hookToken = "the-token-of-the-hook"
)

// hookBackend responds like La Suite Meet's roomkit/join, and knows one meeting.
type hookBackend struct {
	*testNode
	phone    *phone
	requests atomic.Int64
	failures atomic.Int64 // the number of requests that still get 429
}

func (b *hookBackend) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	b.requests.Add(1)
	var body map[string]string
	switch {
	case r.Header.Get("Authorization") != "Bearer "+hookToken:
		w.WriteHeader(http.StatusUnauthorized)
	case b.failures.Add(-1) >= 0:
		w.WriteHeader(http.StatusTooManyRequests)
	case r.Method != http.MethodPost || r.URL.Path != "/roomkit/join/" || r.Header.Get("Content-Type") != "application/json",
		r.ContentLength <= 0, json.NewDecoder(r.Body).Decode(&body) != nil: // Django reads no chunked body
		w.WriteHeader(http.StatusBadRequest)
	case body["pin_code"] != hookPIN:
		w.WriteHeader(http.StatusNotFound)
	default:
		b.call("CreateSIPDispatchRule", ruleJSON("standup", hookPIN, ""))
	}
}

func runHook(t *testing.T, change func(*config.SIP), test func(*testing.T, *hookBackend)) {
	synctest.Test(t, func(t *testing.T) {
		f, c := newFixture(t), withPorts
		c.WaitS, c.PINHook = 900, config.SIPPINHook{URL: "http://10.3.0.1:8000/roomkit/join/", Token: hookToken}
		if change != nil {
			change(&c)
		}
		b := &hookBackend{testNode: f.start("paris", c)}
		l, err := f.sockets.Host("backend", "here", "10.3.0.1").Listen("tcp", "10.3.0.1:8000")
		check(t, err)
		server := &http.Server{Handler: b}
		go func() { _ = server.Serve(l) }()
		t.Cleanup(func() { _ = server.Close() })
		b.phone = f.newPhone(b.testNode, 0, 0)
		test(t, b)
		if b.logged(hookPIN) || b.logged(c.PINHook.Token) {
			t.Errorf("the log contains a secret:\n%s", &b.log)
		}
	})
}

func TestPINHookOpensMeeting(t *testing.T) {
	for name, tt := range map[string]struct {
		change   func(*config.SIP)
		rule     string // exists before the call
		keys     string
		failures int64
		wait     time.Duration
		room     string
		requests int64
		outcome  string
	}{
		"right PIN":               {keys: hookPIN + "#", room: "standup", requests: 1, outcome: "hook_accepted"},
		"without hold":            {change: func(c *config.SIP) { c.WaitS = 0 }, keys: hookPIN, room: "standup", requests: 1},
		"beside a shorter PIN":    {rule: ruleJSON("other", "1234", ""), keys: hookPIN, room: "standup", requests: 1},
		"beside a rule with none": {rule: ruleJSON("other", "", ""), keys: hookPIN, room: "standup", requests: 1},
		"the rule exists":         {rule: ruleJSON("standup", hookPIN, ""), keys: hookPIN, room: "standup"},
		"wrong PIN":               {keys: "1111111111", wait: 10 * time.Second, requests: 1, outcome: "hook_rejected"},
		"corrected PIN":           {keys: "1111111111*" + hookPIN, wait: 5 * time.Second, room: "standup", requests: 2},
		"busy backend":            {keys: hookPIN, failures: 2, wait: 13 * time.Second, room: "standup", requests: 3},
		"cleared PIN":             {keys: hookPIN + "*", failures: 1, wait: 10 * time.Second, requests: 1},
		"wrong token":             {change: func(c *config.SIP) { c.PINHook.Token = "expired-token" }, keys: hookPIN, requests: 1, outcome: "hook_failed"},
		"off":                     {change: func(c *config.SIP) { c.PINHook.URL = "" }, keys: hookPIN + "#"},
		"another trunk":           {change: func(c *config.SIP) { c.PINHook.Trunks = []string{"devices"} }, keys: hookPIN + "#"},
		"listed trunk":            {change: func(c *config.SIP) { c.PINHook.Trunks = []string{"lab"} }, keys: hookPIN, room: "standup", requests: 1},
	} {
		t.Run(name, func(t *testing.T) {
			runHook(t, tt.change, func(t *testing.T, b *hookBackend) {
				if tt.rule != "" {
					b.mustCall("CreateSIPDispatchRule", tt.rule)
				}
				b.failures.Store(tt.failures)
				b.phone.dial(pcmu, tt.keys)
				time.Sleep(time.Second + tt.wait)
				if got := b.Stats().Outcomes; b.joined() != tt.room || b.requests.Load() != tt.requests || tt.outcome != "" && got[tt.outcome] != 1 {
					t.Errorf("joined %q after %d requests, with outcomes %v; log:\n%s", b.joined(), b.requests.Load(), got, &b.log)
				}
			})
		})
	}
}

// The devices of one site share a calling number, and each opens its own meeting.
func TestPINsThatTheHookConfirmsAreNotGuesses(t *testing.T) {
	runHook(t, nil, func(t *testing.T, b *hookBackend) {
		for i := range perNumber + 2 {
			b.phone.dial(pcmu, hookPIN)
			time.Sleep(time.Second)
			rules := b.registry.RulesWithPIN(hookPIN)
			if len(rules) != 1 {
				t.Fatalf("call %d did not open the meeting", i+1)
			}
			b.phone.send(string(sip.BYE), b.phone.last.CallID().Value(), 99, b.phone.last.To(), "text/plain", "")
			b.mustCall("DeleteSIPDispatchRule", fmt.Sprintf(`{"sip_dispatch_rule_id":%q}`, rules[0].SipDispatchRuleId))
		}
	})
}

func TestCallersWaitForTheHookLimit(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	runHook(t, func(c *config.SIP) { c.PINHook.PINLength = 1 }, func(t *testing.T, b *hookBackend) {
		const callers = 24
		for i := range callers {
			b.phone.from = fmt.Sprint("+336", i)
			b.phone.dial(pcmu, "1")
		}
		if n := b.requests.Load(); n >= hookBurst {
			t.Errorf("%d requests in a burst", n)
		}
		if time.Sleep(11 * time.Second); b.requests.Load() != callers {
			t.Errorf("%d requests for %d callers", b.requests.Load(), callers)
		}
	})
}

func TestHookLimitProtectsBackendAndCallers(t *testing.T) {
	for name, tt := range map[string]struct {
		guesser func(i int) caller
		trunk   string // of the other callers
	}{
		"one number":       {func(int) caller { return caller{calling: "+3360", trunk: "a"} }, "a"},
		"withheld numbers": {func(int) caller { return caller{calling: anonymous, trunk: "a"} }, "a"},
		"changing numbers": {func(i int) caller { return caller{calling: fmt.Sprint("+3360", i), trunk: "a"} }, "b"},
	} {
		start := time.Unix(1e9, 0)
		l, sent := newHookLimiter(start), 0
		for i := range 6000 { // one minute
			now := start.Add(time.Duration(i) * 10 * time.Millisecond)
			if l.take(tt.guesser(i), now) {
				sent++
			}
			if i%500 != 499 {
				continue
			}
			if sent++; !l.take(caller{calling: fmt.Sprint("+3370", i), trunk: tt.trunk}, now) {
				t.Errorf("%s: another caller is delayed after %v", name, now.Sub(start))
			}
		}
		if sent > hookBurst+60*hookRate {
			t.Errorf("%s: %d requests in a minute", name, sent)
		}
	}
}

func TestPromptsWhileTheHookIsAsked(t *testing.T) {
	for name, tt := range map[string]struct {
		hold  time.Duration
		then  func(*conversation, *inquiry)
		wait  time.Duration
		room  string
		heard []prompts.Name
	}{
		"rule":               {time.Hour, func(c *conversation, _ *inquiry) { c.rules = append(c.rules, direct("", "standup", "42")) }, time.Second, "standup", nil},
		"rejection":          {time.Hour, func(_ *conversation, i *inquiry) { i.failed.Store(true) }, time.Second, "", []prompts.Name{prompts.Early}},
		"rejection, no hold": {0, func(_ *conversation, i *inquiry) { i.failed.Store(true) }, time.Second, "", []prompts.Name{prompts.Wrong}},
		"no response":        {time.Hour, func(*conversation, *inquiry) {}, inquiryTimeout, "", []prompts.Name{prompts.Early}},
	} {
		t.Run(name, func(t *testing.T) {
			c, i := newConversation(), &inquiry{stop: func() {}}
			c.wait, c.inquire = tt.hold, func(string) *inquiry { return i }
			c.press("42##")
			c.advance(time.Second)
			c.expect(t, "", false, prompts.Code)
			tt.then(c, i)
			c.advance(tt.wait)
			c.expect(t, tt.room, false, slices.Concat([]prompts.Name{prompts.Code}, tt.heard)...)
		})
	}
}
