package machine

import (
	"fmt"
	"hash/fnv"
	"os"
	"path/filepath"

	"github.com/prometheus/procfs"
)

// PoolID returns a value for Sample.CPUPool that depends only on its arguments. It is never 0.
func PoolID(parts ...any) uint64 {
	h := fnv.New64a()
	fmt.Fprintln(h, parts...)
	return max(h.Sum64(), 1)
}

// cpuPool identifies the kernel, the CPUs that the process may use, and the cgroup whose quota limits it, if any. Every
// container sees its own cgroup as the root, so the host name distinguishes them.
func (m *Meter) cpuPool(self procfs.Proc, quotaGroup string) uint64 {
	kernel, err := os.ReadFile(filepath.Join(m.root, "proc/sys/kernel/random/boot_id"))
	if err != nil {
		kernel = []byte(m.hostname)
	}
	if quotaGroup != "" {
		quotaGroup = m.hostname + quotaGroup
	}
	status, _ := self.NewStatus() // without it, all processes count as using the same CPUs
	return PoolID(kernel, status.CpusAllowedList, quotaGroup)
}
