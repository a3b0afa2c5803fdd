package webhook

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"maille/mesh"
	"maille/node/auth"
	"maille/node/config"
	"maille/node/feature"
	"maille/proto/livekit"
	"maille/relay/fault"
)

func TestScopeWebhooks(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		all, meet, element := w.backend("all", nil), w.backend("meet", nil), w.backend("element", nil)
		w.configure = func(d *feature.Deps) {
			d.Config.Scopes = config.Scopes{
				{Name: "meet", Keys: []string{"APIb"}, Rooms: []string{"meet-*"}, Webhook: config.Webhook{URLs: []string{meet.url}}},
				{Name: "element", Keys: []string{"APIc"}, Rooms: []string{"el-*"}, Webhook: config.Webhook{
					URLs: []string{element.url}, APIKey: "APIc", Events: []string{"egress_ended", "agent_job_ended"},
				}},
			}
		}
		n := w.start("paris", all.url)
		w.start("lyon", all.url)
		for _, e := range []*livekit.WebhookEvent{
			event("meet-1", "EV_1"), event("el-1", "EV_2"), event("other", "EV_3"),
			{Event: "egress_ended", Id: "EV_4", EgressInfo: &livekit.EgressInfo{EgressId: "meet-EG", RoomName: "el-1"}},
			{Event: "agent_job_ended", Id: "EV_5", Job: &livekit.Job{Room: &livekit.Room{Name: "el-1"}}},
		} {
			n.event(e)
			time.Sleep(2 * time.Second)
		}
		// Neither a successor in another scope nor any other key may sign for a scope that has no valid key.
		w.changeKey("APIb", func(k *auth.APIKey) { revoke(k); k.Successor = "APIa" })
		w.changeKey("APIc", func(k *auth.APIKey) { revoke(k); k.Successor = "APIa" })
		n.event(&livekit.WebhookEvent{Event: "room_finished", Id: "EV_6", Room: &livekit.Room{Name: "meet-1"}})
		n.event(&livekit.WebhookEvent{Event: "egress_ended", Id: "EV_7", Room: &livekit.Room{Name: "el-1"}})
		time.Sleep(time.Minute)
		for b, want := range map[*backend]string{
			all: "[meet-1 EV_1 el-1 EV_2 other EV_3] [APIa APIa APIa]", meet: "[meet-1 EV_1] [APIb]", element: "[ EV_4  EV_5] [APIc APIc]",
		} {
			if got := fmt.Sprint(b.events(), b.keys); got != want {
				t.Errorf("%s received %s, want %s", b.url, got, want)
			}
		}
		if len(n.problems()) != 2 {
			t.Errorf("problems: %v", n.problems())
		}
	})
}

// A dead target and the webhooks of one key's recordings together leave each configured target its share.
func TestOutboxShares(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		n := w.start("paris", "http://dead", "http://slow")
		w.crash("paris")
		p, body, at := n.last.scheduler, make([]byte, 1<<20), int64(0)
		fill := func(event func() *Event) (added int) {
			for ; ; added++ {
				e := event()
				at++
				if e.At, e.Body = at, body; p.full(e) {
					return added
				}
				p.add(e, time.Time{}, time.Time{})
			}
		}
		fill(func() *Event { return &Event{Target: targetID("http://dead")} })
		if got := fill(func() *Event { return &Event{Target: fmt.Sprint(at), Url: "http://own", SigningKey: "APIa"} }); got > reservedBytes>>20 {
			t.Errorf("the webhooks of recordings hold %d MiB on a full node", got)
		}
		if got := fill(func() *Event { return &Event{Target: targetID("http://slow")} }); got != maxBytes/2>>20 {
			t.Errorf("the second target has space for %d MiB", got)
		}
	})
}

// The destination policy applies to a recording's webhook, even if a connection to that host is already open, and not
// to a configured URL.
func TestDeniedDestination(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		b, log := w.backend("meet", nil), new(strings.Builder)
		w.configure = func(d *feature.Deps) {
			d.Destinations.Deny, d.Log = []netip.Prefix{netip.MustParsePrefix("10.1.0.0/16")}, slog.New(slog.NewTextHandler(log, nil))
		}
		n := w.start("paris", b.url)
		n.event(event("standup", "EV_1"))
		time.Sleep(time.Second)
		n.event(egressEvent("egress_ended", "EV_2", &livekit.WebhookConfig{Url: b.url + "?token=SECRET"}))
		time.Sleep(time.Minute)
		if b.expect(1); n.Stats().Retried != 0 || n.Stats().Dropped[refusedEvent] != 1 {
			t.Errorf("%+v", n.Stats())
		}
		w.crash("paris")
		if !strings.Contains(log.String(), "destinations.allow") || strings.Contains(log.String(), "SECRET") {
			t.Errorf("log: %s", log)
		}
	})
}

// panickingNet panics when the host "poison" is dialled.
type panickingNet struct{ mesh.Net }

func (n panickingNet) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	if strings.HasPrefix(addr, "poison:") {
		panic("injected")
	}
	return n.Net.DialContext(ctx, network, addr)
}

func TestPanicFailsOneAttempt(t *testing.T) {
	inCluster(t, func(t *testing.T, w *testCluster) {
		b, monitor := w.backend("meet", nil), fault.NewMonitor(slog.New(slog.DiscardHandler))
		w.configure = func(d *feature.Deps) { d.Faults, d.Net = monitor, panickingNet{d.Net} }
		n := w.start("paris", "http://poison", b.url)
		n.event(event("standup", "EV_1"))
		time.Sleep(time.Minute)
		if b.expect(1); monitor.Counts()["webhook"] != 2 || n.Stats().Dropped["panic"] != 1 {
			t.Errorf("after a panic in the dialer: %v, %+v", monitor.Counts(), n.Stats())
		}
		w.crash("paris")

		// The first signature panics on the attempt's own goroutine.
		clock := func() time.Time {
			if monitor.Counts()["webhook"] == 2 {
				panic("injected")
			}
			return time.Now()
		}
		w.configure = func(d *feature.Deps) { d.Faults, d.Keys = monitor, &auth.Verifier{Keys: keys, Now: clock} }
		w.start("paris", b.url).event(event("standup", "EV_2"))
		time.Sleep(time.Minute)
		if !slices.Contains(b.events(), "standup EV_2") || monitor.Counts()["webhook"] != 3 {
			t.Errorf("after a panic in the signer: %v, %q", monitor.Counts(), b.events())
		}
		w.expectEmpty()
	})
}
