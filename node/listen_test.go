package node

import (
	"errors"
	"net"
	"strings"
	"testing"
	"testing/synctest"

	"maille/bench/sim"
	"maille/node/rtc"
)

func TestListenOnSeveralAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := sim.New(1)
		defer network.Close()
		host := network.Host("node-paris", "paris", "10.0.0.1")
		addrs := []string{"10.0.0.1:80", "10.0.0.1:81"}
		if _, err := listenTCP(host, addrs[0], addrs[0]); err == nil {
			t.Fatal("listened twice on one address")
		}
		ln, err := listenTCP(host, addrs...)
		if err != nil {
			t.Fatal(err)
		}
		for _, addr := range addrs {
			client, err := host.DialContext(t.Context(), "tcp", addr)
			if err != nil {
				t.Fatal(err)
			}
			server, err := ln.Accept()
			if err != nil || server.LocalAddr().String() != addr {
				t.Fatalf("%s: accepted %v, %v", addr, server, err)
			}
			_, _ = client.Close(), server.Close()
		}
		if err := ln.Close(); err != nil {
			t.Fatal(err)
		}
		if _, err := ln.Accept(); !errors.Is(err, net.ErrClosed) {
			t.Errorf("after Close: %v", err)
		}
	})
}

func TestWithoutICETCP(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		network := sim.New(1)
		defer network.Close()
		o := testOptions(t, network.Host("node-paris", "paris", "10.0.0.1"))
		o.Config.Ports.MediaTCP = 0
		n, err := New(o)
		if err != nil {
			t.Fatal(err)
		}
		defer n.Close()
		l := offerHandler{offer: make(chan string, 1)}
		p, err := implementing[*mediaPorts](n.parts)[0].engine.NewPeer(l, rtc.Options{Role: rtc.Downlink})
		if err != nil {
			t.Fatal(err)
		}
		defer p.Close()
		if err := p.Negotiate(); err != nil {
			t.Fatal(err)
		}
		if offer := <-l.offer; !strings.Contains(offer, " udp ") || strings.Contains(offer, " tcp ") {
			t.Errorf("want only UDP candidates:\n%s", offer)
		}
	})
}
