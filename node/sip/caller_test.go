package sip

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/emiago/sipgo/sip"

	"maille/node/config"
)

const line = "+33199000000"

// inviteText holds the parts of an INVITE that name its parties. Empty fields have ordinary values.
type inviteText struct{ uri, from, to, more string }

func (i inviteText) render(callID, transport, body string) string {
	or := func(s, fallback string) string {
		if s == "" {
			return fallback
		}
		return s
	}
	return fmt.Sprintf("INVITE %s SIP/2.0\r\nVia: SIP/2.0/%s %s:5060;branch=z9hG4bK%s\r\nFrom: %s;tag=t\r\nTo: %s\r\nCall-ID: %[4]s\r\n"+
		"CSeq: 1 INVITE\r\nContact: <sip:p@%[3]s>\r\n%[7]sContent-Type: application/sdp\r\nContent-Length: %d\r\n\r\n%s",
		or(i.uri, "sip:"+line+"@node"), transport, phoneIP, callID, or(i.from, "<sip:+33639980001@carrier>"), or(i.to, "<sip:other@node>"), i.more, len(body), body)
}

// invite calls the node and returns the final status, or 0 if there is none.
func (p *phone) invite(i inviteText) int {
	p.requests++
	callID := fmt.Sprint("call-", p.requests)
	p.write(i.render(callID, "UDP", p.offer(pcmu)))
	for timeout := time.After(time.Second); ; {
		select {
		case res := <-p.responses:
			if res.CallID().Value() != callID {
				continue
			}
			if p.last = res; res.IsSuccess() {
				p.send("ACK", callID, 1, res.To(), "application/sdp", "")
				time.Sleep(100 * time.Millisecond)
				p.send("BYE", callID, 2, res.To(), "application/sdp", "")
			}
			return res.StatusCode
		case <-timeout:
			return 0
		}
	}
}

// startLine starts a node with one trunk that has the given fields, and a rule that gives each caller a room.
func (f *fixture) startLine(fields string) *testNode {
	c := withPorts
	c.Trunks = nil
	n := f.start("paris", c)
	n.mustCall("CreateSIPInboundTrunk", fmt.Sprintf(`{"trunk":{"allowed_addresses":[%q],"numbers":[%q]%s}}`, phoneIP, line, fields))
	n.mustCall("CreateSIPDispatchRule", `{"rule":{"dispatch_rule_individual":{"room_prefix":"call","no_randomness":true}}}`)
	synctest.Wait()
	return n
}

func TestNumberForms(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		n := f.startLine(`,"allowed_numbers":["+33639980001","+31612345678","alice"]`)
		p := f.newPhone(n, 0, 0)
		const mobile = "+33639980001"
		for _, tt := range []struct {
			inviteText
			status          int
			calling, called string
		}{
			{inviteText{}, 200, mobile, line},
			{inviteText{uri: "sip:" + line + ";npdi@node;user=phone"}, 200, mobile, line},
			{inviteText{uri: "sip:%2B33199000000@node", from: "<sip:%2B33639980001;cpc=ordinary@carrier>"}, 200, mobile, line},
			{inviteText{uri: "tel:+33-1-99-00-00-00;npdi", from: "<tel:639980001;phone-context=+33>"}, 200, mobile, line},
			{inviteText{uri: "sip:0199000000@node", from: "<sip:0639980001@carrier>"}, 200, "0639980001", "0199000000"},
			{inviteText{uri: "sip:0033199000000@node", from: "<sip:33639980001@carrier>"}, 200, "33639980001", "0033199000000"},
			{inviteText{uri: "sip:node", to: "<tel:" + line + ">"}, 200, mobile, line},
			{inviteText{uri: "sip:account@node", to: "<sip:" + line + "@node>"}, 200, mobile, line},
			{inviteText{from: "<sip:alice@pbx>"}, 200, "alice", line},
			{inviteText{from: "<sip:pbx@pbx>", more: "P-Asserted-Identity: \"Doe, J\" <sip:j@pbx>, <tel:+33639980001>\r\n"}, 200, mobile, line},
			{inviteText{more: "P-Asserted-Identity: <tel:+33639980002>\r\n"}, 200, mobile, line},
			{inviteText{uri: "sip:0199000001@node"}, 404, "", ""},
			{inviteText{uri: "urn:service:sos"}, 404, "", ""},
			{inviteText{from: "<sip:0612345678@carrier>"}, 403, "", ""}, // French, not the Dutch number in the list
			{inviteText{uri: "sip:" + line + ";" + strings.Repeat("x", 1024) + "@node"}, 400, "", ""},
		} {
			if code := p.invite(tt.inviteText); code != tt.status {
				t.Errorf("%.80q: status %d, want %d", tt.inviteText, code, tt.status)
			} else if code == sip.StatusOK {
				info := n.lastJoin().who.Info
				if a := info.Attributes; info.Identity != "sip_"+tt.calling || a["sip.phoneNumber"] != tt.calling || a["sip.trunkPhoneNumber"] != tt.called {
					t.Errorf("%q: joined as %v", tt.inviteText, info)
				}
			}
		}
	})
}

// Operators may have listed each form of a number on its own trunk.
func TestIdenticalNumberPrecedesEquivalent(t *testing.T) {
	var own config.SIPTrunks
	for _, n := range []string{"", line, "0199000000", line + ";ext=1", "8000"} {
		own = append(own, config.SIPTrunk{Name: n, Addresses: []string{phoneIP}, Numbers: strings.Fields(n)})
	}
	for called, want := range map[string]string{
		line: line, "0199000000": "0199000000", line + ";ext=1": line + ";ext=1", line + ";npdi": line, "8000": "8000", "08000": "",
	} {
		if got := trunkOf(trunks(own, nil), caller{address: netip.MustParseAddr(phoneIP)}.callingTo(called)); got.SipTrunkId != want {
			t.Errorf("%s: trunk %q, want %q", called, got.SipTrunkId, want)
		}
	}
}

func TestWithheldNumber(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		n := f.startLine(`,"include_headers":"SIP_ALL_HEADERS","headers_to_attributes":{"From":"from"},"allowed_numbers":["+33639980001","anonymous"]`)
		p := f.newPhone(n, 0, 0)
		const named = `"Ann" <sip:+33639980001@carrier>`
		const more = "P-Asserted-Identity: \"Ann\" <tel:+33639980001>\r\nX-Caller: 06 39 98 00 01\r\nX-Account: 7\r\n"
		seen := make(map[string]bool)
		for _, i := range []inviteText{
			{from: named, more: more + "Privacy: id\r\n"},
			{from: named, more: more + "privacy: critical; User\r\n"},
			{from: named, more: more + "Remote-Party-ID: " + named + ";party=calling;privacy=full\r\n"},
			{from: `"Anonymous" <sip:anonymous@anonymous.invalid>`, more: more},
			{from: "<sip:Restricted@carrier>", more: more},
			{from: "<sip:anonymous@carrier>", more: "X-Account: 7\r\n"},
		} {
			if code := p.invite(i); code != sip.StatusOK {
				t.Fatalf("%q: status %d", i, code)
			}
			info := n.lastJoin().who.Info
			n.mu.Lock()
			room := n.rooms[len(n.rooms)-1]
			n.mu.Unlock()
			for _, secret := range []string{"39980001", "39 98", `"Ann"`, "carrier"} {
				if shown := fmt.Sprint(room, info.Identity, info.Name, info.Attributes); strings.Contains(shown, secret) || n.logged(secret) {
					t.Errorf("%q: %s is in the log or in %s", i, secret, shown)
				}
			}
			if info.Name != "Phone anonymous" || info.Attributes["sip.h.x-account"] != "7" || info.Attributes["sip.trunkPhoneNumber"] != line || seen[room] || seen[info.Identity] {
				t.Errorf("%q: joined %s as %v", i, room, info)
			}
			seen[room], seen[info.Identity] = true, true
		}
		if p.invite(inviteText{more: "Privacy: none\r\n"}); n.lastJoin().who.Info.Identity != "sip_+33639980001" {
			t.Errorf("without privacy: %v", n.lastJoin().who.Info)
		}
	})
}

// Everything else that goes into the identity is public, so it would reveal the number to anyone who tries all numbers.
func TestHiddenIdentityIsIndependentOfTheNumber(t *testing.T) {
	r, other := direct("", "standup", ""), ann
	r.HidePhoneNumber, other.calling = true, "+33600000000"
	if a, b := ann.participant(r).Identity, other.participant(r).Identity; a != b {
		t.Errorf("%s and %s", a, b)
	}
}
