// Package fasttest keeps go test fast. It leaves slow variants of tests to an acceptance group, and tunes a test
// process for simulations in virtual time. Call the Use functions from TestMain. They do nothing when benchmarks run,
// and leave alone whatever the environment sets.
package fasttest

import (
	"flag"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"

	"maille/mesh/filesystem"
)

const (
	// gcPercent saves most of the collections of a simulated cluster, which keeps tens of megabytes alive.
	gcPercent = 400
	// memoryLimit, in bytes, keeps gcPercent from multiplying the largest heaps.
	memoryLimit = 3 << 30

	// testsPerCore suits tests that use a core for about a quarter of their time.
	testsPerCore = 4

	memoryDir = "/dev/shm"
	// minFreeSize is in bytes. It rules out a container's default of 64 MB, which a node would take for a full disk.
	minFreeSize = 2 << 30
)

// UseMemory collects garbage less often, and keeps temporary files in memory. Virtual time stops during an fsync, and a node
// makes at least one in every virtual second. The tests must not execute temporary files, which the mount may forbid.
func UseMemory() {
	if benchmarking() {
		return
	}
	if os.Getenv("GOGC")+os.Getenv("GOMEMLIMIT") == "" {
		debug.SetGCPercent(gcPercent)
		debug.SetMemoryLimit(memoryLimit)
	}
	if free, _ := filesystem.Free(memoryDir); free < minFreeSize || os.Getenv("TMPDIR") != "" {
		return
	}
	if probe, err := os.MkdirTemp(memoryDir, "probe"); err == nil && os.Remove(probe) == nil {
		_ = os.Setenv("TMPDIR", memoryDir) // the name is valid
	}
}

// UseOneThread runs all goroutines on one thread. Little happens at each instant of virtual time, so a second thread spends
// more time waking up and contending for locks than working. make steady and make exhaustive use several threads.
func UseOneThread() {
	if !benchmarking() && os.Getenv("GOMAXPROCS") == "" {
		runtime.GOMAXPROCS(1)
	}
}

// UseOverlap runs more parallel tests at a time than there are cores, for tests that mostly wait in real time.
func UseOverlap() {
	if flagValue("test.parallel") == flag.Lookup("test.parallel").DefValue {
		_ = flag.Set("test.parallel", strconv.Itoa(testsPerCore*runtime.GOMAXPROCS(0))) // the value is valid
	}
}

func benchmarking() bool { return flagValue("test.bench") != "" }

func flagValue(name string) string {
	if !flag.Parsed() {
		flag.Parse()
	}
	return flag.Lookup(name).Value.String()
}
