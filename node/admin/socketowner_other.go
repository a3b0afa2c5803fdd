//go:build !linux

package admin

import "net"

func socketOwner(net.Conn) (uid uint32, err error) { return 0, errNoSocketOwners }
