package machine

import (
	"os"
	"path"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/prometheus/procfs"
)

// limits are the resources available to a process. A memory of 0 is unknown.
type limits struct {
	cores  float64
	memory uint64
	// quotaGroup is the path of the cgroup that limits cores, if one does.
	quotaGroup string
}

// restrict lowers l to the limits of the process's cgroups, version 1 or 2, and of their ancestors. In a container the
// mount may show only the container's own cgroup, at its root, which the walk also reaches.
func (l *limits) restrict(mount string, groups []procfs.Cgroup) {
	for _, g := range groups {
		for at := path.Join("/", g.Path); ; at = path.Dir(at) {
			switch {
			case g.HierarchyID == 0:
				l.restrictMemory(numbers(mount, at, "memory.max"))
				l.restrictMemory(numbers(mount, at, "memory.high"))
				l.restrictCores(at, numbers(mount, at, "cpu.max"))
			case slices.Contains(g.Controllers, "memory"):
				l.restrictMemory(numbers(mount, "memory", at, "memory.limit_in_bytes"))
			case slices.Contains(g.Controllers, "cpu"):
				l.restrictCores(at, append(numbers(mount, "cpu", at, "cpu.cfs_quota_us"), numbers(mount, "cpu", at, "cpu.cfs_period_us")...))
			}
			if at == "/" {
				break
			}
		}
	}
}

func (l *limits) restrictMemory(bytes []uint64) {
	if len(bytes) == 1 && (l.memory == 0 || bytes[0] < l.memory) {
		l.memory = bytes[0]
	}
}

// restrictCores takes a quota and its period.
func (l *limits) restrictCores(group string, quota []uint64) {
	if len(quota) != 2 {
		return
	}
	if cores := float64(quota[0]) / float64(quota[1]); cores < l.cores {
		l.cores, l.quotaGroup = cores, group
	}
}

// numbers returns the positive numbers in a file. It skips "max" and -1, which mean that there is no limit.
func numbers(file ...string) (out []uint64) {
	b, _ := os.ReadFile(filepath.Join(file...)) // a missing file sets no limit
	for field := range strings.FieldsSeq(string(b)) {
		if n, err := strconv.ParseUint(field, 10, 63); err == nil && n > 0 {
			out = append(out, n)
		}
	}
	return out
}
