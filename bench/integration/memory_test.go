package integration

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
)

var memoryMeetings = flag.Int("memory-meetings", 100, "number of meetings in each round of TestMemoryLevelsOff")

// nodeHeap returns the live bytes that the nodes have allocated, by the innermost function of this module. It leaves
// out the clients and the simulated network, which keeps every host.
func nodeHeap() (byFunction map[string]int64, total int64) {
	runtime.GC()
	runtime.GC() // the profile lags by one cycle
	n, _ := runtime.MemProfile(nil, false)
	records := make([]runtime.MemProfileRecord, n+1000)
	n, _ = runtime.MemProfile(records, false)
	byFunction = make(map[string]int64)
	for _, r := range records[:n] {
		var own []string
		for frames, more := runtime.CallersFrames(r.Stack()), true; more; {
			var f runtime.Frame
			if f, more = frames.Next(); strings.HasPrefix(f.Function, "maille/") || strings.Contains(f.Function, "hashicorp/") {
				own = append(own, f.Function)
			}
		}
		if len(own) == 0 || r.InUseObjects() == 0 || slices.ContainsFunc(own, func(f string) bool { return strings.HasPrefix(f, "maille/bench/") }) {
			continue
		}
		// Each sample of a small object stands for about MemProfileRate bytes.
		bytes := r.InUseObjects() * max(r.InUseBytes()/r.InUseObjects(), int64(runtime.MemProfileRate))
		byFunction[own[0]] += bytes
		total += bytes
	}
	return byFunction, total
}

// Short meetings with audio and video across two nodes, in rounds. What a meeting leaves behind expires within the pause
// after its round, so a later round must end with as much memory as the one before it.
func TestMemoryLevelsOff(t *testing.T) {
	fasttest.OnlyIfFull(t)
	const rounds, concurrent, bytesPerMeeting = 3, 10, 2 << 10
	defer func(rate int) { runtime.MemProfileRate = rate }(runtime.MemProfileRate)
	runtime.MemProfileRate = 2 << 10
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 44, time.Millisecond, "paris", "lyon")
		c.Single = true
		c.Net.Resolution(5 * time.Millisecond)
		var before, after map[string]int64
		var totals []int64
		for round := range rounds {
			for i := range *memoryMeetings {
				room := fmt.Sprint("room-", round, "-", i)
				ann, bob := c.Join("paris", room, "ann"), c.Join("lyon", room, "bob")
				bob.PublishVideo(1, 2, 100)
				bob.WaitPackets(ann.PublishAudio(20).Info.Sid, 2)
				if c.Part(); i%concurrent == 0 {
					time.Sleep(5 * time.Second)
				}
			}
			_, busy := nodeHeap()
			time.Sleep(70 * time.Minute)
			var total int64
			before = after
			after, total = nodeHeap()
			totals = append(totals, total)
			t.Logf("%d meetings: %d KiB, and %d KiB after the pause", (round+1)**memoryMeetings, busy>>10, total>>10)
		}
		grown := slices.SortedFunc(maps.Keys(after), func(a, b string) int { return cmp.Compare(after[b]-before[b], after[a]-before[a]) })
		for _, f := range grown[:8] {
			t.Logf("%6d KiB more in %s", (after[f]-before[f])>>10, f)
		}
		if growth := (totals[rounds-1] - totals[rounds-2]) / int64(*memoryMeetings); growth > bytesPerMeeting {
			t.Errorf("each meeting leaves %d bytes", growth)
		}
	})
}
