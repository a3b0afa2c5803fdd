package files

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/johannesboyne/gofakes3"
	"github.com/johannesboyne/gofakes3/backend/s3mem"
	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"maille/bench/fasttest"
	"maille/bench/sim"
	"maille/node/blob"
	"maille/node/cluster/clustertest"
	"maille/node/config"
	"maille/node/egress"
	"maille/node/egress/storage/storagetest"
	"maille/node/feature"
	"maille/node/store/storetest"
	adminpb "maille/proto/admin"
	filespb "maille/proto/files"
	"maille/proto/livekit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const retention = 30 * time.Minute

// fixture is three nodes, each in the region of its name. The room "app" belongs to an application.
type fixture struct {
	*testing.T
	storage, dir string
	net          *clustertest.Network
	sim          *sim.Network
	bucket       *s3mem.Backend
	denied       atomic.Bool // the bucket refuses all requests
	nodes        map[string]*Service
	kill         map[string]func()
	starts       int
}

var (
	names    = []string{"lyon", "nice", "paris"}
	storages = []string{"disk", "shared", "bucket", "versioned"}
)

func run(t *testing.T, storages []string, test func(*fixture)) {
	for _, storage := range storages {
		t.Run(storage, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := &fixture{
					T: t, storage: storage, dir: t.TempDir(), net: storetest.Network(t), sim: sim.New(1),
					nodes: make(map[string]*Service), kill: make(map[string]func()),
				}
				t.Cleanup(f.sim.Close)
				if storage == "bucket" || storage == "versioned" {
					f.startBucket()
				}
				for _, name := range names {
					f.start(name)
				}
				test(f)
			})
		})
	}
}

func (f *fixture) must(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f *fixture) startBucket() {
	f.bucket = s3mem.New()
	f.must(f.bucket.CreateBucket("meetings"))
	if f.storage == "versioned" {
		f.must(f.bucket.SetVersioningConfiguration("meetings", gofakes3.VersioningConfiguration{Status: gofakes3.VersioningEnabled}))
	}
	ln, err := f.sim.Host("store", "eu", "10.0.0.1").Listen("tcp", ":9000")
	f.must(err)
	store := storagetest.RequireEncryption(f, "AES256", "", gofakes3.New(f.bucket).Server())
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if f.denied.Load() {
			http.Error(w, "<Error><Code>AccessDenied</Code></Error>", http.StatusForbidden)
			return
		}
		store.ServeHTTP(w, r)
	})}
	go func() { _ = server.Serve(ln) }()
	f.Cleanup(func() { _ = server.Close() })
}

func (f *fixture) start(name string) {
	n := f.net.Add(name)
	n.Region = name
	f.starts++
	d := feature.Deps{
		Log: slog.New(slog.DiscardHandler), Cluster: n.Cluster, Raft: n, Store: storetest.Open(f.T, n, f.dir),
		Problems: func(func() []*adminpb.Problem) {}, Metrics: func(...prometheus.Collector) {},
		Net: f.sim.Host(fmt.Sprint(name, f.starts), "eu", fmt.Sprint("10.0.1.", f.starts)),
	}
	d.Config.Region, d.Config.Record.Dir = name, filepath.Join(f.dir, name)
	d.Config.Meetings.Enabled = true
	d.Config.Scopes = config.Scopes{{Name: "scope", Rooms: []string{"*"}}}
	if f.storage == "shared" {
		d.Config.Record.Dir = filepath.Join(f.dir, "shared")
	}
	if f.bucket != nil {
		d.Config.Record.S3 = config.S3{Bucket: "meetings", Prefix: "all", Endpoint: "http://10.0.0.1:9000", Region: "eu", AccessKey: "key", Secret: "secret"}
		d.Config.Record.S3.Encryption = config.SSES3
	}
	s, err := New(d, blob.New(d, nil))
	f.must(err)
	s.Manage(Manager{
		Retention: func(room string) time.Duration {
			if room == "app" {
				return 0
			}
			return retention
		},
		Deleted: func(room string) bool { return room == "deleted" },
		CatchUp: func(context.Context) bool { return n.Quorum() },
	})
	n.Start()
	s.Start()
	f.nodes[name], f.kill[name] = s, sync.OnceFunc(func() {
		f.net.Stop(name)
		_, _ = s.Close(), d.Store.Close()
		time.Sleep(5 * time.Second)
	})
	f.Cleanup(f.kill[name])
	time.Sleep(time.Second)
}

func draft(room, group string) Draft {
	return Draft{Room: room, Group: group, Kind: filespb.Kind_MINUTES, Extension: "md"}
}

func (f *fixture) write(node string, d Draft, data []byte) *filespb.File {
	f.Helper()
	file, _, err := f.nodes[node].Write(f.Context(), d, data)
	f.must(err)
	time.Sleep(time.Second)
	return file
}

func (f *fixture) read(node string, d Draft, want codes.Code) string {
	f.Helper()
	data, err := f.nodes[node].Read(f.Context(), d)
	if status.Code(err) != want {
		f.Errorf("reading %s through %s: %v, want %v", d.Group, node, err, want)
	}
	return string(data)
}

// copies is how often each of a meeting's files is stored.
func (f *fixture) copies() int {
	if f.storage == "disk" {
		return 2
	}
	return 1
}

// stores checks the number of files on all disks and of versions in the bucket.
func (f *fixture) stores(want int) {
	f.Helper()
	found, err := filepath.Glob(filepath.Join(f.dir, "*/scope/meetings/*/*"))
	f.must(err)
	n := len(found)
	if f.bucket != nil {
		list, err := f.bucket.ListBucketVersions("meetings", nil, nil)
		f.must(err)
		n += len(list.Versions)
	}
	if n != want {
		f.Errorf("%d files are stored, want %d", n, want)
	}
}

func TestReadThroughAnyNode(t *testing.T) {
	data := make([]byte, blockSize+1000)
	_, _ = rand.NewChaCha8([32]byte{}).Read(data)
	run(t, storages[:3], func(f *fixture) {
		d := draft("../room", "a")
		f.write("nice", d, []byte("superseded"))
		file := f.write("paris", d, data)
		if f.read("nice", d, codes.OK) != string(data) {
			f.Error("wrong content")
		}
		content, err := f.nodes["lyon"].Open(f.Context(), file)
		f.must(err)
		for _, n := range []int{10, 2000} {
			_, _ = content.Seek(int64(-n), io.SeekEnd)
			if tail, err := io.ReadAll(content); !bytes.Equal(tail, data[len(data)-n:]) {
				f.Errorf("the last %d bytes differ: %v", n, err)
			}
		}
		f.read("lyon", draft("other", "a"), codes.NotFound)

		f.kill["paris"]()
		if f.read("nice", d, codes.OK) != string(data) || f.nodes["nice"].Probe(f.Context(), file) != nil {
			f.Error("the file went with its node")
		}
	})
}

func TestRegionLimit(t *testing.T) {
	run(t, storages[:3], func(f *fixture) {
		d := draft("room", "a")
		d.Regions = []string{"paris", "lyon"}
		f.write("paris", d, []byte("text"))
		f.read("lyon", d, codes.OK)
		f.read("nice", d, codes.PermissionDenied)
	})
}

func TestRegionLimitCoversBothDirections(t *testing.T) {
	for _, direction := range [][2]string{{"lyon", "paris"}, {"paris", "lyon"}} {
		run(t, storages[:1], func(f *fixture) {
			limited, free := draft("room", "a"), draft("room", "b")
			limited.Regions = []string{"paris", "lyon"}
			f.net.Detour(direction[0], direction[1], "nice")
			f.write("paris", limited, []byte("text"))
			f.write("paris", free, []byte("text"))
			f.read("lyon", free, codes.OK)
			f.read("lyon", limited, codes.Unavailable)
		})
	}
}

func TestRetention(t *testing.T) {
	run(t, storages, func(f *fixture) {
		expiring, deleted := draft("room", "a"), draft("room", "b")
		f.write("paris", draft("app", "a"), []byte("text"))
		f.write("paris", expiring, []byte("text"))
		f.must(f.nodes["nice"].Delete("room", Item(f.write("paris", deleted, []byte("text")))))
		f.read("nice", deleted, codes.NotFound)
		time.Sleep(time.Second)
		f.stores(1 + f.copies())

		time.Sleep(retention - time.Minute)
		f.read("lyon", expiring, codes.OK)
		f.denied.Store(true)
		f.kill["paris"]()
		time.Sleep(time.Minute)
		f.read("lyon", expiring, codes.NotFound)
		time.Sleep(sweepInterval)
		if problems := f.nodes["lyon"].problems(); (problems != nil) != (f.bucket != nil) {
			f.Errorf("problems: %v", problems)
		}
		if f.storage == "shared" {
			f.stores(1)
		}

		f.denied.Store(false)
		f.start("paris")
		time.Sleep(sweepInterval)
		f.stores(1)
		if s := f.nodes["lyon"]; s.index.Len() != 1 || s.problems() != nil {
			f.Errorf("%d entries, problems %v", s.index.Len(), s.problems())
		}
	})
}

// Whichever nodes fail, a file is listed until it is deleted, and no copy of it outlives the retention period.
func TestRandomFaults(t *testing.T) {
	fasttest.SkipShortUnlessFull(t)
	for seed := range uint64(3) {
		run(t, storages[:3], func(f *fixture) {
			random, want := rand.New(rand.NewPCG(seed, 0)), make(map[string]string)
			groups := []string{"a", "b", "c"}
			for step := range 12 {
				order, slot := random.Perm(len(names)), random.IntN(len(groups))
				d := draft("room", groups[slot])
				down, up := names[order[0]], names[order[1]]
				f.kill[down]()
				f.net.SetQuorum(random.IntN(2) == 0)
				if want[d.Group] != "" && random.IntN(3) == 0 {
					f.must(f.nodes[up].Delete("room", d.Group+"-minutes"))
					delete(want, d.Group)
					groups[slot] = fmt.Sprint("after", step) // a deleted file cannot be written again
				} else {
					want[d.Group] = fmt.Sprint(step)
					f.write(up, d, []byte(want[d.Group]))
				}
				f.start(down)
				f.net.SetQuorum(true)
				time.Sleep(2 * firstSweepDelay)
				if listed := f.nodes[down].List("room"); len(listed) != len(want) {
					f.Fatalf("seed %d, step %d: listed %v, want %v", seed, step, listed, want)
				}
				for group, text := range want {
					if got := f.read(down, draft("room", group), codes.OK); got != text {
						f.Fatalf("seed %d, step %d: read %q, want %q", seed, step, got, text)
					}
				}
			}
			time.Sleep(retention + sweepInterval)
			f.stores(0)
		})
	}
}

func stored(room, egressID, name string, size int64) egress.StoredFile {
	info := &livekit.FileInfo{Filename: name, Size: size, StartedAt: time.Now().UnixNano()}
	return egress.StoredFile{Room: room, EgressID: egressID, Info: info}
}

func TestOnlyRecordingsOfMeetingsAreIndexed(t *testing.T) {
	run(t, storages[:1], func(f *fixture) {
		s := f.nodes["paris"]
		for name, room := range map[string]string{"room/a.mp4": "room", "other/a.mp4": "room", "app/a.mp4": "app"} {
			name = "scope/meetings/" + name
			at := filepath.Join(s.deps.Config.Record.Dir, name)
			f.must(os.MkdirAll(filepath.Dir(at), 0o750))
			f.must(os.WriteFile(at, []byte("x"), 0o600))
			s.AddRecording(stored(room, "EG_"+filepath.Base(filepath.Dir(at)), name, 1))
		}
		time.Sleep(retention + sweepInterval)
		f.stores(2)
	})
}
