package directory

import (
	"errors"
	"fmt"
	"math"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/node/cluster/clustertest"
	"maille/node/store/storetest"
	"maille/placement/state"
	meetpb "maille/proto/meet"
	meshpb "maille/proto/mesh"
)

func open(t testing.TB, node *clustertest.Node) *Directory {
	s := storetest.Open(t, node, t.TempDir())
	t.Cleanup(func() { _ = s.Close() })
	defer node.Start()
	return Open(s)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func draft(owner string, life time.Duration) *meetpb.Meeting {
	return &meetpb.Meeting{
		Id: NewID(owner, false), Owner: owner, Title: "Weekly meeting of the planning",
		CreatedS: time.Now().Unix(), ExpiresS: time.Now().Add(life).Unix(),
	}
}

// Links that users have sent out must survive an upgrade.
func TestDerivationIsStable(t *testing.T) {
	m := &meetpb.Meeting{Id: "0042aaaaaaaaaa", Secret: []byte("0123456789abcdef"), Pin: 7}
	if got := strings.Join([]string{LinkKey(m), HostKey(m), PIN(m), ownerShard("ann")}, " "); got != "ra5uhqy4ld6gctpf65twajktlm z3fq7hkfktcegje6zsn6sq3vai 004200000007 3870" {
		t.Error(got)
	}
	if m.Owner = "ann"; Matches(HostKey(m), HostKey(m)) {
		t.Error("a user's meeting has a host link")
	}
}

func TestConcurrentCreationKeepsTheQuota(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := storetest.Network(t)
		nodes := []*Directory{open(t, net.Add("a")), open(t, net.Add("b"))}
		var wg sync.WaitGroup
		for i := range 20 {
			wg.Go(func() {
				m := draft("ann", time.Hour)
				err := nodes[i%2].Create(t.Context(), m, 12)
				time.Sleep(time.Minute)
				if stored := nodes[0].Get(m.Id) != nil; stored != (err == nil) || err != nil && !errors.Is(err, ErrQuota) {
					t.Errorf("stored: %t, error: %v", stored, err)
				}
			})
		}
		wg.Wait()
		if n := len(nodes[1].HostedBy("ann")); n != 12 {
			t.Errorf("%d meetings, want 12", n)
		}
	})
}

func TestRevocationAndExpiry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := open(t, storetest.Network(t).Add("a"))
		old, lasting := draft("ann", time.Minute), draft("ann", time.Hour)
		must(t, errors.Join(d.Create(t.Context(), old, 2), d.Create(t.Context(), lasting, 2)))
		m, err := d.Revoke(t.Context(), old)
		must(t, err)
		if d.WithPIN(PIN(old)) != nil || d.WithPIN(PIN(m)).GetId() != m.Id || LinkKey(m) == LinkKey(old) {
			t.Error("the link or the PIN was not replaced")
		}
		if err := d.Delete(t.Context(), old); !errors.Is(err, ErrNotFound) {
			t.Errorf("deleting with a revoked link: %v", err)
		}

		if time.Sleep(time.Minute); d.Get(m.Id) != nil || d.WithPIN(PIN(m)) != nil {
			t.Error("an expired meeting is found")
		}
		for after := time.Duration(0); after < 24*time.Hour; after += PurgeInterval {
			must(t, d.Purge(t.Context(), time.Now().Add(after)))
		}
		if shard, _ := d.table.Get(ShardOf(m.Id)); len(shard.Meetings) != 1 || shard.Meetings[0].Id != lasting.Id {
			t.Errorf("stored after a day: %v", shard)
		}
	})
}

func heapMiB() float64 {
	runtime.GC()
	var m runtime.MemStats
	runtime.ReadMemStats(&m)
	return float64(m.HeapAlloc) / (1 << 20)
}

// BenchmarkDirectory stores five meetings for each of 200,000 users.
func BenchmarkDirectory(b *testing.B) {
	net, empty := storetest.Network(b), heapMiB()
	owners := make(map[string][]string)
	for i := range 200_000 {
		owner := fmt.Sprintf("%022d", i)
		owners[ownerShard(owner)] = append(owners[ownerShard(owner)], owner)
	}
	write := new(meshpb.WriteEntries)
	var sample []*meetpb.Meeting
	for name, list := range owners {
		shard := new(meetpb.Shard)
		for i := range 5 * len(list) {
			m := draft(list[i/5], time.Hour)
			rekey(m, shard)
			shard.Meetings = append(shard.Meetings, m)
		}
		value, err := proto.Marshal(shard)
		must(b, err)
		write.Entries = append(write.Entries, &meshpb.Entry{Key: kind.Prefix + name, Value: value, Version: 1, ExpiresMs: math.MaxInt64})
		sample = append(sample, shard.Meetings[0])
	}
	net.Apply(&meshpb.Command{Body: &meshpb.Command_WriteEntries{WriteEntries: write}})
	node := net.Add("a")
	d := open(b, node)
	d.table.Await(b.Context(), ShardOf(sample[0].Id))
	heap := heapMiB() - empty

	b.Run("lookup", func(b *testing.B) {
		for i := 0; b.Loop(); i++ {
			if d.Get(sample[i%len(sample)].Id) == nil {
				b.Fatal("not found")
			}
		}
		b.ReportMetric(heap, "MiB-heap")
	})
	must(b, d.Create(b.Context(), draft("", time.Hour), 1)) // the quota is not reached
	b.Run("list", func(b *testing.B) {
		for b.Loop() {
			for range d.All() {
			}
		}
	})
	b.Run("snapshot and restore", func(b *testing.B) {
		size := 0
		for b.Loop() {
			snapshot := node.State().Encode()
			_, err := state.Decode(snapshot)
			must(b, err)
			size = len(snapshot)
		}
		b.ReportMetric(float64(size)/(1<<20), "MiB")
	})
}
