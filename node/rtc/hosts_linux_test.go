//go:build amd64 || arm64

package rtc

import (
	"net"
	"testing"
	"time"

	"github.com/pion/stun/v4"
)

// Responses, DTLS and media leave from the address that the client wrote to. The clients' sockets are connected, so they
// receive nothing else.
func TestRepliesLeaveFromTheCheckedAddress(t *testing.T) {
	w := &testEnv{t: t}
	conn, err := net.ListenUDP("udp", nil)
	w.check(err)
	hosts := addresses("127.0.0.1", "127.0.0.2")
	e, err := NewEngine(Config{UDP: conn, HostIPs: hosts, AllowLoopback: true, Log: testLog()})
	w.check(err)
	defer e.Close()
	for _, host := range e.Addresses() {
		p, err := e.NewPeer(new(recordingHandler), Options{Role: Uplink})
		w.check(err)
		client, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(host))
		w.check(err)
		defer client.Close()
		w.check(client.SetReadDeadline(time.Now().Add(time.Minute)))
		receive := func(what string) {
			if _, err := client.Read(make([]byte, 1500)); err != nil {
				t.Fatalf("%s from %v: %v", what, host, err)
			}
		}
		// As in a negotiation. Its lock also orders NewPeer before the check, which the race detector cannot infer from
		// a raw socket.
		p.transport.ice.Start()
		ufrag, password := p.transport.ice.Credentials()
		_, err = client.Write(stun.MustBuild(stun.BindingRequest, stun.NewUsername(ufrag+":client"), stun.NewShortTermIntegrity(password)).Raw)
		w.check(err)
		receive("response")
		p.transport.ice.Write([]byte{typeHandshake})
		receive("DTLS")
		profile, material, _ := testKeys(t)
		w.check(p.media.SetKeys(profile, material, true))
		p.transport.route()
		p.media.Control(make([]byte, 8))
		receive("RTCP")
	}
}
