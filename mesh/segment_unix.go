//go:build unix

package mesh

import "syscall"

// limitSegments sets TCP's maximum segment size. The SYN announces it, so it applies in both directions.
func limitSegments(c syscall.RawConn) error {
	return c.Control(func(fd uintptr) {
		// Some systems only allow this after connecting, and then rely on path MTU discovery.
		_ = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_MAXSEG, maxSegment)
	})
}
