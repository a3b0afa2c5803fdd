package sip

import (
	"fmt"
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
