package sip

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/emiago/sipgo/sip"
)

func TestRequiredSRTP(t *testing.T) {
	const (
		deprecated = `,"media_encryption":"SIP_MEDIA_ENCRYPT_REQUIRE"`
		required   = `,"media":{"encryption":"SIP_MEDIA_ENCRYPT_REQUIRE"}`
		allowed    = `,"media":{"encryption":"SIP_MEDIA_ENCRYPT_ALLOW"}`
	)
	for name, tt := range map[string]struct {
		trunk, rule, pin string
		srtp             bool
		status           int
		joined           string
	}{
		"trunk":                    {required, "", "", false, sip.StatusNotAcceptableHere, ""},
		"trunk, deprecated field":  {deprecated, "", "", false, sip.StatusNotAcceptableHere, ""},
		"overridden":               {deprecated + allowed, "", "", false, sip.StatusOK, "standup"},
		"rule":                     {"", required, "", false, sip.StatusNotAcceptableHere, ""},
		"rule, deprecated field":   {"", deprecated, "", false, sip.StatusNotAcceptableHere, ""},
		"rule with PIN":            {"", required, "42", false, sip.StatusOK, ""},
		"rule, encrypted":          {"", required, "", true, sip.StatusOK, "standup"},
		"rule with PIN, encrypted": {"", required, "42", true, sip.StatusOK, "standup"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, c := newFixture(t), withPorts
				c.Trunks = nil
				n := f.start("paris", c)
				n.mustCall("CreateSIPInboundTrunk", fmt.Sprintf(`{"trunk":{"allowed_addresses":[%q]%s}}`, phoneIP, tt.trunk))
				n.mustCall("CreateSIPDispatchRule", ruleJSON("standup", tt.pin, tt.rule))
				time.Sleep(time.Second)
				p := f.newPhone(n, 0, 0)
				p.srtp = tt.srtp
				if code := p.dial(pcmu, tt.pin); code != tt.status || n.joined() != tt.joined {
					t.Fatalf("the call got status %d and joined %q", code, n.joined())
				}
				switch {
				case tt.srtp:
					p.srtp = false
					p.send("INVITE", p.last.CallID().Value(), 10, p.last.To(), "application/sdp", p.offer(pcmu))
					res := <-p.responses
					for res.CSeq().SeqNo != 10 {
						res = <-p.responses
					}
					if res.StatusCode != sip.StatusNotAcceptableHere {
						t.Errorf("a re-INVITE without SRTP got status %d", res.StatusCode)
					}
				case tt.pin != "":
					time.Sleep(10 * time.Second)
					if len(p.drain(sip.BYE)) == 0 {
						t.Error("the node did not hang up")
					}
				}
			})
		})
	}
}

func TestUpdateRequiresSRTP(t *testing.T) {
	const allowed = `,"media":{"encryption":"SIP_MEDIA_ENCRYPT_ALLOW"}`
	for _, kind := range []struct{ name, id, create string }{
		{"InboundTrunk", "sip_trunk_id", `{"trunk":{"allowed_addresses":["10.9.0.1"]%s}}`},
		{"OutboundTrunk", "sip_trunk_id", `{"trunk":{"address":"10.9.0.1","numbers":["1"]%s}}`},
		{"DispatchRule", "sip_dispatch_rule_id", ruleJSON("standup", "", "%s")},
	} {
		for _, before := range []string{"", allowed} {
			synctest.Test(t, func(t *testing.T) {
				n := newFixture(t).start("paris", withoutPorts)
				id := n.mustCall("CreateSIP"+kind.name, fmt.Sprintf(kind.create, before))[kind.id]
				out := n.mustCall("UpdateSIP"+kind.name, fmt.Sprintf(`{%q:%q,"update":{"media_encryption":"SIP_MEDIA_ENCRYPT_REQUIRE"}}`, kind.id, id))
				if text := fmt.Sprint(out); !strings.Contains(text, "ENCRYPT_REQUIRE") || strings.Contains(text, "ENCRYPT_ALLOW") {
					t.Errorf("%s after the update: %s", kind.name, text)
				}
			})
		}
	}
}

// With an INVITE that has no SDP, the phone's choice arrives in the ACK.
func TestRequiredSRTPWithLateOffer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		n := f.start("paris", withPorts)
		n.mustCall("CreateSIPDispatchRule", ruleJSON("standup", "", `,"media_encryption":"SIP_MEDIA_ENCRYPT_REQUIRE"`))
		p := f.newPhone(n, 0, 0)
		answerUnencrypted := func(callID string, seq int, to *sip.ToHeader) {
			p.send("INVITE", callID, seq, to, "application/sdp", "")
			res := <-p.responses
			if !strings.Contains(string(res.Body()), "RTP/SAVP") {
				t.Errorf("the node offers %s", res.Body())
			}
			p.srtp = false
			p.send("ACK", callID, seq, res.To(), "application/sdp", p.offer(pcmu))
		}
		if answerUnencrypted("late", 1, nil); len(p.drain(sip.BYE)) == 0 || n.joined() != "" {
			t.Errorf("an unencrypted call continues, in room %q", n.joined())
		}
		p.srtp = true
		p.dial(pcmu, "")
		callID, to := p.last.CallID().Value(), p.last.To()
		answerUnencrypted(callID, 2, to)
		time.Sleep(100 * time.Millisecond)
		p.send("UPDATE", callID, 3, to, "application/sdp", p.offer(pcmu))
		if res := <-p.responses; res.IsSuccess() {
			t.Error("an UPDATE without SRTP is accepted")
		}
		n.Service.mu.Lock()
		defer n.Service.mu.Unlock()
		for _, c := range n.calls {
			if !c.media.requireSRTP() {
				t.Error("the call has become unencrypted")
			}
		}
	})
}
