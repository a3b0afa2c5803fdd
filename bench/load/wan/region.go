package wan

import (
	"context"
	"encoding/binary"
	"fmt"
	"net"
	"os/exec"
	"runtime"
	"time"
)

// Interface is the name of the network interface that connects a region to the others.
const Interface = "wan0"

// Region is a network namespace with one address for clients and several for servers.
type Region struct {
	name  string
	index int
	tun   int // file descriptor

	// work receives functions to run on a thread inside the namespace. Processes started by that thread are killed when
	// the thread exits.
	work   chan func()
	exited chan struct{}
}

// openRegion starts the region's thread, which creates the namespace and stays in it.
func openRegion(name string, index int) (*Region, error) {
	r := &Region{name: name, index: index, tun: -1, work: make(chan func()), exited: make(chan struct{})}
	entered := make(chan error)
	go onOwnThread(func() {
		defer close(r.exited)
		tun, err := enter(r)
		r.tun = tun
		entered <- err
		if err != nil {
			return
		}
		for f := range r.work {
			f()
		}
	})
	if err := <-entered; err != nil {
		<-r.exited
		return nil, err
	}
	return r, nil
}

// onOwnThread calls f on a dedicated thread that exits when f returns. It never uses the main thread, because the main
// thread's namespace is reported as the namespace of the whole process.
func onOwnThread(f func()) {
	runtime.LockOSThread()
	if !onMainThread() {
		f() // the thread stays locked, so it exits with the goroutine
		return
	}
	ended := make(chan struct{})
	go func() { // runs on another thread, because the main thread is locked
		defer close(ended)
		onOwnThread(f)
	}()
	<-ended
	runtime.UnlockOSThread()
}

func (r *Region) close() {
	close(r.work)
	<-r.exited
	closeFile(r.tun)
}

// Name returns the name of the region.
func (r *Region) Name() string { return r.name }

// ClientIP returns the source address of processes in the region.
func (r *Region) ClientIP() string { return r.ip(1) }

// IPv6 returns an IPv6 address that is routed to the region. To use it, enable IPv6 in the region and add the address
// to Interface.
func (r *Region) IPv6() string {
	return fmt.Sprintf("%x:%x:%x::1", binary.BigEndian.Uint16(network6), binary.BigEndian.Uint16(network6[2:]), r.index+1)
}

// firstServer is the last byte of the first server's address.
const firstServer = 10

// MaxServers is the maximum number of servers in a region.
const MaxServers = 200

// ServerIP returns the listen address for the region's i-th server, counting from 0.
func (r *Region) ServerIP(i int) string { return r.ip(firstServer + i) }

func (r *Region) ip(host int) string {
	return fmt.Sprintf("%d.%d.%d.%d", network[0], network[1], r.index+1, host)
}

// Do calls f on a thread inside the region. Calls are serialised. Sockets that f opens remain in the region's
// namespace.
func (r *Region) Do(f func() error) error {
	err := make(chan error, 1)
	r.work <- func() { err <- f() }
	return <-err
}

// Start starts a process inside the region. The child is killed when this process exits.
func (r *Region) Start(cmd *exec.Cmd) error {
	DieWithParent(cmd)
	return r.Do(cmd.Start)
}

// dialTimeout limits Dial, which blocks other users of the region. Dial is meant for addresses inside the region, which
// respond immediately or not at all.
const dialTimeout = 2 * time.Second

// Dial connects to an IP address and port as a process inside the region would.
func (r *Region) Dial(ctx context.Context, network, addr string) (c net.Conn, err error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	err = r.Do(func() (err error) {
		c, err = new(net.Dialer).DialContext(ctx, network, addr)
		return err
	})
	return c, err
}
