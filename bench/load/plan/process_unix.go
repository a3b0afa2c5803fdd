//go:build unix

package plan

import (
	"os/exec"
	"syscall"
)

// apart keeps Ctrl-C in a terminal from ending a process, so that its parent ends everything in
// order.
func apart(cmd *exec.Cmd) {
	if cmd.SysProcAttr == nil {
		cmd.SysProcAttr = &syscall.SysProcAttr{}
	}
	cmd.SysProcAttr.Setpgid = true
}

// running reports whether there is a process with this ID.
func running(pid int) bool { return syscall.Kill(pid, 0) != syscall.ESRCH }
