package machine

import (
	"fmt"
	"math"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"
)

const gib = 1 << 30

// fake is a machine with 8 cores and 16 GiB, on which the node has PID 10 and needs 1 GiB.
type fake struct {
	t *testing.T
	*Meter
}

func newFake(t *testing.T, files map[string]string) fake {
	f := fake{t, &Meter{root: t.TempDir(), pid: 10, goMemory: func() uint64 { return gib }, cores: func() (int, int) { return 8, 8 }}}
	f.write("proc/meminfo", "MemTotal:       16777216 kB\n")
	for name, text := range files {
		f.write(name, text)
	}
	f.process(10, 1, 0, 0, 0)
	return f
}

func (f fake) write(name, text string) {
	name = filepath.Join(f.root, name)
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		f.t.Fatal(err)
	}
	if err := os.WriteFile(name, []byte(text), 0o644); err != nil {
		f.t.Fatal(err)
	}
}

// process writes a stat file, in the format of proc_pid_stat(5).
func (f fake) process(pid, parent, ticks, reapedTicks, resident int) {
	f.write(fmt.Sprintf("proc/%d/stat", pid), fmt.Sprintf("%d (a b) S %d 0 0 0 0 0 0 0 0 0 %d 0 %d 0 0 0 1 0 0 0 %d%s\n",
		pid, parent, ticks, reapedTicks, resident/os.Getpagesize(), strings.Repeat(" 0", 28)))
}

func (f fake) expect(second int64, cpu, own, memory float64) {
	f.t.Helper()
	s := f.Sample(time.Unix(second, 0))
	if math.Abs(s.CPU-cpu)+math.Abs(s.OwnCPU-own)+math.Abs(s.Memory-memory) > 1e-9 {
		f.t.Errorf("at %d s: %+v, want CPU %v, own %v, memory %v", second, s.Usage, cpu, own, memory)
	}
}

func TestChildrenCount(t *testing.T) {
	f := newFake(t, nil)
	f.expect(1, 0, 0, 1./16)
	f.process(10, 1, 200, 0, 0)
	f.process(11, 10, 400, 0, 3*gib)
	f.process(12, 1, 800, 0, 8*gib) // not ours
	f.expect(2, 6./8, 2./8, 4./16)
	// The child works for another core-second and exits.
	if err := os.RemoveAll(filepath.Join(f.root, "proc/11")); err != nil {
		t.Fatal(err)
	}
	f.process(10, 1, 300, 500, 0)
	f.expect(3, 2./8, 1./8, 1./16)
}

func TestIdleChildIsNoLoad(t *testing.T) {
	for quota, want := range map[string]float64{"max": 0, "400000": 1} {
		f := newFake(t, map[string]string{"proc/10/cgroup": "0::/\n", "sys/fs/cgroup/cpu.max": quota + " 100000\n"})
		model := func(ticks int) {
			f.write("proc/11/stat", fmt.Sprintf("11 (a) R 10 0 0 0 0 0 0 0 0 0 %d 0 0 0 0 0 1 0 0 0 %d%s %d%s\n",
				ticks, 4*gib/os.Getpagesize(), strings.Repeat(" 0", 16), schedIdle, strings.Repeat(" 0", 11)))
			f.write("proc/11/status", "RssAnon:\t1048576 kB\n")
		}
		f.expect(1, 0, 0, 1./16)
		model(400)
		f.expect(2, want, want, 2./16)
		model(800)
		f.expect(3, want, want, 2./16)
		if err := os.RemoveAll(filepath.Join(f.root, "proc/11")); err != nil {
			t.Fatal(err)
		}
		f.process(10, 1, 0, 800, 0)
		f.expect(4, 0, 0, 1./16)
	}
}

func TestCgroupLimits(t *testing.T) {
	for name, files := range map[string]map[string]string{
		"version 2, limit on the parent": {
			"proc/10/cgroup": "0::/pod/node\n", "sys/fs/cgroup/pod/node/memory.max": "max\n", "sys/fs/cgroup/pod/node/cpu.max": "max 100000\n",
			"sys/fs/cgroup/pod/memory.max": "2147483648\n", "sys/fs/cgroup/pod/cpu.max": "50000 100000\n",
		},
		"version 1, in a container": {
			"proc/10/cgroup": "4:memory:/docker/1\n2:cpu,cpuacct:/docker/1\n0::/\n", "sys/fs/cgroup/memory/memory.limit_in_bytes": "2147483648\n",
			"sys/fs/cgroup/cpu/cpu.cfs_quota_us": "50000\n", "sys/fs/cgroup/cpu/cpu.cfs_period_us": "100000\n",
		},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFake(t, files)
			f.expect(1, 0, 0, 0.5)
			f.process(10, 1, 25, 20, 0) // under a quota, children count as the node's own
			f.expect(2, 0.9, 0.9, 0.5)
			f.memory = 4 * gib // capacity.memory_mb
			f.expect(3, 0, 0, 0.25)
		})
	}
}

func TestHeapLimit(t *testing.T) {
	for s, want := range map[Sample]int64{
		{}:                                    0,
		{MemoryLimit: 1000}:                   900,
		{MemoryLimit: 1000, ChildMemory: 300}: 600,
		{MemoryLimit: 1000, ChildMemory: 950}: 250,
	} {
		if got := s.HeapLimit(); got != want {
			t.Errorf("%+v: %d, want %d", s, got, want)
		}
	}
}

func TestGoMemoryExcludesGarbage(t *testing.T) {
	const size = 64 << 20
	runtime.GC()
	before := goMemory()
	live := make([]byte, size)
	runtime.GC()
	during := goMemory()
	runtime.KeepAlive(live)
	runtime.GC()
	if after := goMemory(); during < before+size/2 || after > before+size/2 {
		t.Errorf("%d bytes before, %d with %d live, %d after", before, during, size, after)
	}
}
