package forward

import "golang.org/x/sys/unix"

// sendQueueSize returns the bytes of a TCP socket that are unsent or unacknowledged; see getsockopt(2).
func sendQueueSize(fd uintptr) (int, error) {
	return unix.GetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_NWRITE)
}
