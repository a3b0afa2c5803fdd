package sip

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/icholy/digest"

	"maille/node/feature"
)

const (
	trunkAddr = phoneIP + ":5060"
	otherAddr = "10.2.0.1:5070" // no trunk lists it
	secondVia = "Via: SIP/2.0/UDP " + otherAddr + ";branch=z9hG4bKphone"
)

// A proxy's Record-Route has its IP address, while its certificate has only its name.
func TestBYEThroughProxy(t *testing.T) {
	for _, transport := range []string{"UDP", "TCP", "TLS"} {
		for _, outbound := range []bool{false, true} {
			for _, disconnects := range []bool{false, true} {
				t.Run(fmt.Sprintf("%s/outbound=%t/disconnects=%t", transport, outbound, disconnects), func(t *testing.T) {
					runStage(t, func(t *testing.T, s *stage) {
						s.node.resolver = zone{trunkName: {phoneIP}}
						p := s.peer(transport, trunkAddr)
						near, far := "<sip:"+trunkAddr+";transport="+strings.ToLower(transport)+";lr>", "<sip:10.9.9.9;lr=on>"
						contact := "Contact: <sip:p@10.9.9.8>"
						if outbound {
							s.dialOut(trunkName+":5060", transport)
							p.pickUp(p.expect("INVITE"), "Record-Route: "+far+", "+near, contact)
							wantHeaders(t, p.expect("ACK"), "Route", near+", "+far, "CSeq", "1 ACK")
						} else {
							p.addr = trunkName + ":5060" // in Via
							p.invite(newLeg(), "Record-Route: "+near, "Record-Route: "+far, contact)
						}
						if disconnects {
							p.disconnect()
						}
						s.hangUp()
						bye := p.expect("BYE")
						if wantHeaders(t, bye, "Route", near+", "+far); bye.uri() != "sip:p@10.9.9.8" || len(p.connections()) > 1 {
							t.Errorf("BYE for %s, with %d connections", bye.uri(), len(p.connections()))
						}
						p.respond(bye, 200)
						s.wantCalls(0)
					})
				})
			}
		}
	}
}

func TestBYEAfterConnectionClosed(t *testing.T) {
	for name, contact := range map[string]string{"Contact": trunkAddr, "Via, because Contact has the source port": phoneIP + ":49999"} {
		t.Run(name, func(t *testing.T) {
			runStage(t, func(t *testing.T, s *stage) {
				p := s.peer("TCP", trunkAddr)
				p.invite(newLeg(), "Contact: <sip:p@"+contact+";transport=tcp>")
				p.disconnect()
				s.hangUp()
				p.expect("BYE")
			})
		})
	}
}

func TestCertificateOfAnotherNameIsRefused(t *testing.T) {
	runStage(t, func(t *testing.T, s *stage) {
		s.node.resolver = zone{"_sips._tcp.other.example.org": {trunkName + ":5060"}, trunkName: {phoneIP}}
		p := s.peer("TLS", trunkAddr)
		if _, result := s.dialOut("other.example.org", "TLS"); !strings.Contains(fmt.Sprint(<-result), "certificate") {
			t.Error("the call did not fail because of the certificate")
		}
		p.expect("nothing")
	})
}

func TestStrictRoute(t *testing.T) {
	runStage(t, func(t *testing.T, s *stage) {
		p := s.peer("UDP", trunkAddr)
		p.invite(newLeg(), "Record-Route: <sip:"+trunkAddr+">, <sip:10.9.9.9;lr>", "Contact: <sip:p@10.9.9.8>")
		s.hangUp()
		bye := p.expect("BYE")
		if wantHeaders(t, bye, "Route", "<sip:10.9.9.9;lr>, <sip:p@10.9.9.8>"); bye.uri() != "sip:"+trunkAddr {
			t.Errorf("BYE for %s", bye.uri())
		}
	})
}

func TestTargetRefresh(t *testing.T) {
	for _, method := range []string{"INVITE", "UPDATE"} {
		runStage(t, func(t *testing.T, s *stage) {
			p, moved := s.peer("UDP", trunkAddr), s.peer("UDP", otherAddr)
			l, contact := p.invite(newLeg()), "Contact: <sip:moved@"+otherAddr+">"
			if method == "INVITE" {
				p.invite(l, contact)
			} else {
				p.send(l, method, contact)
				p.expect("200")
			}
			s.hangUp()
			if uri := moved.expect("BYE").uri(); uri != "sip:moved@"+otherAddr {
				t.Errorf("BYE for %s after %s", uri, method)
			}
		})
	}
}

// A proxy that does not record its route leaves the dialog after the INVITE.
func TestDialogWithoutTheProxy(t *testing.T) {
	for _, transport := range []string{"UDP", "TCP"} {
		runStage(t, func(t *testing.T, s *stage) {
			proxy, phone := s.peer(transport, trunkAddr), s.peer(transport, otherAddr)
			contact := "Contact: <sip:p@" + otherAddr + ">"
			s.dialOut(trunkAddr, transport)
			l := proxy.pickUp(proxy.expect("INVITE"), contact)
			phone.expect("ACK")
			phone.disconnect()
			phone.send(l, "BYE")
			phone.expect("200")
			s.wantCalls(0)
			if s.node.allowsAddr(netip.MustParseAddrPort(otherAddr).Addr()) {
				t.Error("the phone's address is still accepted after the call")
			}

			l = newLeg()
			proxy.send(l, "INVITE", secondVia, contact, pcmuSDP)
			l.to = proxy.expect("200").header("To")
			phone.send(l, "ACK")
			s.wantCalls(1)
			s.hangUp()
			phone.expect("BYE")
		})
	}
}

func TestContactBehindNAT(t *testing.T) {
	runStage(t, func(t *testing.T, s *stage) {
		const hidden = "Contact: <sip:p@192.168.7.7>"
		public, private := s.peer("UDP", "198.51.100.1:5060"), s.peer("UDP", trunkAddr)
		s.dialOut(public.addr, "UDP")
		public.pickUp(public.expect("INVITE"), hidden)
		public.expect("ACK")

		s.dialOut(private.addr, "UDP") // here, only the retransmitted answer reveals the NAT
		invite := private.expect("INVITE")
		private.pickUp(invite, hidden)
		time.Sleep(500 * time.Millisecond)
		private.pickUp(invite, hidden)
		private.expect("ACK")
		private.invite(newLeg(), hidden)
		s.hangUp()
		public.expect("BYE")
		private.respond(private.expect("BYE"), 200)
		private.expect("BYE")
	})
}

func TestDialogDestinations(t *testing.T) {
	for name, tt := range map[string]struct {
		deny, proxy string
		reached     bool
	}{
		"denied":                    {"10.2.0.0/16", otherAddr, false},
		"allowed":                   {"10.3.0.0/16", otherAddr, true},
		"denied, but of the trunk":  {"10.0.0.0/8", "10.1.0.2:5060", true},
		"denied within the trunk's": {"10.1.0.2/32", "10.1.0.2:5060", false},
	} {
		t.Run(name, func(t *testing.T) {
			runStage(t, func(t *testing.T, s *stage) {
				p, proxy := s.peer("UDP", trunkAddr), s.peer("UDP", tt.proxy)
				p.invite(newLeg(), "Record-Route: <sip:"+tt.proxy+";lr>")
				if s.hangUp(); tt.reached {
					p, proxy = proxy, p
				}
				p.expect("BYE")
				proxy.expect("nothing")
			}, func(d *feature.Deps) {
				d.Destinations.Deny = []netip.Prefix{netip.MustParsePrefix(tt.deny)}
				d.Config.SIP.Trunks = append(d.Config.SIP.Trunks[:0:0], d.Config.SIP.Trunks...)
				d.Config.SIP.Trunks[0].Addresses = []string{"10.1.0.0/24"}
			})
		})
	}
}

const challenge = `Digest realm="lab", nonce="n", qop="auth"`

// wantCredentials checks that m answers challenge with the trunk's password.
func wantCredentials(t *testing.T, m message, header string) {
	t.Helper()
	got, err := digest.ParseCredentials(m.header(header))
	check(t, err)
	asked, _ := digest.ParseChallenge(challenge)
	want, err := digest.Digest(asked, digest.Options{
		Method: string(m.CSeq().MethodName), URI: m.uri(), Username: "maille", Password: "secret", Cnonce: got.Cnonce,
	})
	if err != nil || got.Response != want.Response {
		t.Errorf("%s is wrong: %v", header, m.Message)
	}
}

func TestChallengedBYE(t *testing.T) {
	for _, outbound := range []bool{false, true} {
		runStage(t, func(t *testing.T, s *stage) {
			p := s.peer("UDP", trunkAddr)
			if outbound {
				s.dialOut(trunkAddr, "UDP")
				p.pickUp(p.expect("INVITE"))
				p.expect("ACK")
			} else {
				l := newLeg()
				asked, err := digest.ParseChallenge(p.refused(l, "401").header("WWW-Authenticate"))
				check(t, err)
				credentials, _ := digest.Digest(asked, digest.Options{Method: "INVITE", URI: "sip:+33100@10.0.0.1", Username: "maille", Password: "secret"})
				p.invite(l, "Authorization: "+credentials.String())
			}
			s.hangUp()
			first := p.expect("BYE")
			p.respond(first, 407, "Proxy-Authenticate: "+challenge)
			p.respond(p.expect("BYE"), 401, `WWW-Authenticate: Digest realm="lab", nonce="n", algorithm=unknown`, "WWW-Authenticate: "+challenge)
			bye := p.expect("BYE")
			wantCredentials(t, bye, "Proxy-Authorization")
			wantCredentials(t, bye, "Authorization")
			wantHeaders(t, bye, "CSeq", fmt.Sprint(first.CSeq().SeqNo+2, " BYE"))
			p.respond(bye, 401, `WWW-Authenticate: Digest realm="lab", nonce="fresh"`) // the password is wrong
			p.expect("nothing")
			s.wantCalls(0)
		}, withPassword(phoneIP))
	}
}

func TestRequestOutOfOrder(t *testing.T) {
	runStage(t, func(t *testing.T, s *stage) {
		p, l := s.peer("UDP", trunkAddr), newLeg()
		p.invite(l)
		l.cseq = 10
		p.invite(l)
		l.cseq = 5
		p.refused(l, "500")
		s.wantCalls(1)
	})
}

func TestExtensions(t *testing.T) {
	runStage(t, func(t *testing.T, s *stage) {
		const allow = "INVITE, ACK, CANCEL, BYE, OPTIONS, INFO, UPDATE, NOTIFY"
		p := s.peer("UDP", trunkAddr)
		wantHeaders(t, p.refused(newLeg(), "420", "Require: timer, precondition", "Require: x"), "Unsupported", "precondition, x")
		l := p.invite(newLeg(), "Require: 100rel")
		wantHeaders(t, l.answer, "Allow", allow, "Supported", "timer", "Session-Expires", "")
		wantHeaders(t, p.refused(l, "420", "Require: precondition"), "Unsupported", "precondition")
		for method, status := range map[string]string{"OPTIONS": "200", "MESSAGE": "405"} {
			p.send(newLeg(), method)
			wantHeaders(t, p.expect(status), "Allow", allow)
		}
		s.dialOut(trunkAddr, "UDP")
		wantHeaders(t, p.expect("INVITE"), "Allow", allow, "Supported", "timer")
	})
}

func TestOptionsOfPasswordOnlyTrunk(t *testing.T) {
	runStage(t, func(t *testing.T, s *stage) {
		for _, p := range []*peer{s.peer("TCP", otherAddr), s.peer("TLS", "10.2.0.2:5061")} {
			p.send(newLeg(), "OPTIONS")
			p.expect("200")
		}
		p := s.peer("UDP", otherAddr)
		p.send(newLeg(), "OPTIONS")
		p.expect("nothing")
	}, withPassword())
}

func TestInboundCancel(t *testing.T) {
	runStage(t, func(t *testing.T, s *stage) {
		p, l := s.peer("UDP", trunkAddr), newLeg()
		p.send(newLeg(), "CANCEL")
		p.expect("481")
		p.send(l, "INVITE", pcmuSDP)
		answer := p.expect("200")
		p.send(l, "CANCEL") // too late
		p.expect("200")
		p.expect("200") // the answer is still retransmitted
		l.to = answer.header("To")
		p.send(l, "ACK")
		s.wantCalls(1)
		p.send(l, "BYE")
		p.expect("200")
		s.wantCalls(0)
	})
}
