package main

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"runtime"
	"time"

	"golang.org/x/sys/unix"
)

const (
	// captureBufferSize holds over a second of a large meeting, because the capture competes for the CPU.
	captureBufferSize = 256 << 20
	// The kernel's struct virtio_net_hdr precedes each frame, and holds the segment size of a batched send.
	offloadHeaderSize, segmentSizeOffset = 10, 4
	ethernetHeaderSize                   = 14
)

// capture adds the datagrams in a process's network namespace to t. It fails if the kernel dropped any.
func capture(pid string, duration time.Duration, p ports, t tally) error {
	fd, err := openCapture(pid)
	if err != nil {
		return fmt.Errorf("capture packets of process %s: %w", pid, err)
	}
	defer func() { _ = unix.Close(fd) }()
	buf := make([]byte, 1<<17)
	for end := time.Now().Add(duration); time.Now().Before(end); {
		n, from, err := unix.Recvfrom(fd, buf, 0)
		if errors.Is(err, unix.EAGAIN) || errors.Is(err, unix.EINTR) {
			continue
		}
		if err != nil {
			return fmt.Errorf("read captured packet: %w", err)
		}
		device, header := from.(*unix.SockaddrLinklayer), offloadHeaderSize+ethernetHeaderSize
		if device.Hatype == unix.ARPHRD_NONE { // a TUN device
			header = offloadHeaderSize
		}
		duplicate := device.Hatype == unix.ARPHRD_LOOPBACK && device.Pkttype != unix.PACKET_OUTGOING
		if n > header && !duplicate {
			t.add(buf[header:n], int(binary.NativeEndian.Uint16(buf[segmentSizeOffset:])), p)
		}
	}
	stats, err := unix.GetsockoptTpacketStats(fd, unix.SOL_PACKET, unix.PACKET_STATISTICS)
	if err == nil && stats.Drops > 0 {
		err = fmt.Errorf("the capture lost %d packets; use a shorter -duration or an idle machine", stats.Drops)
	}
	return err
}

// openCapture returns a packet socket for all devices of a process's network namespace. It moves the calling goroutine
// into that namespace for good.
func openCapture(pid string) (fd int, err error) {
	namespace, err := os.Open("/proc/" + pid + "/ns/net")
	if err != nil {
		return 0, err
	}
	defer func() { _ = namespace.Close() }()
	runtime.LockOSThread() // the thread ends with the goroutine
	if err := unix.Setns(int(namespace.Fd()), unix.CLONE_NEWNET); err != nil {
		return 0, err
	}
	allProtocols := binary.NativeEndian.Uint16(binary.BigEndian.AppendUint16(nil, unix.ETH_P_ALL))
	fd, err = unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC, int(allProtocols))
	if err != nil {
		return 0, err
	}
	timeout := unix.NsecToTimeval(int64(100 * time.Millisecond))
	err = errors.Join(
		unix.SetsockoptInt(fd, unix.SOL_PACKET, unix.PACKET_VNET_HDR, 1),
		unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, captureBufferSize),
		unix.SetsockoptTimeval(fd, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &timeout),
	)
	if err != nil {
		_ = unix.Close(fd)
	}
	return fd, err
}
