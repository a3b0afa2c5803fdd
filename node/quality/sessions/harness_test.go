package sessions

import (
	"bytes"
	"context"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"
	"go.uber.org/goleak"

	"maille/node/cluster/clustertest"
	"maille/node/config"
	"maille/node/feature"
	"maille/node/store/storetest"
	adminpb "maille/proto/admin"
	meshpb "maille/proto/mesh"
	pb "maille/proto/sessions"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// testCluster is a fake cluster in which each node is named after its region.
type testCluster struct {
	*clustertest.Network
	t   testing.TB
	dir string
}

type testNode struct {
	*Service
	t         testing.TB
	stop      func()
	summaries atomic.Int64
	full      atomic.Bool  // the disk has no free space
	latency   atomic.Int64 // of the disk, as a time.Duration
}

func inCluster(t *testing.T, test func(*testing.T, *testCluster)) {
	synctest.Test(t, func(t *testing.T) { test(t, &testCluster{storetest.Network(t), t, t.TempDir()}) })
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (c *testCluster) setState(name string, state meshpb.NodeState) {
	c.Apply(&meshpb.Command{Body: &meshpb.Command_SetNode{SetNode: &meshpb.SetNode{Node: name, Incarnation: "1", Region: name, State: state}}})
}

func (c *testCluster) start(name string, changes ...func(*config.Config)) *testNode {
	cfg := config.Config{Name: name, Region: name, DataDir: filepath.Join(c.dir, name), RoomRegions: config.RoomRegions{"cabinet": {"paris"}}}
	for _, change := range changes {
		change(&cfg)
	}
	c.setState(name, meshpb.NodeState_NODE_STATE_SERVING)
	member, n := c.Add(name), &testNode{t: c.t}
	entries := storetest.Open(c.t, member, c.dir)
	var err error
	n.Service, err = New(feature.Deps{
		Config: cfg, Log: slog.New(slog.DiscardHandler), Cluster: member.Cluster, Raft: member, Store: entries, Events: new(feature.Events),
		Problems: func(func() []*adminpb.Problem) {}, Metrics: func(...prometheus.Collector) {},
		Export: func(string, time.Time, time.Time, []slog.Attr) { n.summaries.Add(1) },
	})
	check(c.t, err)
	if _, benchmark := c.t.(*testing.B); !benchmark {
		n.disk.config.Probe = n.probe
	}
	n.Start()
	member.Start()
	n.stop = sync.OnceFunc(func() {
		check(c.t, n.Close())
		check(c.t, entries.Close())
		time.Sleep(2 * clustertest.Delay)
		c.Stop(name)
	})
	c.t.Cleanup(n.stop)
	return n
}

func (n *testNode) probe(string) uint64 {
	if time.Sleep(time.Duration(n.latency.Load())); n.full.Load() {
		return 0
	}
	return math.MaxUint64
}

// crash stops a node without a last checkpoint.
func (n *testNode) crash() {
	n.full.Store(true)
	n.stop()
}

func (n *testNode) join(identity, room string) *Recorder {
	time.Sleep(time.Millisecond)
	return n.Begin(&pb.Session{Sid: "PA_" + identity, Identity: identity, Room: room, Prefix: "192.0.2.77:5000", Transport: "udp"})
}

// run adds a sample every 5 s. They are poor if there is a cause.
func run(r *Recorder, samples int, cause pb.Cause, culprit string) *Recorder {
	for range samples {
		time.Sleep(5 * time.Second)
		s := &pb.Sample{TimeMs: time.Now().UnixMilli(), DurationMs: 5000, RttMs: 20, Cause: cause, Culprit: culprit}
		if cause != pb.Cause_NONE {
			s.Quality = pb.Quality_POOR
		}
		r.Sample(s)
	}
	return r
}

func (n *testNode) list(q *pb.ListRequest) *pb.ListResponse {
	n.t.Helper()
	res, err := n.List(context.Background(), q)
	check(n.t, err)
	return res
}

// expect checks the identities that a search returns.
func (n *testNode) expect(q *pb.ListRequest, want string) *pb.ListResponse {
	n.t.Helper()
	res := n.list(q)
	var got []string
	for _, s := range res.Sessions {
		got = append(got, s.Identity)
	}
	if strings.Join(got, " ") != want {
		n.t.Fatalf("{%v} finds %v, want %q", q, got, want)
	}
	return res
}

func (n *testNode) show(identity string) *pb.ShowResponse {
	res, err := n.Show(context.Background(), &pb.ShowRequest{Sid: "PA_" + identity})
	check(n.t, err)
	return res
}

func (n *testNode) onDisk(text string) bool {
	synctest.Wait()
	files, _ := filepath.Glob(filepath.Join(n.disk.config.Dir, "*"))
	for _, f := range files {
		if b, _ := os.ReadFile(f); bytes.Contains(b, []byte(text)) {
			return true
		}
	}
	return false
}

func (n *testNode) dropped(reason string) int {
	var m dto.Metric
	check(n.t, n.metrics.dropped.WithLabelValues(reason).Write(&m))
	return int(m.Counter.GetValue())
}

func (n *testNode) expectProblem(text string) {
	n.t.Helper()
	if p := n.disk.health.problems(); (len(p) == 0) != (text == "") || text != "" && !strings.Contains(p[0].Text, text) {
		n.t.Errorf("status reports %v, want %q", p, text)
	}
}

const left = "CLIENT_INITIATED"

var everything = new(pb.ListRequest)

func turnOff(c *config.Config) { c.History.Enabled.Off = true }
