//go:build amd64 || arm64

package udp

import (
	"errors"
	"net"
	"os"
	"runtime"
	"syscall"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

// kernelQueue is a socket that Go's network poller does not watch. The poller wakes a thread for every datagram that
// arrives or has been sent, even if no goroutine waits, and these wake-ups cost more than forwarding the datagram. The
// poller only watches an epoll instance, which contains a timer, and the socket while Wait asks for arrivals.
type kernelQueue struct {
	batch                *batch
	now                  func() int64
	socket, timer, epoll unwatched
	poller               syscall.RawConn

	armed    int64 // when the timer expires
	arrivals bool  // the epoll instance reports the socket
	waited   bool  // the current Wait has parked
	ready    func(uintptr) bool
	arm      func(uintptr)
}

// unwatched is a file that implements syscall.RawConn without the network poller.
type unwatched struct {
	syscall.RawConn
	file *os.File
}

func newUnwatched(fd int, name string) unwatched {
	file := os.NewFile(uintptr(fd), name) // registers fd with the poller only if it is non-blocking
	raw, _ := file.SyscallConn()          // fails only for a nil file
	return unwatched{raw, file}
}

// Write calls f until it returns true, and waits for space in the send buffer in between.
func (u unwatched) Write(f func(uintptr) bool) error {
	const closeCheckInterval = 100 // milliseconds
	for done := false; !done; {
		err := u.Control(func(fd uintptr) {
			_, _ = unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLOUT}}, closeCheckInterval)
			done = f(fd)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// newKernelQueue returns a queue for a duplicate of the socket of c, which the caller then closes.
func newKernelQueue(c *net.UDPConn, now func() int64, lost *unsent) (_ *kernelQueue, err error) {
	raw, err := c.SyscallConn()
	if err != nil {
		return nil, err
	}
	socket, timer, epoll := -1, -1, -1
	defer func() {
		for _, fd := range []int{socket, timer, epoll} {
			if err != nil && fd >= 0 {
				_ = unix.Close(fd)
			}
		}
	}()
	if e := raw.Control(func(fd uintptr) { socket, err = unix.FcntlInt(fd, unix.F_DUPFD_CLOEXEC, 0) }); e != nil || err != nil {
		return nil, errors.Join(e, err)
	}
	if timer, err = unix.TimerfdCreate(unix.CLOCK_MONOTONIC, unix.TFD_CLOEXEC); err != nil {
		return nil, err
	}
	if epoll, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err != nil {
		return nil, err
	}
	// The blocking mode is shared with c, so it is restored as soon as os.NewFile has seen it.
	err = errors.Join(unix.EpollCtl(epoll, unix.EPOLL_CTL_ADD, timer, &unix.EpollEvent{Events: unix.EPOLLIN}),
		unix.SetNonblock(epoll, true), unix.SetNonblock(socket, false))
	if err != nil {
		return nil, err
	}
	q := &kernelQueue{now: now, armed: Forever}
	q.socket, q.timer, q.epoll = newUnwatched(socket, "udp"), newUnwatched(timer, "timer"), newUnwatched(epoll, "epoll")
	_ = unix.SetNonblock(socket, true)
	q.poller, q.ready, q.arm = q.epoll.RawConn, q.isReady, q.setTimer
	q.batch = newRawBatch(q.socket, now, lost)
	// Most of the read buffer is never touched. In Go's heap, all of it would count as live and raise the heap's goal.
	if buf, err := unix.Mmap(-1, 0, readBufferSize, unix.PROT_READ|unix.PROT_WRITE, unix.MAP_PRIVATE|unix.MAP_ANON); err == nil {
		_ = unix.Madvise(buf, unix.MADV_NOHUGEPAGE)
		q.batch.in.use(buf)
		runtime.AddCleanup(q, func(buf []byte) { _ = unix.Munmap(buf) }, buf) // a loop may still be reading when the port closes
	}
	return q, nil
}

func (q *kernelQueue) Poll(in []Datagram) (n int, more bool, err error) { return q.batch.in.poll(in) }
func (q *kernelQueue) Write(ms []Message)                               { q.batch.write(ms) }

func (q *kernelQueue) Wake() { _ = q.epoll.file.SetReadDeadline(time.Unix(1, 0)) }

func (q *kernelQueue) Wait(until int64, arrivals bool) error {
	if arrivals != q.arrivals {
		if err := q.watch(arrivals); err != nil {
			return err
		}
	}
	if until != q.armed {
		q.armed = until
		if err := q.timer.Control(q.arm); err != nil {
			return err
		}
	}
	q.waited = false
	err := q.poller.Read(q.ready)
	if errors.Is(err, os.ErrDeadlineExceeded) {
		return q.epoll.file.SetReadDeadline(time.Time{})
	}
	return err
}

// watch adds the socket to the epoll instance, or removes it.
func (q *kernelQueue) watch(arrivals bool) (err error) {
	op := unix.EPOLL_CTL_DEL
	if q.arrivals = arrivals; arrivals {
		op = unix.EPOLL_CTL_ADD
	}
	closed := q.epoll.Control(func(epoll uintptr) {
		closed := q.socket.Control(func(socket uintptr) {
			err = unix.EpollCtl(int(epoll), op, int(socket), &unix.EpollEvent{Events: unix.EPOLLIN})
		})
		err = errors.Join(err, closed)
	})
	return errors.Join(err, closed)
}

// setTimer also clears an earlier expiry. Go's own timers are not used, because the poller rounds them to milliseconds
// and wakes twice for each.
func (q *kernelQueue) setTimer(fd uintptr) {
	var t unix.ItimerSpec // zero stops the timer
	if q.armed != Forever {
		t.Value = unix.NsecToTimespec(max(q.armed-q.now(), 1))
	}
	_, _, _ = syscall.RawSyscall6(unix.SYS_TIMERFD_SETTIME, fd, 0, uintptr(unsafe.Pointer(&t)), 0, 0, 0)
}

// isReady is called before the goroutine parks, because the poller only reports changes, and again when it wakes.
func (q *kernelQueue) isReady(epoll uintptr) bool {
	if q.waited {
		return true
	}
	q.waited = true
	var event unix.EpollEvent
	n, _, errno := syscall.RawSyscall6(unix.SYS_EPOLL_PWAIT, epoll, uintptr(unsafe.Pointer(&event)), 1, 0, 0, 0)
	return n > 0 || errno != 0
}

func (q *kernelQueue) close() error {
	return errors.Join(q.epoll.file.Close(), q.timer.file.Close(), q.socket.file.Close())
}
