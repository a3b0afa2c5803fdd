//go:build amd64 || arm64

package udp

import (
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"

	"golang.org/x/net/bpf"
	"golang.org/x/sys/unix"
)

// newKernelPort returns a port with a socket for each queue. It returns nil, and leaves c as it was, if c is not a
// kernel socket or the system refuses something that the port needs. It records refusals in f.
func newKernelPort(c net.PacketConn, n int, now func() int64, f *fallbacks) *Port {
	first, ok := c.(*net.UDPConn)
	if !ok {
		return nil
	}
	if raw, err := first.SyscallConn(); err == nil {
		_ = raw.Control(func(fd uintptr) { f.set(featureGSO, checkGSO(fd)) })
	}
	conns, failure := share(first, n)
	var queues []*kernelQueue
	p := &Port{local: c.LocalAddr(), unsent: new(unsent)}
	p.close = func() (err error) {
		for _, q := range queues {
			err = errors.Join(err, q.close())
		}
		return err
	}
	for _, conn := range conns {
		if q, err := newKernelQueue(conn, now, p.unsent); err == nil {
			queues, p.Queues = append(queues, q), append(p.Queues, q)
		} else {
			failure = err
		}
		if conn != first {
			_ = conn.Close()
		}
	}
	if failure == nil {
		failure = steer(queues[0].socket, n, 1)
	}
	if f.set(featureSteering, failure); failure != nil {
		_ = p.close()
		return nil
	}
	_ = first.Close()
	p.steer = func(active int) { f.set(featureSteering, steer(queues[0].socket, n, active)) } // on failure, the old program still works
	return p
}

// steer makes the kernel choose among the first active of n sockets, which it numbers in the order of binding.
func steer(raw syscall.RawConn, n, active int) error {
	if n == 1 {
		return nil
	}
	program, err := bpf.Assemble(steeringProgram(n, active))
	if err != nil {
		return err
	}
	filter := make([]unix.SockFilter, len(program))
	for i, in := range program {
		filter[i] = unix.SockFilter{Code: in.Op, Jt: in.Jt, Jf: in.Jf, K: in.K}
	}
	if e := raw.Control(func(fd uintptr) {
		err = unix.SetsockoptSockFprog(int(fd), unix.SOL_SOCKET, unix.SO_ATTACH_REUSEPORT_CBPF, &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]})
	}); e != nil {
		return e
	}
	return err
}

// steeringProgram computes Slot(sender, n) % active in classic BPF, which needs no privileges. A sender that uses IP
// options or extension headers gets another slot than Slot's, but always the same one.
func steeringProgram(n, active int) []bpf.Instruction {
	const header = 0xfff00000 // SKF_NET_OFF: offsets from here address the IP header
	return []bpf.Instruction{
		bpf.LoadAbsolute{Off: header, Size: 1},
		bpf.JumpIf{Cond: bpf.JumpGreaterOrEqual, Val: 6 << 4, SkipTrue: 4}, // IP version
		bpf.LoadAbsolute{Off: header + 12, Size: 4},                        // IPv4 source address
		bpf.TAX{},
		bpf.LoadAbsolute{Off: header + 20, Size: 2}, // source port
		bpf.Jump{Skip: 3},
		bpf.LoadAbsolute{Off: header + 20, Size: 4}, // end of the IPv6 source address
		bpf.TAX{},
		bpf.LoadAbsolute{Off: header + 40, Size: 2}, // source port
		bpf.ALUOpX{Op: bpf.ALUOpXor},
		bpf.ALUOpConstant{Op: bpf.ALUOpMul, Val: slotFactor},
		bpf.ALUOpConstant{Op: bpf.ALUOpShiftRight, Val: 16},
		bpf.ALUOpConstant{Op: bpf.ALUOpMod, Val: uint32(n)},
		bpf.ALUOpConstant{Op: bpf.ALUOpMod, Val: uint32(active)},
		bpf.RetA{},
	}
}

// share returns c and n-1 additional sockets bound to the same address, or fewer and an error.
//
// c must have been bound without SO_REUSEPORT, so that binding a port that is already in use fails. share sets the
// option afterwards, and from then on only processes of the same user can bind the port.
func share(c *net.UDPConn, n int) ([]*net.UDPConn, error) {
	all := []*net.UDPConn{c}
	if n == 1 {
		return all, nil
	}
	network, err := shareable(c)
	if err != nil {
		return all, err
	}
	open := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error { return reuse(raw) }}
	for len(all) < n {
		more, err := open.ListenPacket(context.Background(), network, c.LocalAddr().String())
		if err != nil {
			return all, err
		}
		all = append(all, more.(*net.UDPConn))
	}
	return all, nil
}

// shareable allows other sockets to bind to c's address, and returns the network name that they must use.
func shareable(c *net.UDPConn) (network string, err error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return "", err
	}
	network = "udp4"
	if e := raw.Control(func(fd uintptr) {
		name, e := unix.Getsockname(int(fd))
		if e != nil {
			err = e
			return
		}
		if _, six := name.(*unix.SockaddrInet6); six {
			network = "udp"
			if only, _ := unix.GetsockoptInt(int(fd), unix.IPPROTO_IPV6, unix.IPV6_V6ONLY); only != 0 {
				network = "udp6"
			}
		}
	}); e != nil {
		return "", e
	}
	if err != nil {
		return "", err
	}
	return network, reuse(raw)
}

func reuse(raw syscall.RawConn) (err error) {
	if e := raw.Control(func(fd uintptr) {
		err = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_REUSEPORT, 1)
	}); e != nil {
		return e
	}
	if err != nil {
		return fmt.Errorf("SO_REUSEPORT: %w", err)
	}
	return nil
}
