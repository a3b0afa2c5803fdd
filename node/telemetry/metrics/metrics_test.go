package metrics

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	"go.uber.org/goleak"

	"maille/node/limits/overload"
	"maille/node/sip"
	"maille/node/store"
	"maille/node/turn"
	"maille/node/webhook"
	"maille/relay"
	"maille/relay/fault"
	"maille/relay/link"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// mesh returns sources that populate every metric, for a node with the given number of peers.
func mesh(peers int) sample {
	links := make(map[string]*link.Stats)
	totals := make(map[Key]Counts)
	drops := make(map[string]uint64)
	for d := range relay.NumDrops {
		drops[d.String()] = uint64(d) + 1
	}
	for i := range peers {
		peer := fmt.Sprintf("n%d", i)
		if links[peer] = nil; i > 0 {
			links[peer] = &link.Stats{RTT: 40 * time.Millisecond, Cap: 1e6, Demand: 1e6, Lanes: 1, Received: link.Traffic{Packets: 7}, RepairsLate: 8, RefusedPulls: 9, ParityBytes: 10, Recovered: 11}
		}
		for _, where := range []string{LinkSession, LinkIn, LinkOut} {
			totals[Key{Where: where, Peer: peer}] = Counts{Packets: 1, Lost: 2, Repaired: 3, Drops: drops}
		}
	}
	for _, where := range []string{Publication, Fanout, Subscription} {
		for _, kind := range []relay.Kind{relay.Audio, relay.Video} {
			totals[Key{Where: where, Kind: kind.String()}] = Counts{Packets: 10, Bytes: 100, Drops: drops}
		}
	}
	core := Sources{
		Rooms: func() Rooms {
			r := Rooms{Rooms: 1000, Participants: 10000, Published: Kinds{Audio: 1, Video: 2}, Subscribed: Kinds{Audio: 3, Video: 4}}
			for _, estimate := range []float64{300, 0, 100, 200} {
				r.Paths.Add(estimate, estimate == 100)
			}
			return r
		},
		OpenRooms: returning(OpenRooms{Cluster: 3000, Region: 2000}),
		Guards:    func() map[string]uint64 { return map[string]uint64{"packet": 6} },
		Links:     func() map[string]*link.Stats { return links }, Refused: func() map[string]uint64 { return map[string]uint64{"name": 4} },
		ClientUnsent:    func() map[string]uint64 { return map[string]uint64{"forbidden": 4} },
		ClientFallbacks: func() map[string]error { return map[string]error{"gso": nil, "steering": errors.ErrUnsupported} },
		Unsent:          func() map[string]uint64 { return map[string]uint64{"unreachable": 6} }, Totals: func() map[Key]Counts { return totals },
		Raft: func() Raft {
			return Raft{Leader: true, Quorum: true, Voter: true, Changes: 3, Applied: 99, Leaderless: 2 * time.Second}
		},
		Gossip: func() Gossip {
			return Gossip{Members: map[string]int{"serving": peers, "draining": 1, "left": 1}, Refused: map[string]uint64{"malformed": 5}}
		},
		Store: fakeStore{},
		Load: func() Load {
			shed := Shed{Visible: map[string]time.Duration{overload.CPU.String(): 0, overload.Bandwidth.String(): 0}}
			return Load{CPU: 0.9, Memory: 0.25, Level: 2, Refused: new(overload.Gate).Refused(), Shed: shed}
		},
		APIFields: func() map[string]uint64 { return map[string]uint64{"ignored": 0, "refused": 0} },
		Panics:    (*fault.Monitor)(nil).Counts,
		Sessions:  func() int { return 12 },
		Traces:    func() map[string]uint64 { return map[string]uint64{"exported": 9} },
	}
	return sample{
		Sources:  core,
		turn:     turn.Stats{Allocations: map[string]int{"tls": 7}, In: 8, Out: 9, CertificateExpiry: time.Unix(1<<31, 0), Refused: map[string]uint64{"rate": 10}},
		phone:    sip.Stats{Calls: 2, Outcomes: map[string]uint64{"joined": 3}},
		webhooks: webhook.Stats{Waiting: 3, Delivered: 4, Retried: 5, Dropped: map[string]uint64{"full": 1, "too_large": 2, "refused": 3, "expired": 4}},
	}
}

// fakeStore has one table that is closer to its entry quota, and one that is closer to its byte quota.
type fakeStore struct{}

func (fakeStore) Format() uint32 { return 2 }
func (fakeStore) Pending() int   { return 5 }

func (fakeStore) Usage() []store.Usage {
	return []store.Usage{
		{Kind: store.Kind{Prefix: "keys/", MaxEntries: 10, MaxBytes: 1000}, Entries: 5, Bytes: 100},
		{Kind: store.Kind{Prefix: "sip/rule/", MaxEntries: 10, MaxBytes: 1000}, Entries: 1, Bytes: 750},
	}
}

func start(src sample) *Metrics {
	src.Features = prometheus.NewRegistry()
	src.Features.MustRegister(src.featureCollectors()...)
	return New(Config{Node: "paris-1", Region: "paris", Version: "v1", Sources: src.Sources})
}

func scrapeText(t *testing.T, m *Metrics) string {
	t.Helper()
	w := httptest.NewRecorder()
	m.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	b, err := io.ReadAll(w.Result().Body)
	if err != nil || w.Code != http.StatusOK {
		t.Fatalf("status %d, %v: %s", w.Code, err, b)
	}
	return string(b)
}

func TestScrape(t *testing.T) {
	m := start(mesh(2))
	m.Join(Joined, 30*time.Millisecond)
	m.Join(RefusedWith(http.StatusServiceUnavailable), 0)
	text := scrapeText(t, m)
	for _, want := range []string{
		`target_info{node="paris-1",region="paris",service_name="maille",service_version="v1"} 1`,
		`maille_rooms_active 1000`,
		`maille_tracks_active{kind="video",origin="client"} 2`,
		`maille_client_estimates 3`,
		`maille_client_short 1`,
		`maille_client_estimate_bytes_per_second{of="least"} 100`,
		`maille_client_estimate_bytes_per_second{of="mean"} 200`,
		`maille_link_up{peer="n0"} 0`,
		`maille_link_rtt_seconds{peer="n1"} 0.04`,
		`maille_link_estimate_bytes_per_second{peer="n1"} 1e+06`,
		`maille_link_packets_total{direction="in",peer="n1"} 7`,
		`maille_link_repairs_filled_total{peer="n1"} 3`,
		`maille_client_bytes_total{direction="out",kind="audio"} 100`,
		`maille_packets_dropped_total{reason="shed",where="link"} 18`,
		`maille_link_packets_dropped_total{peer="n0",reason="shed"} 9`,
		`maille_link_demand_bytes_per_second{peer="n1"} 1e+06`,
		`maille_link_fec_bytes_total{peer="n1"} 10`,
		`maille_link_fec_recovered_total{peer="n1"} 11`,
		`maille_link_repairs_late_total{peer="n1"} 8`,
		`maille_link_tracks_refused_total{peer="n1"} 9`,
		`maille_raft_leaderless_seconds 2`,
		`maille_link_refused_total{reason="name"} 4`,
		`maille_client_unsent_total{reason="forbidden"} 4`,
		`maille_client_socket_fallback{feature="gso"} 0`,
		`maille_client_socket_fallback{feature="steering"} 1`,
		`maille_link_unsent_total{reason="unreachable"} 6`,
		`maille_gossip_members{state="draining"} 1`,
		`maille_store_format 2`,
		`maille_store_pending_entries 5`,
		`maille_store_entries{table="keys"} 5`,
		`maille_store_bytes{table="sip/rule"} 750`,
		`maille_store_quota_ratio{table="keys"} 0.5`,
		`maille_store_quota_ratio{table="sip/rule"} 0.75`,
		`maille_webhooks_waiting 3`,
		`maille_webhooks_delivered_total 4`,
		`maille_webhooks_retried_total 5`,
		`maille_webhooks_dropped_total{reason="expired"} 4`,
		`maille_audit_written_total 7`,
		`maille_audit_dropped_total 8`,
		`maille_signal_joins_total{outcome="joined"} 1`,
		`maille_signal_joins_total{outcome="unavailable"} 1`,
		`maille_signal_joins_total{outcome="failed"} 0`,
		`maille_signal_join_duration_seconds_bucket{le="0.05"} 1`,
		`maille_signal_join_duration_seconds_count 1`,
		"\ngo_goroutines ",
	} {
		if !strings.Contains(text, want+"\n") && !strings.Contains(text, want) {
			t.Errorf("no line %s", want)
		}
	}
	for _, not := range []string{`maille_link_rtt_seconds{peer="n0"}`, "otel_scope"} {
		if strings.Contains(text, not) {
			t.Errorf("%s is reported", not)
		}
	}
}

// The number of series depends only on the number of nodes, and no label identifies a participant or a room.
func TestCardinality(t *testing.T) {
	allowed := map[string]int{ // maximum number of values per label
		"region": 1, "node": 2, "service_name": 1, "service_version": 1,
		"domain": 2, "peer": 255, "kind": 2, "resource": 2, "work": 3, "unit": 12, "feature": 2,
		"direction": 2, "of": 2, "origin": 2, "where": 6,
		"event": 7 + 3 + 6 + 6, "side": 2, "result": 6 + 5 + 1, "reason": int(relay.NumDrops) + 4 + 8 + 5,
		"outcome": len(outcomes) + 2 + 3 + 2, "state": 3 + 2, "transport": 3, "table": 2, "action": 2, "cause": 2 + 6 + 4 + 4,
		"quality": 3, "transfer": 3, "dtls_version": 2, "key_exchange": 4, "label": 2,
	}
	series := func(peers int) int {
		m := start(mesh(peers))
		families, err := m.registry.Gather()
		if err != nil {
			t.Fatal(err)
		}
		n := 0
		values := make(map[string]map[string]bool)
		for _, f := range families {
			if !strings.HasPrefix(f.GetName(), namespace) && f.GetName() != "target_info" {
				continue
			}
			for _, metric := range f.Metric {
				n++
				for _, l := range metric.Label {
					if l.GetValue() == "" {
						t.Errorf("%s has an empty label %s", f.GetName(), l.GetName())
					}
					if values[l.GetName()] == nil {
						values[l.GetName()] = make(map[string]bool)
					}
					values[l.GetName()][l.GetValue()] = true
				}
			}
		}
		for name, seen := range values {
			if limit, ok := allowed[name]; !ok || len(seen) > limit {
				t.Errorf("label %s has %d values, %d allowed", name, len(seen), limit)
			}
		}
		return n
	}
	two, all := series(2), series(255)
	if per := (all - two) / 253; per > 45 {
		t.Errorf("%d series for each peer", per)
	}
	if base := two - 2*45; base > 258+2*8 { // with two usage labels
		t.Errorf("%d series without any peer", base)
	}
}

// All metrics pass the Prometheus linter: base units, _total only on counters, and a help text.
func TestNames(t *testing.T) {
	m := start(mesh(2))
	m.Join(Joined, time.Second)
	families, err := m.registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	problems, err := promlint.NewWithMetricFamilies(families).Lint()
	if err != nil {
		t.Fatal(err)
	}
	for _, p := range problems {
		if strings.HasPrefix(p.Metric, namespace) {
			t.Errorf("%s: %s", p.Metric, p.Text)
		}
	}
}

// Two nodes in one process, as in dev mode, do not share counters.
func TestTwoNodes(t *testing.T) {
	a, b := start(mesh(1)), start(mesh(1))
	a.Join(Joined, time.Second)
	if !strings.Contains(scrapeText(t, b), `maille_signal_joins_total{outcome="joined"} 0`) {
		t.Error("a join at one node is counted by the other")
	}
}

func TestOptionalSources(t *testing.T) {
	src := mesh(1)
	src.Traces = nil
	if text := scrapeText(t, start(src)); strings.Contains(text, "maille_trace") {
		t.Errorf("without traces:\n%s", text)
	}
}

func TestRefusedWith(t *testing.T) {
	got := make(map[int]Outcome)
	for _, status := range []int{400, 401, 404, 429, 500, 502, 503} {
		got[status] = RefusedWith(status)
	}
	want := map[int]Outcome{400: Refused, 401: Refused, 404: Refused, 429: Unavailable, 500: Failed, 502: Failed, 503: Unavailable}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
	for _, o := range slices.Collect(maps.Values(got)) {
		if !slices.Contains(outcomes, o) {
			t.Errorf("%s is not initialised to zero", o)
		}
	}
}
