package sip

import (
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/feature"
)

// logEverything makes a test node log at the debug level.
func logEverything(d *feature.Deps) {
	d.Log = slog.New(slog.NewTextHandler(d.Rooms.(*testNode), &slog.HandlerOptions{Level: slog.LevelDebug}))
}

func TestLogOmitsSRTPKeys(t *testing.T) {
	const key = "c2VjcmV0LXNydHAta2V5"
	secure := strings.Replace(pcmuSDP, "AVP", "SAVP", 1)
	runStage(t, func(t *testing.T, s *stage) {
		p := s.peer("UDP", trunkAddr)
		established := p.invite(newLeg(), secure+"a=crypto:1 AES_CM_128_HMAC_SHA1_80 inline:"+key+key+"\r\n")
		for _, line := range []string{"a=crypto:1 AES_CM_128_HMAC_SHA1_80 inline:" + key, "a=crypto:inline:" + key, "a=crypto:1 " + key + " inline:" + key, "crypto " + key} {
			for _, l := range []*leg{newLeg(), established} {
				p.send(l, "INVITE", secure+line+"\r\n")
				p.expect("488")
				p.sent--
				p.send(l, "ACK")
			}
			s.dialOut(trunkAddr, "UDP")
			p.respond(p.expect("INVITE"), 200, secure+line+"\r\n")
			p.expect("ACK")
			p.respond(p.expect("BYE"), 200)
		}
		if time.Sleep(time.Second); s.node.logged(key) || !s.node.logged("re-INVITE or UPDATE rejected") {
			t.Errorf("log:\n%s", &s.node.log)
		}
	}, logEverything)
}

func TestLogOmitsPINs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const right, wrong = "8640217", "9753108"
		f := newFixture(t)
		n := f.start("paris", withPorts, logEverything)
		n.mustCall("CreateSIPDispatchRule", ruleJSON("standup", right, ""))
		p := f.newPhone(n, 0, 0)
		p.dial(pcmu, wrong)
		if p.dial(pcmu, right); n.joined() != "standup" || n.logged(right) || n.logged(wrong) || n.logged("Signal=") {
			t.Errorf("log:\n%s", &n.log)
		}
	})
}
