// Package machinesize adapts a node's fixed limits to the machine that it runs on.
package machinesize

import "runtime"

const (
	// The limits in the code are for up to baseCores cores.
	baseCores = 8
	// maxFactor keeps 20,000 TCP connections per step within the default of a million file descriptors.
	maxFactor = 16
)

// Scale returns a limit for this machine. It is never less than the given one. GOMAXPROCS follows a cgroup's CPU limit.
func Scale(limit int) int { return scale(limit, runtime.GOMAXPROCS(0)) }

func scale(limit, cores int) int {
	return limit * min(max(cores, baseCores), maxFactor*baseCores) / baseCores
}
