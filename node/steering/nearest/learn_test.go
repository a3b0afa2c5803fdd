package nearest

import (
	"net/netip"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"maille/node/config"
	"maille/node/feature"
	"maille/node/quality/connevent"
	"maille/node/rtc"
	"maille/node/signal"
	"maille/node/store/storetest"
	meshpb "maille/proto/mesh"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestWhichSessionsAreSampled(t *testing.T) {
	s := &Service{deps: feature.Deps{Config: config.Default(), Addresses: []netip.Addr{netip.MustParseAddr("192.0.2.1")}}}
	if err := s.deps.Config.SetEnv([]string{"MAILLE_TRUSTED_PROXIES=192.0.2.5"}); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		signalling, media string
		verified          bool
		transport         rtc.Transport
		want              string
	}{
		"direct":                        {"192.0.2.9", "192.0.2.9", true, rtc.UDP, "MEASURED"},
		"header confirmed by the media": {"192.0.2.9", "192.0.2.10", false, rtc.TCP, "MEASURED"},
		"dual stack":                    {"192.0.2.9", "2001:db8::1", true, rtc.UDP, "MEASURED"},
		"wrong header":                  {"192.0.2.9", "203.0.113.1", false, rtc.UDP, ""},
		"wrong header, other family":    {"192.0.2.9", "2001:db8::1", false, rtc.UDP, ""},
		"unknown proxy":                 {"192.0.2.9", "203.0.113.1", true, rtc.UDP, "INDIRECT"},
		"private proxy, other family":   {"10.0.0.5", "2001:db8::1", true, rtc.UDP, "INDIRECT"},
		"trusted proxy without header":  {"192.0.2.5", "192.0.2.9", false, rtc.UDP, ""},
		"media through a trusted proxy": {"192.0.2.9", "192.0.2.5", true, rtc.TCP, ""},
		"proxy on this machine":         {"192.0.2.1", "192.0.2.9", true, rtc.UDP, ""},
		"TURN":                          {"192.0.2.9", "192.0.2.9", true, rtc.TURN, ""},
		"loopback":                      {"127.0.0.1", "127.0.0.1", true, rtc.UDP, ""},
		"no media":                      {"192.0.2.9", "", true, rtc.NoTransport, "FAILED"},
		"no media, unconfirmed header":  {"192.0.2.9", "", false, rtc.NoTransport, ""},
	} {
		e := connevent.Event{Kind: connevent.Unreachable, Join: &signal.Join{AddrVerified: c.verified}}
		if c.media != "" {
			e.Kind = connevent.Sampled
			e.Path = rtc.Path{Transport: c.transport, Remote: netip.MustParseAddr(c.media), MinRTT: time.Millisecond, RTTSamples: 1}
		}
		got, network := "", s.networkOf(c.signalling)
		if sample := s.sampleOf(e, network); network.IsValid() && sample != nil {
			got = sample.Kind.String()
		}
		if got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestWritesAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster := storetest.Network(t)
		node := cluster.Add("paris")
		s := New(feature.Deps{
			Store: storetest.Open(t, node, t.TempDir()), Raft: node, Events: new(feature.Events), Metrics: func(...prometheus.Collector) {},
		}, nil, nil)
		defer s.deps.Store.Close()
		node.Start()
		expect := func(networks, want int) {
			t.Helper()
			time.Sleep(time.Minute)
			written := 0
			for i := range 200 {
				if s.write(netip.PrefixFrom(netip.AddrFrom4([4]byte{10, 0, byte(i % networks)}), 24), "paris", new(meshpb.RegionEvidence)) {
					written++
				}
			}
			if written != want {
				t.Errorf("%d writes for %d networks, want %d", written, networks, want)
			}
		}
		expect(1, networkWriteBurst)
		expect(200, nodeWriteBurst)
		cluster.SetQuorum(false)
		expect(200, 0)
	})
}
