package sip

import (
	"testing"
	"time"

	"google.golang.org/grpc/status"
)

// The trunk's name has SRV records and no address, so a CANCEL cannot be routed by its Request-URI.
func TestCancel(t *testing.T) {
	for name, after := range map[string]func(p *peer, invite, cancel message){
		"in time": func(p *peer, invite, cancel message) {
			p.respond(cancel, 200)
			p.respond(invite, 487)
			p.expect("ACK")
		},
		"crosses the answer": func(p *peer, invite, cancel message) {
			p.respond(cancel, 481)
			p.pickUp(invite)
			p.expect("ACK")
			p.respond(p.expect("BYE"), 200)
		},
	} {
		t.Run(name, func(t *testing.T) {
			runStage(t, func(t *testing.T, s *stage) {
				s.node.resolver = zone{"_sip._tcp." + trunkName: {"a.example.org:5060"}, "a.example.org": {phoneIP}}
				p := s.peer("TCP", trunkAddr)
				s.dialOut(trunkName, "TCP")
				invite := p.expect("INVITE")
				s.hangUp()
				p.expect("nothing") // until there is a provisional response
				p.respond(invite, 180, "Record-Route: <sip:10.9.9.9;lr>")
				cancel := p.expect("CANCEL")
				wantHeaders(t, cancel, "Via", invite.header("Via"), "To", invite.header("To"), "CSeq", "1 CANCEL", "Route", "")
				after(p, invite, cancel)
				s.wantCalls(0)
			})
		})
	}
}

func TestAnswerInsteadOfProvisionalResponseAfterHangUp(t *testing.T) {
	runStage(t, func(t *testing.T, s *stage) {
		p := s.peer("UDP", trunkAddr)
		s.dialOut(trunkAddr, "UDP")
		invite := p.expect("INVITE")
		s.hangUp()
		time.Sleep(100 * time.Millisecond)
		p.pickUp(invite)
		p.expect("ACK")
		p.expect("BYE")
	})
}

func TestLongRingingAndForks(t *testing.T) {
	runStage(t, func(t *testing.T, s *stage) {
		p := s.peer("UDP", trunkAddr)
		_, result := s.dialOut(trunkAddr, "UDP")
		invite := p.expect("INVITE")
		for range 20 {
			p.respond(invite, 180)
			time.Sleep(time.Second)
		}
		early := &leg{callID: invite.header("Call-ID"), from: invite.header("To") + ";tag=p", to: invite.header("From")}
		p.send(early, "UPDATE")
		p.expect("200")
		p.pickUp(invite)
		p.expect("ACK")
		check(t, <-result)

		second := invite.header("To") + ";tag=second"
		p.pickUp(invite, "To: "+second)
		wantHeaders(t, p.expect("ACK"), "To", second)
		bye := p.expect("BYE")
		wantHeaders(t, bye, "To", second)
		p.respond(bye, 200)
		s.wantCalls(1)
	})
}

func TestFailover(t *testing.T) {
	for _, transport := range []string{"UDP", "TCP", "TLS"} {
		t.Run(transport, func(t *testing.T) {
			runStage(t, func(t *testing.T, s *stage) {
				targets := []string{"unknown.example.org:5060", "a.example.org:5070", "a.example.org:5060", "b.example.org:5080"}
				s.node.resolver = zone{
					"_sip._udp." + trunkName: targets, "_sip._tcp." + trunkName: targets, "_sips._tcp." + trunkName: targets,
					"a.example.org": {"10.3.0.1"}, "b.example.org": {"10.3.0.2", "10.3.0.3"},
				}
				silent, full, good := s.peer(transport, "10.3.0.1:5060"), s.peer(transport, "10.3.0.2:5080"), s.peer(transport, "10.3.0.3:5080")
				_, result := s.dialOut(trunkName, transport)
				full.respond(full.expectWithin(2*failoverTimeout+time.Second, "INVITE"), 503)
				good.respond(good.expect("INVITE"), 401, "WWW-Authenticate: "+challenge)
				good.expect("ACK")
				invite := good.expect("INVITE")
				wantCredentials(t, invite, "Authorization")
				good.pickUp(invite)
				good.expect("ACK")
				check(t, <-result)

				late := silent.expect("INVITE") // a server that was only slow must not ring the phone a second time
				silent.discard()
				silent.respond(late, 100)
				silent.expect("CANCEL")
				s.hangUp()
				wantHeaders(t, good.expect("BYE"), "CSeq", "3 BYE")
			})
		})
	}
}

func TestRefusalEndsFailover(t *testing.T) {
	runStage(t, func(t *testing.T, s *stage) {
		s.node.resolver = zone{trunkName: {phoneIP, "10.3.0.1"}}
		first, second := s.peer("UDP", trunkAddr), s.peer("UDP", "10.3.0.1:5060")
		_, result := s.dialOut(trunkName, "UDP")
		first.respond(first.expect("INVITE"), 486)
		if err := <-result; status.Code(err) != codeOfStatus(486) {
			t.Error(err)
		}
		second.expect("nothing")
	})
}
