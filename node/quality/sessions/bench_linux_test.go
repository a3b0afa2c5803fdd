package sessions

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"maille/node/config"
	"maille/node/quality/sessions/archive"
	"maille/node/quality/sessions/part"
	"maille/node/store/storetest"
	pb "maille/proto/sessions"
)

// BenchmarkMillionSessions queries one node that holds six days of sessions: 50 for each of 20,000 users, in meetings of
// five. It writes about 1 GiB to the temporary directory.
func BenchmarkMillionSessions(b *testing.B) {
	const sessions, users, perWrite, period = 1_000_000, 20_000, 2000, 6 * 24 * time.Hour
	c := &testCluster{storetest.Network(b), b, b.TempDir()}
	n := c.start("paris", func(c *config.Config) { c.History.MaxSizeMB = 4096 })
	random, start := rand.New(rand.NewPCG(1, 2)), time.Now().Add(-period)
	user := func(i int) string { return fmt.Sprintf("%08x-7a1c-4f0e-9b52-0c6d3e8f41a7", i%users) }
	check(b, n.disk.do(b.Context(), func(a *archive.Archive) (err error) {
		var batch []archive.Checkpoint
		for i := 0; i < sessions && err == nil; i++ {
			now := start.Add(period / sessions * time.Duration(i))
			if batch = append(batch, typicalSession(random, now, user(i), i/5)); len(batch) == perWrite {
				err, batch = a.Write(now, archive.Sessions, batch), nil
			}
		}
		files, _ := filepath.Glob(filepath.Join(n.disk.config.Dir, "*.db"))
		b.Logf("%d MiB in %d files", a.Size()>>20, len(files))
		return err
	}))
	search := func(name string, want int, query func() *pb.ListRequest) {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				if res := n.list(query()); len(res.Sessions) != want {
					b.Fatalf("%d sessions, coverage %v", len(res.Sessions), res.Coverage)
				}
			}
		})
	}
	byIdentity := func() *pb.ListRequest { return &pb.ListRequest{Identity: user(random.Int())} }
	search("identity", sessions/users, byIdentity)
	search("room", 5, func() *pb.ListRequest { return &pb.ListRequest{Room: fmt.Sprint("meeting-", random.IntN(sessions/5))} })
	search("latest", defaultPageSize, func() *pb.ListRequest { return everything })
	b.Run("networks", func(b *testing.B) {
		for b.Loop() {
			if res, err := n.Networks(b.Context(), new(pb.NetworksRequest)); len(res.GetNetworks()) != defaultPageSize {
				b.Fatal(res, err)
			}
		}
	})
	search("identity_uncached", sessions/users, func() *pb.ListRequest {
		evict(b, n.disk.config.Dir)
		return byIdentity()
	})
}

// BenchmarkHourOfSessions measures the disk space of 200 concurrent sessions whose bitrates and RTT vary. The size
// includes the room that bbolt has allocated ahead.
func BenchmarkHourOfSessions(b *testing.B) {
	const sessions = 200
	for b.Loop() {
		c := &testCluster{storetest.Network(b), b, b.TempDir()}
		n := c.start("paris", func(*config.Config) {})
		random, start := rand.New(rand.NewPCG(1, 2)), time.Now().Add(-time.Hour)
		batch := make([]archive.Checkpoint, sessions)
		for i := range batch {
			batch[i].Part = newSession(random, start, fmt.Sprint("user-", i), i/5)
		}
		check(b, n.disk.do(b.Context(), func(a *archive.Archive) error {
			for elapsed := checkpointInterval; elapsed <= time.Hour; elapsed += checkpointInterval {
				now := start.Add(elapsed)
				for i := range batch {
					batch[i] = extend(random, batch[i].Part, now, varyingSample)
				}
				if err := a.Write(now, archive.Sessions, batch); err != nil {
					return err
				}
			}
			b.ReportMetric(float64(a.Size())/1024/sessions, "KiB/session")
			return nil
		}))
	}
}

// evict drops the files in dir from the page cache.
func evict(b *testing.B, dir string) {
	files, _ := filepath.Glob(filepath.Join(dir, "*.db"))
	for _, name := range files {
		f, err := os.Open(name)
		check(b, err)
		check(b, errors.Join(unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close()))
	}
}

// typicalSession returns a session that has lasted for checkpointInterval, with its samples.
func typicalSession(random *rand.Rand, end time.Time, identity string, meeting int) archive.Checkpoint {
	return extend(random, newSession(random, end.Add(-checkpointInterval), identity, meeting), end, steadySample)
}

func newSession(random *rand.Rand, start time.Time, identity string, meeting int) *pb.Session {
	return &pb.Session{
		Sid: fmt.Sprintf("PA_%012x", random.Int64N(1<<48)), Identity: identity, Kind: "standard",
		Room: fmt.Sprint("meeting-", meeting), RoomSid: fmt.Sprintf("RM_%012x", meeting),
		StartMs: start.UnixMilli(), EndMs: start.UnixMilli(), LeaveReason: left,
		Node: "paris", Region: "paris", EntryNode: "paris", Placement: "lowest measured RTT", Transport: "udp",
		Prefix:    fmt.Sprintf("10.%d.%d.0/24", random.IntN(20), random.IntN(256)),
		Client:    &pb.Client{Sdk: "JS", Version: "2.25.0", Os: "Linux", Browser: "Chrome", BrowserVersion: "140.0"},
		JoinSteps: []*pb.JoinStep{{Name: "signalling", DurationMs: 40}, {Name: "ice", DurationMs: 60}, {Name: "dtls", DurationMs: 40}},
	}
}

// extend continues a session until end, with a sample every 5 s.
func extend(random *rand.Rand, p *pb.Session, end time.Time, sample func(*rand.Rand) *pb.Sample) archive.Checkpoint {
	c := archive.Checkpoint{Part: p}
	for at := p.EndMs + 5000; at <= end.UnixMilli(); at += 5000 {
		s := sample(random)
		s.TimeMs, s.DurationMs = at, 5000
		part.Add(p, s)
		c.Samples = append(c.Samples, s)
	}
	p.EndMs = end.UnixMilli()
	return c
}

func steadySample(random *rand.Rand) *pb.Sample {
	s := &pb.Sample{RttMs: 25, UpKbps: 1500, DownKbps: 2500, EstimateKbps: 5000, LayerWanted: 3, LayerSent: 3}
	if random.IntN(30) == 0 {
		s.Quality, s.Cause, s.DownLossPermille = pb.Quality_POOR, pb.Cause_DOWNLINK, 200
	}
	return s
}

// varyingSample returns a sample with random bitrates, RTT and CPU usage, and with the fields of a link between nodes.
func varyingSample(random *rand.Rand) *pb.Sample {
	s := steadySample(random)
	s.NodeCpuPercent, s.LinkPeer, s.LinkRttMs = 30, "lyon", 10
	for _, value := range []*uint32{&s.RttMs, &s.UpKbps, &s.DownKbps, &s.EstimateKbps, &s.NodeCpuPercent} {
		*value += random.Uint32N(*value / 2)
	}
	return s
}
