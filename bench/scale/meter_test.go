//go:build unix

package scale

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"runtime/pprof"
	"strings"
	"syscall"
	"time"
)

var profileDir = flag.String("profiles", "", "directory for a CPU profile of each phase of TestWorkingDay and TestMondayMorning")

// cost is what the test process and the cluster have used. CPU time and allocations include the clients and the
// simulated network.
type cost struct {
	seconds     float64 // virtual
	cpuMs       float64
	allocations float64
	raftEntries float64
	bytes       float64 // between nodes
}

// plus returns a + factor*b.
func (a cost) plus(factor float64, b cost) cost {
	return cost{
		a.seconds + factor*b.seconds, a.cpuMs + factor*b.cpuMs, a.allocations + factor*b.allocations,
		a.raftEntries + factor*b.raftEntries, a.bytes + factor*b.bytes,
	}
}

func (a cost) per(n float64) cost { return cost{}.plus(1/n, a) }

// above subtracts the cost of the same time spent idle, except for Raft entries. idle is per second.
func (a cost) above(idle cost) cost {
	idle.raftEntries = 0
	return a.plus(-a.seconds, idle)
}

func (a cost) String() string {
	return fmt.Sprintf("%8.2f ms of CPU, %8.0f allocations, %5.2f Raft entries, %8.1f kB", a.cpuMs, a.allocations, a.raftEntries, a.bytes/1000)
}

func (d *day) used() cost {
	var memory runtime.MemStats
	runtime.ReadMemStats(&memory)
	var usage syscall.Rusage
	check(d.t, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	bytes := func(from, to string) float64 {
		s := d.Net.Stats(from, to)
		return float64(s.SentBytes + s.StreamBytes)
	}
	return cost{
		seconds: time.Since(d.started).Seconds(), cpuMs: float64(usage.Utime.Nano()+usage.Stime.Nano()) / 1e6,
		allocations: float64(memory.Mallocs), bytes: bytes("", "") - bytes("", outside) - bytes(outside, ""),
	}
}

// measure runs a phase and returns its cost. Garbage is collected beforehand, so that no phase pays for an earlier one.
func (d *day) measure(phase string, run func()) cost {
	raftIndex := func() float64 { return d.Metrics(d.leader)["maille_raft_applied_total"] }
	firstIndex := raftIndex()
	runtime.GC()
	if *profileDir != "" {
		defer d.profile(phase)()
	}
	before := d.used()
	run()
	after := d.used()
	c := after.plus(-1, before)
	c.raftEntries = raftIndex() - firstIndex
	d.t.Logf("%-16s %5.1f s, %v; %.0f s of CPU so far", phase+":", c.seconds, c, after.cpuMs/1000)
	return c
}

// idle returns the cost of a second in which only pings happen.
func (d *day) idle(phase string) cost {
	return d.measure(phase, func() { time.Sleep(pingInterval) }).per(pingInterval.Seconds())
}

// outsideBubble runs functions in real time. The profiler's goroutine would otherwise sleep in virtual time.
var outsideBubble, outsideDone = make(chan func()), make(chan struct{})

func serveOutsideBubble(stop <-chan struct{}) {
	for {
		select {
		case f := <-outsideBubble:
			f()
			outsideDone <- struct{}{}
		case <-stop:
			return
		}
	}
}

func (d *day) profile(phase string) (stop func()) {
	file, err := os.Create(filepath.Join(*profileDir, fmt.Sprintf("%d-%s.pprof", len(d.Nodes), strings.ReplaceAll(phase, " ", "-"))))
	check(d.t, err)
	outsideBubble <- func() { err = pprof.StartCPUProfile(file) }
	<-outsideDone
	check(d.t, err)
	return func() {
		outsideBubble <- pprof.StopCPUProfile
		<-outsideDone
		check(d.t, file.Close())
	}
}
