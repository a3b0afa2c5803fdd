//go:build !unix

package plan

import "os/exec"

// setProcessGroup does nothing, because this system has no process groups.
func setProcessGroup(*exec.Cmd) {}

// running always returns true, because this system provides no way to check.
func running(int) bool { return true }
