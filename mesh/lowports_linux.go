package mesh

import (
	"runtime"

	"golang.org/x/sys/unix"
)

// withLowPorts calls open with CAP_NET_BIND_SERVICE raised, if the capability is in the process's permitted set, so
// that open can bind ports below 1024. In a container, a non-root program can only get this capability from its
// executable (setcap cap_net_bind_service=p) and must raise it itself. With =ep the kernel would raise it
// automatically, but would refuse to start the program in containers that drop all capabilities.
func withLowPorts(open func()) {
	runtime.LockOSThread() // capabilities are per thread
	defer runtime.UnlockOSThread()
	const capability = 1 << unix.CAP_NET_BIND_SERVICE
	header := unix.CapUserHeader{Version: unix.LINUX_CAPABILITY_VERSION_3}
	var sets [2]unix.CapUserData // 32 capabilities per element
	if unix.Capget(&header, &sets[0]) == nil && sets[0].Permitted&capability != 0 && sets[0].Effective&capability == 0 {
		before := sets
		sets[0].Effective |= capability
		if unix.Capset(&header, &sets[0]) == nil {
			defer func() { _ = unix.Capset(&header, &before[0]) }()
		}
	}
	open()
}
