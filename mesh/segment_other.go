//go:build !unix

package mesh

import "syscall"

func limitSegments(syscall.RawConn) error { return nil }
