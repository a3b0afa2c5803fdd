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

// evict drops the files in dir from the page cache.
func evict(b *testing.B, dir string) {
	files, _ := filepath.Glob(filepath.Join(dir, "*.db"))
	for _, name := range files {
		f, err := os.Open(name)
		check(b, err)
		check(b, errors.Join(unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close()))
	}
}

func typicalSession(random *rand.Rand, end time.Time, identity string, meeting int) archive.Checkpoint {
	p := &pb.Session{
		Sid: fmt.Sprintf("PA_%012x", random.Int64N(1<<48)), Identity: identity, Kind: "standard",
		Room: fmt.Sprint("meeting-", meeting), RoomSid: fmt.Sprintf("RM_%012x", meeting),
		StartMs: end.UnixMilli() - 15_000, EndMs: end.UnixMilli(), LeaveReason: left,
		Node: "paris", Region: "paris", EntryNode: "paris", Placement: "lowest measured RTT", Transport: "udp",
		Prefix:    fmt.Sprintf("10.%d.%d.0/24", random.IntN(20), random.IntN(256)),
		Client:    &pb.Client{Sdk: "JS", Version: "2.25.0", Os: "Linux", Browser: "Chrome", BrowserVersion: "140.0"},
		JoinSteps: []*pb.JoinStep{{Name: "signalling", DurationMs: 40}, {Name: "ice", DurationMs: 60}, {Name: "dtls", DurationMs: 40}},
	}
	c := archive.Checkpoint{Part: p}
	for at := p.StartMs + 5000; at <= p.EndMs; at += 5000 {
		s := &pb.Sample{TimeMs: at, DurationMs: 5000, RttMs: 25, UpKbps: 1500, DownKbps: 2500, EstimateKbps: 5000, LayerWanted: 3, LayerSent: 3}
		if random.IntN(30) == 0 {
			s.Quality, s.Cause, s.DownLossPermille = pb.Quality_POOR, pb.Cause_DOWNLINK, 200
		}
		part.Add(p, s)
		c.Samples = append(c.Samples, s)
	}
	return c
}
