package sip

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/emiago/sipgo/sip"
)

// phone is a trunk that calls a node over UDP. It sends no audio.
type phone struct {
	t         *testing.T
	conn      net.PacketConn
	node      *net.UDPAddr
	responses chan *sip.Response // final responses
	received  chan *sip.Request
	requests  int
	// from and called are the user parts of From and of the Request-URI. headers holds further lines of an INVITE.
	from, called string
	parameters   string // of the Request-URI
	headers      []string
	srtp         bool          // the phone offers SRTP
	last         *sip.Response // final response to the latest INVITE
}

// newPhone returns a phone that answers REFER with referStatus, and all other requests with 200 after the given delay.
func (f *fixture) newPhone(to *testNode, referStatus int, delay time.Duration) *phone {
	conn, err := f.sockets.Host("phone", "here", phoneIP).ListenPacket("udp", phoneIP+":5060")
	check(f.t, err)
	p := &phone{t: f.t, conn: conn, node: &net.UDPAddr{IP: to.deps.Addresses[0].AsSlice(), Port: 5060}, responses: make(chan *sip.Response, 100)}
	p.received, p.from, p.called = make(chan *sip.Request, 100), "+33601", "+33100"
	go func() {
		for b := make([]byte, 4096); ; {
			n, _, err := conn.ReadFrom(b)
			if err != nil {
				return
			}
			switch m, _ := sip.ParseMessage(b[:n]); m := m.(type) {
			case *sip.Response:
				if !m.IsProvisional() {
					p.responses <- m
				}
			case *sip.Request:
				p.received <- m
				code := sip.StatusOK
				if m.Method == sip.REFER {
					code = referStatus
				}
				time.AfterFunc(delay, func() { p.write(sip.NewResponseFromRequest(m, code, "Answer", nil).String()) })
			}
		}
	}()
	f.t.Cleanup(func() {
		to.Leave()
		_ = conn.Close()
		time.Sleep(time.Minute) // let sipgo's transaction timers expire
	})
	return p
}

func (p *phone) write(message string) { _, _ = p.conn.WriteTo([]byte(message), p.node) }

// send sends a request. to is the To header of the node's answer, or nil outside of a dialog.
func (p *phone) send(method, callID string, seq int, to *sip.ToHeader, contentType, body string) {
	p.requests++
	target := "<sip:+33100@" + p.node.String() + ">"
	if to != nil {
		target = to.Value()
	}
	p.write(strings.Join(slices.Concat([]string{
		fmt.Sprintf("%s sip:%s@%s%s SIP/2.0", method, p.called, p.node, p.parameters), fmt.Sprintf("Via: SIP/2.0/UDP %s:5060;branch=z9hG4bK%d", phoneIP, p.requests),
		"From: <sip:" + p.from + "@" + phoneIP + ">;tag=t", "To: " + target, "Call-ID: " + callID, fmt.Sprint("CSeq: ", seq, " ", method),
		"Contact: <sip:p@" + phoneIP + ":5060>", "Content-Type: " + contentType, fmt.Sprint("Content-Length: ", len(body)),
	}, p.headers, []string{"", body}), "\r\n"))
}

func (p *phone) offer(payloadType int) string {
	sdp := fmt.Sprintf("v=0\r\no=- 1 1 IN IP4 %s\r\ns=-\r\nc=IN IP4 %[1]s\r\nt=0 0\r\nm=audio 4000 RTP/AVP %d\r\n", phoneIP, payloadType)
	if p.srtp {
		sdp = strings.Replace(sdp, "AVP", "SAVP", 1) + "a=crypto:1 AES_CM_128_HMAC_SHA1_80 inline:" + strings.Repeat("A", 40) + "\r\n"
	}
	return sdp
}

// dial offers one RTP payload type, enters a PIN if the call is answered, and returns the response's status.
func (p *phone) dial(payloadType int, pin string) int {
	callID := fmt.Sprint("call-", p.requests)
	p.send("INVITE", callID, 1, nil, "application/sdp", p.offer(payloadType))
	res := <-p.responses
	for res.CallID().Value() != callID {
		res = <-p.responses
	}
	if p.last = res; res.IsSuccess() {
		p.send("ACK", callID, 1, res.To(), "application/sdp", "")
		for i, digit := range pin {
			time.Sleep(100 * time.Millisecond)
			p.send("INFO", callID, 2+i, res.To(), "application/dtmf-relay", fmt.Sprintf("Signal=%c\r\nDuration=100\r\n", digit))
		}
		time.Sleep(100 * time.Millisecond)
	}
	return res.StatusCode
}

// drain returns the requests with the given method that have arrived since the last call, and discards the others.
func (p *phone) drain(method sip.RequestMethod) (out []*sip.Request) {
	time.Sleep(time.Second)
	for len(p.received) > 0 {
		if req := <-p.received; req.Method == method {
			out = append(out, req)
		}
	}
	return out
}

// RTP payload types (RFC 3551).
const (
	pcmu = 0
	gsm  = 3
)

func TestKnownPINWithoutQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		brest, paris := f.start("brest", withoutPorts), f.start("paris", withPorts)
		const rule = `{"rule":{"dispatch_rule_direct":{"room_name":"standup","pin":"42"}}}`
		brest.call("CreateSIPDispatchRule", rule)
		f.net.SetQuorum(false)
		if code, e := brest.call("CreateSIPDispatchRule", strings.Replace(rule, "42", "43", 1)); code != 503 || e["code"] != "unavailable" {
			t.Errorf("a new rule: %d %v", code, e)
		}
		if code := f.newPhone(paris, 0, 0).dial(pcmu, "42"); code != sip.StatusOK || paris.joined() != "standup" {
			t.Errorf("the call got status %d and joined %q", code, paris.joined())
		}
	})
}

// A trunk tries another node after 503, but not after 488.
func TestRefusals(t *testing.T) {
	for name, tt := range map[string]struct {
		mediaPorts  string
		leaves      bool
		payloadType int
		status      int
		outcome     string
		failures    uint64
	}{
		"no free media port": {"10000-10001", false, pcmu, sip.StatusServiceUnavailable, "busy", 1},
		"shutting down":      {"10000-10003", true, pcmu, sip.StatusServiceUnavailable, "busy", 0},
		"no common codec":    {"10000-10003", false, gsm, sip.StatusNotAcceptableHere, "malformed", 0},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f, c := newFixture(t), withPorts
				c.MediaPorts = tt.mediaPorts
				n := f.start("paris", c)
				p := f.newPhone(n, 0, 300*time.Millisecond)
				if code := p.dial(pcmu, ""); code != sip.StatusOK {
					t.Fatalf("the first call got status %d", code)
				}
				if tt.leaves {
					go n.Leave() // waits for the answer to the first call's BYE
					synctest.Wait()
				}
				code := p.dial(tt.payloadType, "")
				synctest.Wait()
				if got := n.Stats().Outcomes; code != tt.status || got[tt.outcome] != 1 || got["busy"]+got["malformed"] != 1 {
					t.Errorf("status %d and outcomes %v, want %d and %s", code, got, tt.status, tt.outcome)
				}
				n.wantFailures(noCapacity, tt.failures)
			})
		})
	}
}

func TestDrainLogsTransferResult(t *testing.T) {
	for referStatus, transferred := range map[int]bool{sip.StatusAccepted: true, sip.StatusNotImplemented: false} {
		synctest.Test(t, func(t *testing.T) {
			f := newFixture(t)
			brest, paris := f.start("brest", withoutPorts), f.start("paris", withPorts)
			f.newPhone(paris, referStatus, 0).dial(pcmu, "")
			paris.Service.mu.Lock()
			for _, c := range paris.calls {
				c.rejoinRule.Store(direct("SDR_1", "standup", "")) // as if the caller had joined
			}
			paris.Service.mu.Unlock()
			f.net.SetQuorum(false)
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			paris.Drain(ctx, 0)
			if paris.logged("call transferred") != transferred || paris.logged("call not transferred") == transferred {
				t.Errorf("REFER answered with %d, log:\n%s", referStatus, &paris.log)
			}
			if tickets := brest.tickets.Entries(); len(tickets) != 1 || !strings.HasPrefix(tickets[0].Key, "sip/transfer/lab/") {
				t.Errorf("the other node has the tickets %v", tickets)
			}
		})
	}
}
