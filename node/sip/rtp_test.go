package sip

import (
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/pion/rtp"
)

func TestListenRTPUsesEvenPorts(t *testing.T) {
	var tried []int
	_, _, _ = listenRTP(func(port int) (net.PacketConn, error) {
		tried = append(tried, port)
		return nil, net.ErrClosed
	}, 10001, 10014)
	if slices.Sort(tried); !slices.Equal(tried, []int{10002, 10004, 10006, 10008, 10010, 10012, 10014}) {
		t.Errorf("tried %v", tried)
	}
}

// Packets from other calls on the same trunk must not redirect the meeting's audio to those calls.
func TestMediaDestination(t *testing.T) {
	const named, audio, rtcp = 4000, 8, 200
	type packet struct {
		port uint16
		kind byte
		at   time.Duration
	}
	for name, tc := range map[string]struct {
		packets []packet
		want    uint16
	}{
		"another call, later":     {[]packet{{named, audio, 0}, {5000, audio, time.Minute}}, named},
		"another call, first":     {[]packet{{5000, audio, 0}, {named, audio, 0}}, named},
		"behind a NAT":            {[]packet{{6000, audio, 0}, {5000, audio, time.Millisecond}}, 6000},
		"the NAT has a new port":  {[]packet{{6000, audio, 0}, {6002, audio, 2 * time.Second}}, 6002},
		"RTCP of a silent caller": {[]packet{{6000, audio, 0}, {6001, rtcp, 2 * time.Second}}, 6000},
	} {
		l := newSession()
		check(t, l.acceptOffer([]byte(session+"m=audio 4000 RTP/AVP 8\r\n")))
		for _, p := range tc.packets {
			b := append([]byte{0x80, p.kind}, make([]byte, 170)...)
			l.handlePacket(b, nil, new(rtp.Packet), netip.AddrPortFrom(phoneMedia.Addr(), p.port), int64(p.at))
		}
		if l.from.Port() != tc.want {
			t.Errorf("%s: to port %d, want %d", name, l.from.Port(), tc.want)
		}
	}
}
