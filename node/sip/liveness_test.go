package sip

import (
	"bytes"
	"net"
	"testing"
	"time"

	"google.golang.org/protobuf/types/known/durationpb"

	"maille/node/feature"
	"maille/proto/livekit"
)

// expectAfter returns the next message, which must arrive after about the given time.
func (p *peer) expectAfter(wait time.Duration, want string) message {
	p.t.Helper()
	p.expectWithin(wait-time.Second, "nothing")
	return p.expectWithin(2*time.Second, want)
}

// dialOutAnswered places a call, and answers it with the given headers.
func (s *stage) dialOutAnswered(p *peer, lines ...string) *leg {
	s.t.Helper()
	s.dialOut(p.addr, p.transport)
	l := p.pickUp(p.expect("INVITE"), lines...)
	p.expect("ACK")
	return l
}

func TestSessionTimerNegotiation(t *testing.T) {
	runStage(t, func(t *testing.T, s *stage) {
		p := s.peer("UDP", trunkAddr)
		wantHeaders(t, p.refused(newLeg(), "422", "Supported: timer", "Session-Expires: 60"), "Min-SE", "90")
		for _, tt := range []struct{ supported, asked, expires, require string }{
			{"Supported: 100rel, timer", "Session-Expires: 1800", "1800;refresher=uac", "timer"},
			{"k: timer", "x: 120 ; Refresher = UAS", "120;refresher=uas", "timer"},
			{"Supported: path", "Session-Expires: 60", "90;refresher=uas", ""}, // a proxy asks for the timer
			{"Supported: timer", "Session-Expires: soon", "", ""},
		} {
			wantHeaders(t, p.invite(newLeg(), tt.supported, tt.asked).answer, "Session-Expires", tt.expires, "Require", tt.require)
		}
	})
}

func TestSessionExpires(t *testing.T) {
	runStage(t, func(t *testing.T, s *stage) {
		p := s.peer("UDP", trunkAddr)
		l := s.dialOutAnswered(p, "Require: timer", "Session-Expires: 90;refresher=uas")
		p.expectWithin(45*time.Second, "nothing")
		p.send(l, "UPDATE", "Supported: timer", "Session-Expires: 90;refresher=uac")
		wantHeaders(t, p.expect("200"), "Session-Expires", "90;refresher=uac")
		p.expectAfter(60*time.Second, "BYE")
	})
}

func TestSessionRefreshByUpdate(t *testing.T) {
	runStage(t, func(t *testing.T, s *stage) {
		p := s.peer("UDP", trunkAddr)
		s.dialOut(trunkAddr, "UDP")
		p.respond(p.expect("INVITE"), 422, "Min-SE: 100")
		p.expect("ACK")
		invite := p.expect("INVITE")
		wantHeaders(t, invite, "Session-Expires", "100;refresher=uac", "Min-SE", "100", "CSeq", "2 INVITE")
		p.pickUp(invite, "Allow: INVITE, UPDATE", "Session-Expires: 100;refresher=uac")
		p.expect("ACK")
		p.respond(p.expectAfter(50*time.Second, "UPDATE"), 422, "Min-SE: 110")
		update := p.expectAfter(minRefreshInterval, "UPDATE")
		wantHeaders(t, update, "Session-Expires", "110;refresher=uac", "Min-SE", "110")
		p.respond(update, 200)
		p.respond(p.expectAfter(55*time.Second, "UPDATE"), 481)
		p.expect("BYE")
	})
}

func TestSessionRefreshByInvite(t *testing.T) {
	runStage(t, func(t *testing.T, s *stage) {
		p := s.peer("TCP", trunkAddr)
		l := p.invite(newLeg(), "Supported: timer", "Session-Expires: 90;refresher=uas")
		for range 4 {
			p.expectWithin(10*time.Second, "nothing")
			s.eachCall(func(c *call) { c.media.digits <- '*' }) // keeps the PIN prompt from ending the call
		}
		invite := p.expectAfter(5*time.Second, "INVITE")
		p.refused(l, "491") // both sides have sent a re-INVITE
		p.respond(invite, 491)
		p.expect("ACK")
		if invite = p.expectAfter(minRefreshInterval, "INVITE"); !bytes.Equal(invite.Body(), l.answer.Body()) {
			t.Errorf("the refresh changes the SDP from\n%s\nto\n%s", l.answer.Body(), invite.Body())
		}
		p.pickUp(invite, "Session-Expires: 90;refresher=uac")
		if ack := p.expect("ACK"); ack.CSeq().SeqNo != invite.CSeq().SeqNo {
			t.Errorf("the ACK has %v", ack.CSeq())
		}
		s.wantCalls(1)
	})
}

func TestMediaTimeout(t *testing.T) {
	const timeout = 5 * time.Second
	speak := func(s *stage, to int) {
		conn, err := s.hosts[phoneIP].ListenPacket("udp", phoneIP+":4000")
		check(s.t, err)
		defer conn.Close()
		_, err = conn.WriteTo(append([]byte{0x80, pcmu, 11: 1}, make([]byte, 160)...), &net.UDPAddr{IP: net.IPv4(10, 0, 0, 1), Port: to})
		check(s.t, err)
	}
	onePort := func(seconds uint32) func(*feature.Deps) {
		return func(d *feature.Deps) { d.Config.SIP.MediaPorts, d.Config.SIP.MediaTimeoutS = "10000-10001", seconds }
	}
	t.Run("of the node, on hold", func(t *testing.T) {
		runStage(t, func(t *testing.T, s *stage) {
			p := s.peer("UDP", trunkAddr)
			l := p.invite(newLeg())
			speak(s, 10000)
			for _, direction := range []string{"sendonly", "recvonly", "inactive"} {
				p.invite(l, pcmuSDP+"a="+direction+"\r\n")
				p.expectWithin(2*timeout, "nothing")
			}
			p.invite(l)
			p.expectAfter(timeout, "BYE")
		}, onePort(5))
	})
	t.Run("of an outbound call", func(t *testing.T) {
		runStage(t, func(t *testing.T, s *stage) {
			p := s.peer("UDP", trunkAddr)
			s.dialOut(trunkAddr, "UDP", func(q *livekit.CreateSIPParticipantRequest) {
				q.Media = &livekit.SIPMediaConfig{MediaTimeout: durationpb.New(timeout)}
			})
			p.pickUp(p.expect("INVITE"))
			p.expect("ACK")
			p.expectWithin(3*timeout, "nothing") // the first packet may take longer
			speak(s, 10000)
			p.expectAfter(timeout, "BYE")
		}, onePort(60))
	})
	t.Run("of an inbound trunk", func(t *testing.T) {
		runStage(t, func(t *testing.T, s *stage) {
			p := s.peer("UDP", otherAddr)
			s.node.mustCall("CreateSIPInboundTrunk", `{"trunk":{"allowed_addresses":["10.2.0.1"],"media":{"media_timeout":"5s"}}}`)
			time.Sleep(time.Second)
			p.invite(newLeg())
			p.expectAfter(firstPacketTimeout, "BYE")
		})
	})
}

// A proxy closes idle connections, and its certificate may not let the node open another.
func TestTLSConnectionIsKeptAlive(t *testing.T) {
	runStage(t, func(t *testing.T, s *stage) {
		p := s.peer("TLS", trunkAddr)
		p.invite(newLeg())
		if p.expectWithin(26*time.Second, "nothing"); p.pings.Load() != 1 {
			t.Errorf("%d keep-alives, want 1", p.pings.Load())
		}
		s.hangUp()
		p.expect("BYE")
	})
}
