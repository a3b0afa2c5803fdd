package loadtest

import (
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// syncGate emulates a disk that pauses, by holding the calls of fsync and fdatasync (see seccomp_unotify(2)). Freezing
// a real file system would need root and a block device.
type syncGate struct {
	listener    uintptr      // file descriptor
	pausedUntil atomic.Int64 // Unix ns
	closed      atomic.Bool
	wg          sync.WaitGroup
}

// install applies the gate to the calling thread, which must be locked, and to the processes that it starts.
func (g *syncGate) install() error {
	filter := []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS}, // the number of the system call
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_FSYNC, Jt: 2},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: unix.SYS_FDATASYNC, Jt: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_USER_NOTIF},
	}
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	fd, _, errno := unix.Syscall(unix.SYS_SECCOMP, unix.SECCOMP_SET_MODE_FILTER, unix.SECCOMP_FILTER_FLAG_NEW_LISTENER,
		uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return errno
	}
	g.listener = fd
	g.wg.Go(g.serve)
	return nil
}

func (g *syncGate) serve() {
	for !g.closed.Load() {
		waiting := []unix.PollFd{{Fd: int32(g.listener), Events: unix.POLLIN}}
		_, _ = unix.Poll(waiting, int(pollInterval.Milliseconds()))
		switch {
		case time.Now().UnixNano() < g.pausedUntil.Load():
			time.Sleep(pollInterval)
		case waiting[0].Revents&unix.POLLIN != 0:
			g.release()
		}
	}
}

// release lets one call continue. Both steps fail if a signal has interrupted that call, which then starts again.
func (g *syncGate) release() {
	var call struct { // struct seccomp_notif
		id uint64
		_  [72]byte
	}
	_, _, _ = unix.Syscall(unix.SYS_IOCTL, g.listener, unix.SECCOMP_IOCTL_NOTIF_RECV, uintptr(unsafe.Pointer(&call)))
	answer := struct { // struct seccomp_notif_resp
		id    uint64
		_     [12]byte
		flags uint32
	}{id: call.id, flags: unix.SECCOMP_USER_NOTIF_FLAG_CONTINUE}
	_, _, _ = unix.Syscall(unix.SYS_IOCTL, g.listener, unix.SECCOMP_IOCTL_NOTIF_SEND, uintptr(unsafe.Pointer(&answer)))
}

func (g *syncGate) pause(d time.Duration) { g.pausedUntil.Store(time.Now().Add(d).UnixNano()) }

// close makes all further calls fail, so the processes must have exited.
func (g *syncGate) close() {
	g.closed.Store(true)
	g.wg.Wait()
	_ = unix.Close(int(g.listener))
}
