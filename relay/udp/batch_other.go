//go:build !linux || (!amd64 && !arm64)

package udp

import "net"

// batch only exists on Linux.
type batch struct{}

func newBatch(*net.UDPConn, func() int64, *unsent) *batch { return nil }

func (*batch) read([]Datagram) (int, error) { return 0, net.ErrClosed }
func (*batch) write([]Message)              {}

func newKernelPort(net.PacketConn, int, func() int64, *fallbacks) *Port { return nil }
