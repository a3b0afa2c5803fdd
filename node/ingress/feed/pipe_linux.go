package feed

import (
	"syscall"

	"golang.org/x/sys/unix"
)

// rawPipeSize saves most of the context switches that raw video causes with the default of 64 KiB. Linux allows a user 64 MiB
// in all.
const rawPipeSize = 512 << 10

// growPipe is best effort.
func growPipe(pipe any) {
	if file, ok := pipe.(syscall.Conn); ok {
		if conn, err := file.SyscallConn(); err == nil {
			_ = conn.Control(func(fd uintptr) { _, _ = unix.FcntlInt(fd, unix.F_SETPIPE_SZ, rawPipeSize) })
		}
	}
}
