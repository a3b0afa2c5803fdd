//go:build !unix

package loadtest

import (
	"os"
	"os/exec"
)

// setProcessGroup does nothing, because this system has no process groups.
func setProcessGroup(*exec.Cmd) {}

// suspend does nothing. Scenarios with faults need the emulated network, which requires Linux.
func suspend(*os.Process, bool) {}

// running always returns true, because this system provides no way to check.
func running(int) bool { return true }
