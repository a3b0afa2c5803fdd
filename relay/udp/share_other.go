//go:build !linux

package udp

import "net"

// Share returns only c, because kernels other than Linux spread a single sender's datagrams across all sockets.
func Share(c *net.UDPConn, _ int) []*net.UDPConn { return []*net.UDPConn{c} }
