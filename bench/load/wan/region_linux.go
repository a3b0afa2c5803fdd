package wan

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

const (
	tunDevice = "/dev/net/tun"
	// tunQueue is how many packets can be queued while this process is not scheduled: 100 ms of full-size packets at 1
	// Gbit/s. With the default of 500, keyframe bursts are dropped on a busy machine.
	tunQueue = 8192
	// defaultTimerSlack is that of Linux, in ns.
	defaultTimerSlack = 50_000
)

func onMainThread() bool { return unix.Gettid() == os.Getpid() }

func closeFile(fd int) { _ = unix.Close(fd) }

// DieWithParent makes the kernel kill the process when the thread that started it exits.
func DieWithParent(cmd *exec.Cmd) {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.Pdeathsig = syscall.SIGKILL
}

// enter moves this thread into a new network namespace, and returns the TUN device that connects it to the other
// regions.
func enter(r *Region) (int, error) {
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		return -1, unavailable("creating a network namespace", err)
	}
	// The region's processes inherit this thread's timer slack, which it may have inherited from slowMonitor's thread.
	if err := unix.Prctl(unix.PR_SET_TIMERSLACK, defaultTimerSlack, 0, 0, 0); err != nil {
		return -1, unavailable("setting the timer slack", err)
	}
	fd, err := unix.Open(tunDevice, unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		return -1, unavailable(tunDevice, err)
	}
	if err := setUp(fd, r); err != nil {
		closeFile(fd)
		return -1, err
	}
	return fd, nil
}

func setUp(fd int, r *Region) error {
	req, err := unix.NewIfreq(Interface)
	if err != nil {
		return err
	}
	req.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, req); err != nil {
		return unavailable("creating a TUN device", err)
	}
	// Disable IPv6, or clients would offer unreachable IPv6 candidates. The file does not exist on kernels without
	// IPv6.
	err = os.WriteFile("/proc/sys/net/ipv6/conf/all/disable_ipv6", []byte("1"), 0)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return unavailable("disabling IPv6", err)
	}
	// Route the region's whole address range as local. Servers can then bind to their addresses without each needing an
	// interface, and clients offer only the client address as a candidate.
	return ip(
		"link set lo up",
		fmt.Sprintf("link set %s up mtu 1500 txqueuelen %d", Interface, tunQueue),
		fmt.Sprintf("address add %s/32 dev %s", r.ClientIP(), Interface),
		fmt.Sprintf("route add local %s/24 dev lo src %s", r.ip(0), r.ClientIP()),
		fmt.Sprintf("route add %d.%d.0.0/16 dev %s src %s", network[0], network[1], Interface, r.ClientIP()),
	)
}

func unavailable(what string, err error) error {
	hint := ""
	switch {
	case errors.Is(err, fs.ErrPermission):
		hint = "; run as root, or test running nodes with --target"
	case errors.Is(err, fs.ErrNotExist), errors.Is(err, unix.ENODEV):
		hint = "; load the module with:  modprobe tun"
	}
	return fmt.Errorf("%w: %s: %w%s", ErrUnavailable, what, err, hint)
}

// ip runs a batch of ip(8) commands.
func ip(lines ...string) error {
	cmd := exec.Command("ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(strings.Join(lines, "\n") + "\n")
	out, err := cmd.CombinedOutput()
	if errors.Is(err, exec.ErrNotFound) {
		return fmt.Errorf("%w: the ip command was not found; install it with:  apt-get install iproute2", ErrUnavailable)
	}
	if err != nil {
		return fmt.Errorf("%w: ip: %w: %s", ErrUnavailable, err, strings.TrimSpace(string(out)))
	}
	return nil
}
