package sip

import (
	"net/netip"
	"testing"
	"time"

	"github.com/icholy/digest"

	"maille/node/config"
	"maille/proto/livekit"
)

func TestTrunkOf(t *testing.T) {
	all := trunks(config.SIPTrunks{
		{Name: "company", Addresses: []string{"192.0.2.0/28"}},
		{Name: "hotline", Addresses: []string{"192.0.2.1"}, Numbers: []string{"+33800"}},
		{Name: "travelling", Username: "u", Password: "p", Numbers: []string{"+33900"}},
	}, []*livekit.SIPInboundTrunkInfo{
		{SipTrunkId: "ST_1", AllowedAddresses: []string{"2001:db8::/32"}, AllowedNumbers: []string{"+331"}},
		{SipTrunkId: "ST_open"}, // ignored: it has neither addresses nor a password
	})
	for _, tc := range []struct{ from, calling, called, want string }{
		{"192.0.2.1", "", "+33800", "hotline"},
		{"192.0.2.1", "", "33800", "hotline"},
		{"192.0.2.1", "", "+33801", "company"},
		{"192.0.2.2", "", "+33800", "company"},
		{"198.51.100.1", "", "+33900", "travelling"},
		{"198.51.100.1", "", "+33800", ""},
		{"2001:db8::1", "+331", "x", "ST_1"},
		{"2001:db8::1", "+332", "x", ""},
	} {
		got := ""
		if tr := trunkOf(all, caller{address: netip.MustParseAddr(tc.from), calling: tc.calling, called: tc.called}); tr != nil {
			got = tr.SipTrunkId
		}
		if got != tc.want {
			t.Errorf("%s calls %s from %s: trunk %q, want %q", tc.calling, tc.called, tc.from, got, tc.want)
		}
	}
}

func TestDigest(t *testing.T) {
	tr := trunks(config.SIPTrunks{{Name: "a", Username: "u", Password: "p"}}, nil)[0]
	d, now, from := newAuthenticator("secret"), time.Unix(1e9, 0), netip.MustParseAddr("192.0.2.1")
	login := func(password string) string {
		c, err := digest.Digest(d.challenge(tr, "call-1", now), digest.Options{Method: "INVITE", URI: "sip:+33@node", Username: "u", Password: password})
		if err != nil {
			t.Fatal(err)
		}
		return c.String()
	}
	right := login("p")
	for name, tc := range map[string]struct {
		header, callID string
		later          time.Duration
		want           error
	}{
		"right":          {right, "call-1", time.Second, nil},
		"wrong password": {login("q"), "call-1", time.Second, errPassword},
		"another call":   {right, "call-2", time.Second, errNonce},
		"too late":       {right, "call-1", time.Minute, errNonce},
		"nonsense":       {"Digest x", "call-1", 0, errNonce},
	} {
		if got := d.verify(tr, tc.header, tc.callID, from, now.Add(tc.later)); got != tc.want {
			t.Errorf("%s: %v", name, got)
		}
	}
	after := func(header string, then netip.Addr) error {
		for range 30 {
			_ = d.verify(tr, header, "call-1", from, now.Add(time.Second))
		}
		return d.verify(tr, right, "call-1", then, now.Add(time.Second))
	}
	if err := after("Digest x", from); err != nil {
		t.Errorf("requests without a nonce lock the trunk out: %v", err)
	}
	if err := after(login("q"), from); err != errGuessing {
		t.Errorf("the 31st guess was checked: %v", err)
	}
	if err := after(login("q"), from.Next()); err != nil {
		t.Errorf("guesses lock another address out: %v", err)
	}
}
