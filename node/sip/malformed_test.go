package sip

import (
	"bytes"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/config"
)

var malformedInvites = []inviteText{
	{uri: line},
	{uri: "sip:" + line + "@node:port"},
	{uri: "sip:+33 1 99@node"},
	{more: "Max-Forwards: many\r\n"},
	{more: "Referred-By: <sip:a@b\r\n"},
	{more: "no colon\r\n"},
}

func TestMalformedDatagramIsAnswered(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		f := newFixture(t)
		n := f.start("paris", withPorts)
		p := f.newPhone(n, 0, 0)
		for _, i := range malformedInvites {
			if code := p.invite(i); code != 400 || !p.last.To().Params.Has("tag") || p.last.CSeq().SeqNo != 1 {
				t.Errorf("%q: status %d", i, code)
			}
		}
		if got := n.Stats().Outcomes["malformed"]; got != uint64(len(malformedInvites)) {
			t.Errorf("%d malformed calls are counted", got)
		}
	})
}

func TestMalformedRequestOnAConnection(t *testing.T) {
	for _, tt := range []struct {
		trunk config.SIPTrunk
		known bool
	}{
		{config.SIPTrunk{Name: "by address", Addresses: []string{phoneIP}}, true},
		{config.SIPTrunk{Name: "by password", Username: "u", Password: "p"}, true},
		{config.SIPTrunk{Name: "elsewhere", Addresses: []string{"10.9.0.1"}}, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			f, c, known := newFixture(t), withPorts, tt.known
			tt.trunk.Numbers = []string{"1"}
			c.Trunks = config.SIPTrunks{tt.trunk}
			n := f.start("paris", c)
			conn, err := f.sockets.Host("trunk", "here", phoneIP).DialContext(t.Context(), "tcp", "10.0.0.1:5060")
			check(t, err)
			defer func() {
				_ = conn.Close()
				n.Leave()
				time.Sleep(time.Minute) // let sipgo's transaction timers expire
			}()
			if got := sendAndRead(conn, "\r\n\r\n"); known != (got == "\r\n") {
				t.Errorf("a keep-alive got %q", got)
			}
			for i, invite := range slices.Concat([]inviteText{{}}, malformedInvites, []inviteText{{}}) {
				want := "SIP/2.0 400"
				if invite == (inviteText{}) {
					want = "SIP/2.0 404"
				}
				text := invite.render(strings.Repeat("c", i+1), "TCP", "v=0\r\n\r\n")
				if got := sendAndRead(conn, text[:30], text[30:]); known && !strings.HasPrefix(got, want) || !known && got != "" {
					t.Errorf("trunk %s: %q got %q", tt.trunk.Name, invite, got)
				}
			}
		})
	}
}

// sendAndRead writes the chunks one after another, and returns what arrives in response.
func sendAndRead(conn net.Conn, chunks ...string) string {
	for _, chunk := range chunks {
		_, _ = conn.Write([]byte(chunk))
		time.Sleep(50 * time.Millisecond)
	}
	b := make([]byte, 4096)
	_ = conn.SetReadDeadline(time.Now().Add(100 * time.Millisecond))
	n, _ := conn.Read(b)
	return string(b[:n])
}

func FuzzBadRequest(f *testing.F) {
	for _, first := range []string{"INVITE x SIP/2.0", "ACK x SIP/2.0", "SIP/2.0 200 SIP/2.0", ""} {
		f.Add([]byte(first + "\nv: SIP/2.0/UDP a\r\n ;branch=1\r\nt: a\rb\r\n\r\nVia: body"))
	}
	f.Fuzz(func(t *testing.T, message []byte) {
		res := badRequest(message)
		if res == nil {
			return
		}
		if bytes.HasPrefix(message, []byte("ACK ")) || bytes.HasPrefix(message, []byte("SIP/")) || badRequest(res) != nil {
			t.Errorf("%q is answered, which can start a loop", message)
		}
		if bytes.Count(res, []byte("\r")) != bytes.Count(res, []byte("\r\n")) || bytes.Index(res, []byte("\r\n\r\n")) != len(res)-4 {
			t.Errorf("the response is %q", res)
		}
	})
}
