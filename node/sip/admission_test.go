package sip

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/emiago/sipgo/sip"

	"maille/mesh/view"
	"maille/node/config"
	"maille/node/feature"
	"maille/node/limits/overload"
)

// twoTrunks has the trunks a and b, which take the calls to the numbers 1 and 2.
func twoTrunks() config.SIP {
	c := withPorts
	c.Trunks = config.SIPTrunks{{Name: "a", Addresses: []string{phoneIP}, Numbers: []string{"1"}}, {Name: "b", Addresses: []string{phoneIP}, Numbers: []string{"2"}}}
	return c
}

// fill calls a number until the node refuses, and returns how many calls were answered.
func (p *phone) fill(called string) (answered int) {
	p.t.Helper()
	for p.called = called; answered < 30 && p.dial(pcmu, "") == sip.StatusOK; {
		answered++
	}
	if p.last.StatusCode != sip.StatusServiceUnavailable || p.last.GetHeader("Retry-After") == nil {
		p.t.Errorf("after %d calls: %s", answered, p.last)
	}
	return answered
}

func TestCallsShareTheLimit(t *testing.T) {
	for name, tt := range map[string]struct {
		calls      uint32
		mediaPorts string
		open       string // trunks whose callers need no PIN
		a, b       int
	}{
		"one trunk leaves a quarter":    {4, "10000-10099", `"a","b"`, 3, 1},
		"ports are shared like slots":   {0, "10000-10007", `"a","b"`, 3, 1},
		"waiting callers of one trunk":  {4, "10000-10099", `"b"`, 2, 2},
		"waiting callers of all trunks": {4, "10000-10099", `"none"`, 2, 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, c := newFixture(t), twoTrunks()
				c.MediaPorts = tt.mediaPorts
				n := f.start("paris", c, func(d *feature.Deps) { d.Config.Capacity.Calls = tt.calls })
				n.mustCall("CreateSIPDispatchRule", ruleJSON("standup", "", `,"trunk_ids":[`+tt.open+`]`))
				p := f.newPhone(n, 0, 0)
				if a, b := p.fill("1"), p.fill("2"); a != tt.a || b != tt.b {
					t.Errorf("the trunks got %d and %d calls, want %d and %d", a, b, tt.a, tt.b)
				}
				n.wantFailures(noCapacity, 2)
			})
		})
	}
}

func TestOneNumberCannotFillThePINPrompt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		n := f.start("paris", withPorts)
		p := f.newPhone(n, 0, 0)
		if got := p.fill("1"); got != 16 {
			t.Errorf("one number got %d calls", got)
		}
		n.wantFailures(noCapacity, 0)
		if p.from = "+33602"; p.dial(pcmu, "") != sip.StatusOK {
			t.Errorf("another number: %s", p.last)
		}
	})
}

func TestOverloadRefusesOnlyNewCalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f, gate := newFixture(t), new(overload.Gate)
		n := f.start("paris", withPorts, func(d *feature.Deps) { d.Overload = gate })
		trunk := n.mustCall("CreateSIPOutboundTrunk", `{"trunk":{"address":"`+phoneIP+`","numbers":["+331"]}}`)
		p := f.newPhone(n, 0, 0)
		p.dial(pcmu, "")
		connected := p.last
		gate.Set(view.RefusesJoins)

		p.send("INVITE", connected.CallID().Value(), 2, connected.To(), "application/sdp", "")
		if res := <-p.responses; !res.IsSuccess() {
			t.Errorf("a re-INVITE got status %d", res.StatusCode)
		}
		if got := p.fill("1"); got != 0 {
			t.Errorf("%d new calls were answered", got)
		}
		_, e := n.call("CreateSIPParticipant", fmt.Sprintf(`{"sip_trunk_id":%q,"sip_call_to":"+336","room_name":"standup"}`, trunk["sip_trunk_id"]))
		if e["code"] != "unavailable" || !strings.Contains(fmt.Sprint(e["msg"]), "overloaded") {
			t.Errorf("an outbound call: %v", e)
		}
		n.wantFailures(noCapacity, 2)

		check(t, n.tickets.Put(caller{trunk: "lab", ticket: "T"}.ticketID(false), direct("SDR_1", "standup", "")))
		if p.parameters = ";ticket=T"; p.dial(pcmu, "") != sip.StatusOK || !n.lastJoin().who.Returning {
			t.Errorf("a caller from a draining node: %s", p.last)
		}
	})
}
