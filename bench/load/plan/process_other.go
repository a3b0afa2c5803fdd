//go:build !unix

package plan

import "os/exec"

// apart does nothing: this system has no process groups.
func apart(*exec.Cmd) {}

// running returns true, because this system cannot tell.
func running(int) bool { return true }
