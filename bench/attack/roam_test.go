package attack

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/pion/stun/v4"
)

// attribute returns the value of an SDP attribute.
func attribute(sdp, name string) string {
	_, rest, _ := strings.Cut(sdp, "a="+name+":")
	value, _, _ := strings.Cut(rest, "\r\n")
	return value
}

// A client sends valid ICE checks from thousands of addresses, each of which would become a
// candidate. The node accepts a limited number, and the client's first address continues to work.
func TestAddressFlood(t *testing.T) {
	runAttack(t, func(s *fixture) {
		guest := s.join("lobby", "guest")
		guest.PublishAudio(20)
		pc := guest.Publisher()
		theirs, ours := pc.RemoteDescription().SDP, pc.LocalDescription().SDP
		user := stun.NewUsername(attribute(theirs, "ice-ufrag") + ":" + attribute(ours, "ice-ufrag"))
		password := stun.NewShortTermIntegrity(attribute(theirs, "ice-pwd"))
		sent := s.traffic()
		ip := addr(s.host().IP())
		answered := 0
		for port := range uint16(5000) {
			m, err := stun.Build(stun.TransactionID, stun.BindingRequest, user, stun.RawAttribute{
				Type: stun.AttrICEControlling, Value: []byte{1, 2, 3, 4, 5, 6, 7, 8},
			}, stun.RawAttribute{Type: stun.AttrPriority, Value: []byte{1, 2, 3, 4}}, password, stun.Fingerprint)
			s.check(err)
			s.c.Net.Inject("attacker-1", netip.AddrPortFrom(ip, 1000+port), s.media, m.Raw)
			if port%100 == 0 {
				time.Sleep(10 * time.Millisecond)
			}
		}
		time.Sleep(5 * time.Second)
		sent.mu.Lock()
		for a := range sent.bytes {
			if a.Addr() == ip {
				answered++
			}
		}
		sent.mu.Unlock()
		if answered == 0 || answered > 64 {
			t.Errorf("%d addresses were answered, want some and at most 64", answered)
		}
		s.wantRefused("address", 4900)
	})
}
