package mediaio

import (
	"os"
	"unsafe"

	"golang.org/x/sys/unix"
)

// Watcher finds out with one system call which of many sockets have received a datagram. It is meant for sockets that
// are usually empty, because each arrival costs the sending process a little CPU time, though no wake-up. It is not
// safe for concurrent use. The zero value is ready to use.
type Watcher struct {
	epoll   int
	open    bool
	pending []bool // by descriptor
	events  [256]unix.EpollEvent
}

// Add watches a socket until it is released.
func (w *Watcher) Add(s *Socket) (err error) {
	if !w.open {
		if w.epoll, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC); err != nil {
			return os.NewSyscallError("epoll_create1", err)
		}
		w.open = true
	}
	w.pending = append(w.pending, make([]bool, max(s.fd+1-len(w.pending), 0))...)
	event := unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLET, Fd: int32(s.fd)}
	return os.NewSyscallError("epoll_ctl", unix.EpollCtl(w.epoll, unix.EPOLL_CTL_ADD, s.fd, &event))
}

// Poll collects the arrivals since the last call. It never blocks.
func (w *Watcher) Poll() {
	for full := w.open; full; {
		n, _, errno := unix.RawSyscall6(unix.SYS_EPOLL_PWAIT, uintptr(w.epoll), uintptr(unsafe.Pointer(&w.events)),
			uintptr(len(w.events)), 0, 0, 0)
		if errno != 0 {
			return // the arrivals remain for the next call
		}
		for _, e := range w.events[:n] {
			w.pending[e.Fd] = true
		}
		full = int(n) == len(w.events)
	}
}

// Take reports whether Poll has found an arrival on a watched socket. The caller must then read all its datagrams.
func (w *Watcher) Take(s *Socket) (pending bool) {
	pending, w.pending[s.fd] = w.pending[s.fd], false
	return pending
}

// Close stops watching.
func (w *Watcher) Close() {
	if w.open {
		w.open = false
		_ = unix.Close(w.epoll)
	}
}
