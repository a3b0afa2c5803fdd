package machine

import (
	"testing"
	"time"
)

func TestCPUPool(t *testing.T) {
	type process struct{ kernel, hostname, cpus, group, quotaGroup string }
	pool := func(p process) uint64 {
		f := newFake(t, map[string]string{
			"proc/sys/kernel/random/boot_id": p.kernel, "proc/10/status": "Cpus_allowed_list:\t" + p.cpus + "\n", "proc/10/cgroup": "0::" + p.group + "\n",
		})
		if f.hostname = p.hostname; p.quotaGroup != "" {
			f.write("sys/fs/cgroup"+p.quotaGroup+"/cpu.max", "50000 100000\n")
		}
		return f.Sample(time.Unix(1, 0)).CPUPool
	}
	for _, tt := range []struct {
		name   string
		a, b   process
		shared bool
	}{
		{"containers without quotas", process{"k", "a", "0-7", "/a", ""}, process{"k", "b", "0-7", "/b", ""}, true},
		{"one quota for both", process{"k", "h", "0-7", "/ci/a", "/ci"}, process{"k", "h", "0-7", "/ci/b", "/ci"}, true},
		{"two machines", process{"k", "h", "0-7", "/", ""}, process{"l", "h", "0-7", "/", ""}, false},
		{"separate cores", process{"k", "h", "0-3", "/", ""}, process{"k", "h", "4-7", "/", ""}, false},
		{"services with quotas", process{"k", "h", "0-7", "/a", "/a"}, process{"k", "h", "0-7", "/b", "/b"}, false},
		{"containers with quotas", process{"k", "a", "0-7", "/", "/"}, process{"k", "b", "0-7", "/", "/"}, false},
	} {
		if shared := pool(tt.a) == pool(tt.b); shared != tt.shared {
			t.Errorf("%s: shared = %t", tt.name, shared)
		}
	}
}
