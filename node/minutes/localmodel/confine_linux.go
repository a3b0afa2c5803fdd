//go:build amd64 || arm64

package localmodel

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"runtime"
	"strconv"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// policy is below the speech engine's nice 19. Tests replace it.
var policy uintptr = unix.SCHED_IDLE

// startConfined must run on a locked thread that lasts as long as the process: Linux kills the process when the thread
// ends, which includes the death of the node. unconfined lists the restrictions that have failed.
func startConfined(cmd *exec.Cmd) (unconfined, err error) {
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true} // Ctrl-C is for the node
	if err := denyNetwork(); err != nil {
		unconfined = fmt.Errorf("deny it the network: %w", err)
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	pid := cmd.Process.Pid
	// It does not inherit its priority, because a starved thread of the node would delay the garbage collector.
	if err := lowerPriority(pid); err != nil {
		unconfined = errors.Join(unconfined, fmt.Errorf("lower its priority: %w", err))
	}
	// If memory runs out, Linux kills it before the node. A core dump would contain the transcript.
	return errors.Join(unconfined, os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", pid), []byte("1000"), 0),
		unix.Prlimit(pid, unix.RLIMIT_CORE, new(unix.Rlimit), nil)), nil
}

// denyNetwork lets this thread and its children only accept connections on Unix sockets. Unlike a network namespace, a
// seccomp filter needs no privilege, and works under the systemd unit's RestrictNamespaces and in a container.
func denyNetwork() error {
	const (
		// The offsets in struct seccomp_data, on a little-endian machine.
		number, architecture, firstArgument = 0, 4, 16
		// x32Bit marks the calls of x86-64's second ABI, which have other numbers.
		x32Bit = 0x40000000

		load    = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS
		ifEqual = unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K
		ifAbove = unix.BPF_JMP | unix.BPF_JGE | unix.BPF_K
	)
	native := map[string]uint32{"amd64": unix.AUDIT_ARCH_X86_64, "arm64": unix.AUDIT_ARCH_AARCH64}[runtime.GOARCH]
	// Jt and Jf are the instructions to skip if the condition is true or false.
	filter := []unix.SockFilter{
		{Code: load, K: architecture},
		{Code: ifEqual, K: native, Jf: 8},
		{Code: load, K: number},
		{Code: ifAbove, K: x32Bit, Jt: 6},
		{Code: ifEqual, K: unix.SYS_IO_URING_SETUP, Jt: 5}, // a ring can open sockets
		{Code: ifEqual, K: unix.SYS_CONNECT, Jt: 4},
		{Code: ifEqual, K: unix.SYS_SOCKET, Jf: 2},
		{Code: load, K: firstArgument},
		{Code: ifEqual, K: unix.AF_UNIX, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ALLOW},
		{Code: unix.BPF_RET | unix.BPF_K, K: unix.SECCOMP_RET_ERRNO | uint32(unix.EPERM)},
	}
	if err := unix.Prctl(unix.PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0); err != nil {
		return err
	}
	// systemd's @system-service allows prctl, but not seccomp in every version.
	program := unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	_, _, errno := unix.Syscall(unix.SYS_PRCTL, unix.PR_SET_SECCOMP, unix.SECCOMP_MODE_FILTER,
		uintptr(unsafe.Pointer(&program)))
	if errno != 0 {
		return errno
	}
	return nil
}

// lowerPriority starts with the main thread, from which later threads inherit the policy.
func lowerPriority(pid int) error {
	err := setPolicy(pid)
	tasks, listErr := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
	for _, task := range tasks {
		id, _ := strconv.Atoi(task.Name()) // all names are numbers
		err = errors.Join(err, setPolicy(id))
	}
	if errors.Is(listErr, fs.ErrNotExist) { // it has exited
		return err
	}
	return errors.Join(err, listErr)
}

func setPolicy(thread int) error {
	var priority int32 // struct sched_param
	_, _, errno := unix.Syscall(unix.SYS_SCHED_SETSCHEDULER, uintptr(thread), policy,
		uintptr(unsafe.Pointer(&priority)))
	if errno != 0 && errno != unix.ESRCH {
		return errno
	}
	return nil
}
