package forward

import "golang.org/x/sys/unix"

// sendQueueSize returns the bytes of a TCP socket that are unsent or unacknowledged; see tcp(7).
func sendQueueSize(fd uintptr) (int, error) { return unix.IoctlGetInt(int(fd), unix.SIOCOUTQ) }
