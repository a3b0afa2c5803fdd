//go:build unix

package loadtest

import (
	"os"
	"os/exec"
	"syscall"
)

// setProcessGroup runs cmd in its own process group, so that Ctrl-C reaches only the parent, which then shuts
// everything down in order.
func setProcessGroup(cmd *exec.Cmd) {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.Setpgid = true
}

// suspend stops or resumes a process.
func suspend(p *os.Process, stop bool) {
	signal := syscall.SIGCONT
	if stop {
		signal = syscall.SIGSTOP
	}
	_ = p.Signal(signal) // it may have exited already
}

// running reports whether a process with this ID exists.
func running(pid int) bool { return syscall.Kill(pid, 0) != syscall.ESRCH }
