package state

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"testing"

	meshpb "maille/proto/mesh"
)

// The index of due entries must not change what expires, because replicas of earlier releases scan all entries.
func TestExpiryMatchesAFullScan(t *testing.T) {
	random, want := rand.New(rand.NewPCG(59, 0)), make(map[string]int64)
	s, _ := setFormat(New(), &meshpb.SetFormat{Format: Format})
	const step = horizonMs / 8 // so that times coincide with the horizon
	var nowMs int64
	for i := range 2000 {
		nowMs += (random.Int64N(4) - 1) * step // a new leader's clock can be behind
		e := &meshpb.Entry{Key: fmt.Sprint(random.IntN(20)), ExpiresMs: nowMs + (random.Int64N(24)-4)*step}
		expire := random.IntN(2) == 0
		s, _ = writeEntries(s, nowMs, &meshpb.WriteEntries{Entries: []*meshpb.Entry{e}, Overwrite: true, Expire: expire})
		maps.DeleteFunc(want, func(_ string, expiresMs int64) bool { return expire && expiresMs <= nowMs })
		want[e.Key] = e.ExpiresMs
		got := make(map[string]int64)
		for e := range s.Entries() {
			got[e.Key] = e.ExpiresMs
		}
		if !maps.Equal(got, want) {
			t.Fatalf("after command %d at %d: %v, want %v", i, nowMs, got, want)
		}
	}
}
