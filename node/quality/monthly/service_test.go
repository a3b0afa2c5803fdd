package monthly

import (
	"fmt"
	"log/slog"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"
	"google.golang.org/protobuf/proto"

	"maille/node/auth"
	"maille/node/cluster/clustertest"
	"maille/node/config"
	"maille/node/feature"
	"maille/node/quality/connevent"
	"maille/node/room/events"
	"maille/node/signal"
	"maille/node/store/storetest"
	adminpb "maille/proto/admin"
	"maille/proto/livekit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// inCluster runs a test with one Service for each name, on the first day of January 2000.
func inCluster(t *testing.T, names []string, test func(*testing.T, []*Service)) {
	synctest.Test(t, func(t *testing.T) {
		network, dir := storetest.Network(t), t.TempDir()
		var services []*Service
		for _, name := range names {
			member := network.Add(name)
			entries := storetest.Open(t, member, dir)
			s, err := New(feature.Deps{
				Config: config.Config{Name: name, Usage: config.Usage{Values: config.ValuePatterns{"justice": nil}, IgnoreRooms: []string{"test-*"}}},
				Log:    slog.New(slog.DiscardHandler), Cluster: member.Cluster, Raft: member, Store: entries, Events: new(feature.Events),
				Metrics: func(...prometheus.Collector) {},
			})
			check(t, err)
			s.ChangesRoom = func(room string, _ map[string]string) bool { return room == "group" }
			s.Start()
			member.Start()
			t.Cleanup(func() {
				check(t, s.Close())
				check(t, entries.Close())
				time.Sleep(2 * clustertest.Delay)
				network.Stop(name)
			})
			services = append(services, s)
		}
		time.Sleep(time.Second)
		test(t, services)
	})
}

func (s *Service) mustReport(t *testing.T) *adminpb.UsageResponse {
	t.Helper()
	r, err := s.Report()
	check(t, err)
	return r
}

func (s *Service) connect(room string, claims auth.Claims) {
	claims.Label = "justice"
	s.deps.Events.PublishConnection(connevent.Event{
		Kind: connevent.Connected, At: time.Now(), RoomSid: "RM_" + room, Join: &signal.Join{Room: room, Claims: &claims},
	})
}

func TestWhatCounts(t *testing.T) {
	inCluster(t, []string{"paris", "lyon"}, func(t *testing.T, nodes []*Service) {
		for i := range 10 { // on both nodes, before either has heard of the other's claim
			nodes[i%2].connect("call", auth.Claims{Identity: fmt.Sprint("user-", i)})
		}
		nodes[0].connect("call", auth.Claims{Identity: "rejoins", Session: new(auth.Session)})
		nodes[0].connect("call", auth.Claims{Identity: "moved", Moved: true})
		nodes[0].connect("notes", auth.Claims{Identity: "subtitles", Kind: "agent"})
		nodes[0].connect("test-1", auth.Claims{Identity: "tester"})
		for _, room := range []string{"call", "test-1"} {
			nodes[0].deps.Events.Publish(&livekit.WebhookEvent{Event: events.RoomStarted, Room: &livekit.Room{Name: room}})
		}
		time.Sleep(FlushInterval + time.Second)
		r := nodes[1].mustReport(t)
		wantLines(t, r.Csv, "2000-01,1,10,0,")
		wantLines(t, r.LabelCsv, "2000-01,justice,1,10,0,0,")
	})
}

func TestPhoneCallAcrossTheEndOfAMonth(t *testing.T) {
	inCluster(t, []string{"paris"}, func(t *testing.T, nodes []*Service) {
		time.Sleep(10 * time.Minute)
		leave := func(room string, minutes time.Duration) {
			caller := &livekit.ParticipantInfo{Kind: livekit.ParticipantInfo_SIP, JoinedAt: time.Now().Add(-minutes * time.Minute).Unix()}
			nodes[0].deps.Events.Departed(events.Departure{Room: room, Participant: caller, Joined: true})
		}
		leave("group", 30)
		time.Sleep(5 * time.Minute)
		leave("main", 5)
		wantLines(t, nodes[0].mustReport(t).LabelCsv, "1999-12,other,0,0,20,0,", "2000-01,other,0,1,15,0,")
	})
}

func TestCompactionKeepsTheReport(t *testing.T) {
	inCluster(t, []string{"paris"}, func(t *testing.T, nodes []*Service) {
		s := nodes[0]
		released := func(month string) *adminpb.UsageMonth { // as v1.4.0 writes it
			return &adminpb.UsageMonth{Month: month, Meetings: 2, Participants: 7, ParticipantSeconds: 600, RatedCalls: 4, PoorCalls: 1}
		}
		for id, entry := range map[string]*adminpb.UsageMonth{
			"1999-11/A": released("1999-11"), "1999-11/B": released("1999-11"), "1999-12/A": released("1999-12"), "1999-12/B": released("1999-12"),
			"1999-11/C": {Month: "1999-11", Meetings: 1, Labels: []*adminpb.UsageLabel{{Label: "justice", Meetings: 1, Participants: 5, IdentityBits: 0x1f}}},
		} {
			check(t, s.table.Commit(t.Context(), id, entry))
		}
		before := s.mustReport(t)
		wantLines(t, before.LabelCsv, "1999-11,justice,1,5,0,0,", "1999-11,other,4,14,20,0,25.0", "1999-12,other,4,14,20,0,25.0")
		time.Sleep(compactInterval)
		for _, interrupted := range []bool{false, true} {
			if interrupted { // before the last deletion
				check(t, s.table.Commit(t.Context(), "1999-11/B", released("1999-11")))
			} else if old, recent := s.table.CountUnder("1999-11/"), s.table.CountUnder("1999-12/"); old != 1 || recent != 2 {
				t.Errorf("November has %d entries and December %d, want 1 and 2", old, recent)
			}
			if after := s.mustReport(t); !proto.Equal(before, after) {
				t.Errorf("the report was\n%v\nand is\n%v", before, after)
			}
		}
	})
}
