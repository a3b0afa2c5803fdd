package blob

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"maille/bench/fasttest"
	"maille/node/cluster/clustertest"
	"maille/node/feature"
	"maille/node/store/storetest"
	adminpb "maille/proto/admin"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fixture is nodes that are each in the region of their name.
type fixture struct {
	*testing.T
	dir    string
	net    *clustertest.Network
	nodes  map[string]*Space
	policy atomic.Pointer[Policy]
	full   sync.Map // the nodes that have no space
}

var names = []string{"brest", "lyon", "nice", "paris"}

func run(t *testing.T, names []string, test func(*fixture)) {
	synctest.Test(t, func(t *testing.T) {
		f := &fixture{T: t, dir: t.TempDir(), net: storetest.Network(t), nodes: make(map[string]*Space)}
		f.policy.Store(&Policy{Action: Copy})
		for _, name := range names {
			f.start(name)
		}
		defer func() {
			for name := range f.nodes {
				f.kill(name)
			}
		}()
		time.Sleep(time.Second)
		test(f)
	})
}

func (f *fixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) start(name string) {
	n := f.net.Add(name)
	n.Region = name
	d := feature.Deps{
		Log: slog.New(slog.DiscardHandler), Cluster: n.Cluster, Raft: n, Store: storetest.Open(f.T, n, f.TempDir()),
		Problems: func(func() []*adminpb.Problem) {}, Metrics: func(...prometheus.Collector) {},
	}
	d.Config.Region = name
	s := New(d, nil)
	f.nodes[name] = s.Open(Kind{
		Name: "test", Noun: "tests", Dir: filepath.Join(f.dir, name), Mode: 0o600,
		Policy: func(string) Policy { return *f.policy.Load() },
		Admit: func(string, string, int64) error {
			if _, full := f.full.Load(name); full {
				return errors.New("the disk is full")
			}
			return nil
		},
	})
	n.Start()
	s.Start()
}

func (f *fixture) kill(name string) {
	f.net.Stop(name)
	f.nodes[name].service.cancel()
	f.must(f.nodes[name].service.Close())
	f.must(f.nodes[name].service.deps.Store.Close())
	delete(f.nodes, name)
}

func (f *fixture) wipe(name string) {
	f.kill(name)
	f.must(os.RemoveAll(filepath.Join(f.dir, name)))
}

// holders returns the running nodes whose disks have an object with the given content.
func (f *fixture) holders(name string, content []byte) (nodes []string) {
	for _, node := range names {
		data, err := os.ReadFile(filepath.Join(f.dir, node, "owner", name))
		if err == nil && bytes.Equal(data, content) && f.nodes[node] != nil {
			nodes = append(nodes, node)
		}
	}
	return nodes
}

func (f *fixture) copying() (n int) {
	for _, space := range f.nodes {
		n += space.service.Copying()
	}
	return n
}

func content(random *rand.Rand, size int) []byte {
	return bytes.Repeat(fmt.Appendf(nil, "%07d ", random.IntN(1e7)), size/8+1)[:size]
}

// Whatever has happened before, once no node is copying any more, any one disk can be lost.
func TestAnyDiskCanBeLostOnceNoNodeIsCopying(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	for seed := range uint64(12) {
		run(t, names, func(f *fixture) {
			random, objects := rand.New(rand.NewPCG(seed, 0)), make(map[string][]byte)
			for step := range 25 {
				node, other := names[random.IntN(len(names))], names[random.IntN(len(names))]
				name := fmt.Sprint(node, "-", step)
				for _, size := range []int{random.IntN(100), 100 + random.IntN(3*SegmentSize)} { // a draft, and the object
					objects[name] = content(random, size)
					f.must(f.nodes[node].Put("owner", name, objects[name]))
					time.Sleep(time.Duration(random.IntN(60)) * time.Millisecond)
				}
				switch pause := time.Duration(random.IntN(4000)) * time.Millisecond; random.IntN(4) {
				case 0:
					f.kill(other)
					time.Sleep(pause)
					f.start(other)
				case 1:
					f.net.Cut(node, other)
					time.Sleep(pause)
					f.net.Heal(node, other)
				case 2:
					time.Sleep(lagLimit)
					for f.copying() > 0 {
						time.Sleep(10 * time.Millisecond)
					}
					f.wipe(other)
					time.Sleep(pause)
					f.start(other)
				}
			}
			time.Sleep(10 * time.Second)
			l, err := f.nodes["nice"].Survey(f.Context(), "owner", "", nil)
			f.must(err)
			for name, want := range objects {
				if got, _, err := l.Read(f.Context(), name); !bytes.Equal(got, want) || len(f.holders(name, want)) < 2 {
					f.Fatalf("seed %d: %s has %d of %d bytes, and is on %v: %v", seed, name, len(got), len(want), f.holders(name, want), err)
				}
			}
		})
	}
}

func TestOneCopyIsMade(t *testing.T) {
	run(t, names, func(f *fixture) {
		for _, version := range []string{"draft", "final"} { // a silent chunk does not grow
			f.must(f.nodes["lyon"].Put("owner", "a", []byte(version)))
			if !f.nodes["lyon"].Await(f.Context(), "owner") || len(f.holders("a", []byte(version))) != 2 {
				f.Fatalf("the %s version is on %v", version, f.holders("a", []byte(version)))
			}
		}
		if time.Sleep(2 * compareInterval); len(f.holders("a", []byte("final"))) != 2 {
			f.Errorf("the object has spread to %v", f.holders("a", []byte("final")))
		}
	})
}

func TestCopiesStayInTheRegions(t *testing.T) {
	run(t, names, func(f *fixture) {
		lyon, data := f.nodes["lyon"], []byte("secret")
		f.policy.Store(&Policy{Action: Copy, Regions: []string{"lyon", "nice"}})
		f.net.Detour("lyon", "nice", "paris")
		f.must(lyon.Put("owner", "a", data))
		if time.Sleep(time.Minute); lyon.Await(f.Context(), "owner") || len(f.holders("a", data)) != 1 {
			f.Errorf("the object is on %v", f.holders("a", data))
		}
		if p := lyon.service.problems(); len(p) != 1 || !strings.Contains(p[0].Text, "no other node in their regions") || f.copying() > 0 {
			f.Errorf("problems: %v", p)
		}
		for _, reader := range []string{"paris", "nice"} { // neither knows the regions
			l, err := f.nodes[reader].Survey(f.Context(), "owner", "", nil)
			f.must(err)
			if got, _, err := l.Read(f.Context(), "a"); !errors.Is(err, ErrUnavailable) {
				f.Errorf("%s has read %q: %v", reader, got, err)
			}
		}
		f.net.Detour("lyon", "nice", "nice")
		if time.Sleep(2 * pollInterval); !slices.Equal(f.holders("a", data), []string{"lyon", "nice"}) || lyon.service.problems() != nil {
			f.Errorf("the object is on %v", f.holders("a", data))
		}
	})
}

func TestFullDisksAreReported(t *testing.T) {
	run(t, names[:3], func(f *fixture) {
		lyon := f.nodes["lyon"]
		f.full.Store("brest", true)
		f.full.Store("nice", true)
		f.must(lyon.Put("owner", "a", []byte("text")))
		for range 30 {
			time.Sleep(700 * time.Millisecond)
			if p := lyon.service.problems(); len(p) != 1 || !strings.Contains(p[0].Text, "the disk is full") || f.copying() > 0 {
				f.Fatalf("problems: %v", p)
			}
		}
		f.full.Delete("nice")
		if time.Sleep(retryDelay + 2*pollInterval); len(f.holders("a", []byte("text"))) != 2 || lyon.service.problems() != nil {
			f.Errorf("problems: %v", lyon.service.problems())
		}
	})
}

func TestASingleServerHasNoBacklog(t *testing.T) {
	run(t, names[:1], func(f *fixture) {
		f.must(f.nodes["brest"].Put("owner", "a", nil))
		time.Sleep(time.Minute)
		if s := f.nodes["brest"].service; s.Backlog().Total() > 0 || s.problems() != nil {
			f.Errorf("problems: %v", s.problems())
		}
	})
}

func TestDeletedObjectsDoNotReturn(t *testing.T) {
	run(t, names, func(f *fixture) {
		f.must(f.nodes["lyon"].Put("owner", "a", []byte("text")))
		f.nodes["lyon"].Await(f.Context(), "owner")
		f.kill("lyon")
		f.policy.Store(&Policy{Action: Delete})
		time.Sleep(policyInterval + pollInterval)
		f.start("lyon")
		time.Sleep(pollInterval)
		if left, _ := filepath.Glob(filepath.Join(f.dir, "*", "*")); len(left) > 0 {
			f.Errorf("left: %v", left)
		}
		for name, space := range f.nodes {
			if err := space.Put("owner", "b", nil); !errors.Is(err, ErrDeleted) || len(space.Owners()) > 0 {
				f.Errorf("%s still knows %v, and answers %v", name, space.Owners(), err)
			}
		}
	})
}

func TestNamesCannotLeaveTheDirectory(t *testing.T) {
	run(t, names[:2], func(f *fixture) {
		for _, name := range []string{"", ".", "..", "../x", "a/b", ".hidden", "a.next", strings.Repeat("a", 129)} {
			for _, pair := range [][2]string{{name, "a"}, {"owner", name}} {
				_, sent := f.nodes["lyon"].Send(f.Context(), []string{"brest"}, pair[0], pair[1], nil, nil)
				if put := f.nodes["lyon"].Put(pair[0], pair[1], nil); sent == nil || put == nil {
					f.Errorf("%q was accepted", pair)
				}
			}
		}
		if _, err := os.Stat(filepath.Join(f.dir, "brest")); !errors.Is(err, fs.ErrNotExist) {
			f.Error("something was stored")
		}
	})
}

func TestPaceFollowsTheSpareBandwidth(t *testing.T) {
	for _, tc := range []struct {
		spare   float64
		limited bool
		want    float64
	}{{0, false, longDistanceRate}, {1e9, true, longDistanceRate}, {500_000, true, 250_000}, {-1e6, true, congestedRate}} {
		p := pacer{spare: func(string) (float64, bool) { return tc.spare, tc.limited }, links: make(map[string]*link)}
		now := time.Unix(1000, 0)
		p.reserve("lyon", int(tc.want), longDistanceRate, now)
		if wait := p.reserve("lyon", 1, longDistanceRate, now); wait != time.Second || p.reserve("nice", 1, longDistanceRate, now) != 0 {
			t.Errorf("%+v: a second's worth takes %v", tc, wait)
		}
	}
}
