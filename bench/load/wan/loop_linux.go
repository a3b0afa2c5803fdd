package wan

import (
	"errors"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	// readBatch is the maximum number of packets read from one region before moving on to the next.
	readBatch = 64
	// earlyDelivery is how early a packet may be delivered, so that one loop iteration can deliver several.
	earlyDelivery = 100 * time.Microsecond
	// cpuSampleInterval is the number of loop iterations between readings of the thread's CPU time.
	cpuSampleInterval = 256
	// lateThreshold is the extra delay above which a delivery counts as late.
	lateThreshold = 2 * time.Millisecond
	// nice is the loop's nice value if real-time scheduling is not permitted.
	nice = -10
	// monitorSlack is how late the timers of the runtime's monitor may fire. It is below the monitor's longest sleep.
	monitorSlack = 5 * time.Millisecond
)

// loop forwards packets between the TUN devices on a single thread.
type loop struct {
	router *router
	tuns   []int
	stop   [2]int // a pipe; closing its write end stops the loop
	wg     sync.WaitGroup

	cpuTime                atomic.Int64
	packets, late, refused atomic.Uint64
}

func startLoop(r *router, regions []*Region) (*loop, error) {
	l := &loop{router: r}
	if err := unix.Pipe2(l.stop[:], unix.O_CLOEXEC|unix.O_NONBLOCK); err != nil {
		return nil, err
	}
	for _, r := range regions {
		l.tuns = append(l.tuns, r.tun)
	}
	l.wg.Go(func() { onOwnThread(l.run) })
	return l, nil
}

func (l *loop) close() {
	closeFile(l.stop[1])
	l.wg.Wait()
	closeFile(l.stop[0])
}

func (l *loop) load() Load {
	return Load{
		Processor: time.Duration(l.cpuTime.Load()), Packets: l.packets.Load(), Late: l.late.Load(), Refused: l.refused.Load(),
	}
}

func (l *loop) run() {
	raisePriority()
	slowMonitor()
	start := time.Now()
	fds := make([]unix.PollFd, 0, len(l.tuns)+1)
	for _, fd := range append(l.tuns[:len(l.tuns):len(l.tuns)], l.stop[0]) {
		fds = append(fds, unix.PollFd{Fd: int32(fd), Events: unix.POLLIN})
	}
	buf := make([]byte, 1<<16)
	for iteration := 0; ; iteration++ {
		now := time.Since(start)
		next := l.router.deliver(int64(now+earlyDelivery), func(p packet) { l.write(p, now) })
		if pause := l.router.resolution.Load(); pause > 0 {
			t := unix.NsecToTimespec(pause)
			_ = unix.Nanosleep(&t, nil) // an interruption only shortens it
		}
		var timeout *unix.Timespec
		if next >= 0 {
			t := unix.NsecToTimespec(max(next-int64(time.Since(start)), 0))
			timeout = &t
		}
		if _, err := unix.Ppoll(fds, timeout, nil); err != nil && !errors.Is(err, unix.EINTR) {
			return // happens only with invalid arguments
		}
		if fds[len(l.tuns)].Revents != 0 {
			return
		}
		for i := range l.tuns {
			if fds[i].Revents != 0 {
				l.read(i, buf, start)
			}
		}
		if iteration%cpuSampleInterval == 0 {
			l.sampleCPU()
		}
	}
}

// raisePriority schedules this thread ahead of the nodes and participants, because any scheduling delay would look like
// network latency. The thread uses little CPU. Without the required privileges, the emulation still works but is less
// accurate.
func raisePriority() {
	const self, schedFIFO = 0, 1 // sched(7)
	attr := unix.SchedAttr{Size: unix.SizeofSchedAttr, Policy: schedFIFO, Priority: 1}
	if unix.SchedSetAttr(self, &attr, 0) != nil {
		_ = unix.Setpriority(unix.PRIO_PROCESS, unix.Gettid(), nice)
	}
}

// slowMonitor gives the Go runtime's monitor thread (sysmon), which is the first that a process creates, a long timer
// slack. The loop never yields, so sysmon retakes its scheduler slot every 10 ms, and then wakes up every 20 µs for a
// while. Setting the slack needs privileges. If it fails, the emulation stays correct and only takes more CPU time.
func slowMonitor() {
	threads, err := os.Open("/proc/self/task")
	if err != nil {
		return
	}
	defer threads.Close()
	if ids, _ := threads.Readdirnames(2); len(ids) == 2 { // in the order of their creation
		_ = os.WriteFile("/proc/"+ids[1]+"/timerslack_ns", strconv.AppendInt(nil, int64(monitorSlack), 10), 0)
	}
}

// transfer reads or writes a packet. It does not notify the runtime, because a TUN device never blocks.
func transfer(call uintptr, tun int, b []byte) (n int, ok bool) {
	size, _, errno := unix.RawSyscall(call, uintptr(tun), uintptr(unsafe.Pointer(unsafe.SliceData(b))), uintptr(len(b)))
	return int(size), errno == 0
}

func (l *loop) read(region int, buf []byte, start time.Time) {
	for range readBatch {
		n, ok := transfer(unix.SYS_READ, l.tuns[region], buf)
		if !ok {
			return
		}
		l.router.route(int64(time.Since(start)), region, buf[:n])
	}
}

func (l *loop) write(p packet, now time.Duration) {
	l.packets.Add(1)
	if now-time.Duration(p.at) > lateThreshold {
		l.late.Add(1)
	}
	if _, ok := transfer(unix.SYS_WRITE, l.tuns[p.to], p.data); !ok {
		l.refused.Add(1)
	}
}

func (l *loop) sampleCPU() {
	var u unix.Rusage
	if unix.Getrusage(unix.RUSAGE_THREAD, &u) == nil {
		l.cpuTime.Store(u.Utime.Nano() + u.Stime.Nano())
	}
}
