// Package machine measures how much of its machine, or of its cgroup, a node and its ffmpeg processes use. It reads
// /proc and /sys, and measures only the Go heap on systems that lack them.
package machine

import (
	"os"
	"path/filepath"
	"runtime"
	"runtime/metrics"
	"time"

	"github.com/prometheus/procfs"

	"maille/node/limits/overload"
)

// ticksPerSecond is USER_HZ, the unit of CPU times in /proc. It is 100 on all platforms.
const ticksPerSecond = 100

// schedIdle is SCHED_IDLE, the policy of a process that only gets CPU time which no other wants.
const schedIdle = 5

// Sample is one measurement.
type Sample struct {
	overload.Usage
	// MemoryLimit is the memory available in bytes, or 0 if it is unknown. ChildMemory is that of the child processes.
	MemoryLimit, ChildMemory uint64
	// Cores is the capacity that OwnCPU is a fraction of.
	Cores float64
	// CPUPool is equal for processes that compete for the same CPU time.
	CPUPool uint64
}

// Meter measures one process and its children. It is not safe for concurrent use.
type Meter struct {
	root     string
	pid      int
	memory   uint64
	hostname string
	// These functions are replaced in tests.
	goMemory func() uint64
	cores    func() (machine, goMax int)

	isChild map[int]bool // by PID, so that the stat file of an unrelated process is read only once
	own     uint         // ticks at the last sample
	total   uint
	idle    map[int]uint // ticks of the children under SCHED_IDLE, by PID
	at      time.Time
}

// NewMeter returns a Meter for this process. memory is its memory limit in bytes. If it is 0, the limit of the cgroup or
// the size of the machine is used.
func NewMeter(memory uint64) *Meter {
	hostname, _ := os.Hostname() // if it is unknown, more processes share a CPUPool
	return &Meter{
		root: "/", pid: os.Getpid(), memory: memory, hostname: hostname, goMemory: goMemory,
		cores: func() (int, int) { return runtime.NumCPU(), runtime.GOMAXPROCS(0) },
	}
}

// Sample returns the current memory usage, and the CPU usage since the previous call. It reads the limits each time,
// because a container can be resized while it runs.
func (m *Meter) Sample(now time.Time) Sample {
	_, goMax := m.cores()
	s := Sample{MemoryLimit: m.memory, Cores: float64(goMax), CPUPool: PoolID(m.hostname)}
	if proc, err := procfs.NewFS(filepath.Join(m.root, "proc")); err == nil {
		m.sampleProc(proc, now, &s)
	}
	if s.MemoryLimit > 0 {
		s.Memory = min(1, float64(m.goMemory()+s.ChildMemory)/float64(s.MemoryLimit))
	}
	return s
}

func (m *Meter) sampleProc(proc procfs.FS, now time.Time, s *Sample) {
	self, err := proc.Proc(m.pid)
	if err != nil {
		return
	}
	stat, err := self.Stat()
	if err != nil {
		return
	}
	cpus, _ := m.cores()
	available := limits{cores: float64(cpus)}
	if info, err := proc.Meminfo(); err == nil && info.MemTotalBytes != nil {
		available.memory = *info.MemTotalBytes
	}
	groups, _ := self.Cgroups() // without cgroups, the machine is the limit
	available.restrict(filepath.Join(m.root, "sys/fs/cgroup"), groups)
	if s.MemoryLimit == 0 {
		s.MemoryLimit = available.memory
	}
	s.Cores, s.CPUPool = min(s.Cores, available.cores), m.cpuPool(self, available.quotaGroup)

	own := stat.UTime + stat.STime
	total := own + uint(stat.CUTime+stat.CSTime) // children that have exited
	idle, spare := make(map[int]uint), uint(0)
	for _, child := range m.children(proc) {
		used := child.UTime + child.STime
		total += used
		s.ChildMemory += memoryOf(proc, child)
		if child.Policy == schedIdle {
			idle[child.PID], spare = used, spare+used-min(used, m.idle[child.PID])
		}
	}
	total = max(total, m.total) // a child that exits between the two reads is counted by the next sample
	used, underQuota := total-m.total, available.cores < float64(cpus)
	if !underQuota { // the time of an idle child, such as the minutes model, is still available to meetings
		used -= min(spare, used)
	}
	if ticks := now.Sub(m.at).Seconds() * ticksPerSecond; !m.at.IsZero() && ticks > 0 {
		s.OwnCPU = min(1, float64(own-m.own)/ticks/s.Cores)
		s.CPU = min(1, max(s.OwnCPU, float64(used)/ticks/available.cores))
		if underQuota { // a used-up quota pauses the whole cgroup, whatever the priorities in it
			s.OwnCPU = s.CPU
		}
	}
	m.own, m.total, m.idle, m.at = own, total, idle, now
}

// memoryOf omits the mapped files of an idle child, such as a model's weights. Linux reclaims them when meetings need
// the memory, which only slows that child.
func memoryOf(proc procfs.FS, child procfs.ProcStat) uint64 {
	if child.Policy != schedIdle {
		return uint64(child.ResidentMemory())
	}
	p, err := proc.Proc(child.PID)
	if err != nil { // it has exited
		return 0
	}
	status, _ := p.NewStatus() // likewise
	return status.RssAnon
}

// children returns the direct children of the process. It scans /proc because the children file is missing from
// kernels built without CONFIG_PROC_CHILDREN.
func (m *Meter) children(proc procfs.FS) (out []procfs.ProcStat) {
	all, _ := proc.AllProcs()
	isChild := make(map[int]bool, len(all))
	for _, p := range all {
		child, seen := m.isChild[p.PID]
		if child || !seen {
			stat, err := p.Stat()
			if child = err == nil && stat.PPID == m.pid; child {
				out = append(out, stat)
			}
		}
		isChild[p.PID] = child
	}
	m.isChild = isChild
	return out
}

// goMemory returns the bytes that the Go runtime could not give back. The resident size would overstate this, because
// garbage accumulates until the heap reaches its soft limit.
func goMemory() uint64 {
	s := []metrics.Sample{
		{Name: "/memory/classes/total:bytes"},
		{Name: "/gc/heap/live:bytes"},
		{Name: "/memory/classes/heap/objects:bytes"},
		{Name: "/memory/classes/heap/free:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
	}
	metrics.Read(s)
	return s[0].Value.Uint64() + s[1].Value.Uint64() - s[2].Value.Uint64() - s[3].Value.Uint64() - s[4].Value.Uint64()
}

// HeapLimit returns the soft memory limit for the Go runtime, or 0 if the memory limit is unknown. It leaves a tenth of
// the memory to socket buffers and the page cache, and the rest of what ffmpeg needs to ffmpeg. It never falls below a
// quarter, because the garbage collector would then run continuously.
func (s Sample) HeapLimit() int64 {
	limit := int64(s.MemoryLimit)
	return max(limit/10*9-int64(s.ChildMemory), limit/4)
}
