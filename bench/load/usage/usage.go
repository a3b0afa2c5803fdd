// Package usage reads the resource usage of processes and of the machine from /proc.
package usage

import (
	"bytes"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

// Tick is the unit of CPU times in /proc on every Linux platform that Go supports.
const Tick = time.Second / 100

// Machine is the cumulative CPU time of all cores. Stolen is the time taken by other virtual machines on the same host.
type Machine struct{ All, Idle, Stolen time.Duration }

// Since returns the CPU time that has accumulated since an earlier reading.
func (m Machine) Since(o Machine) Machine {
	return Machine{m.All - o.All, m.Idle - o.Idle, m.Stolen - o.Stolen}
}

// ReadMachine returns the machine's cumulative CPU time.
func ReadMachine() (m Machine, err error) {
	b, err := os.ReadFile("/proc/stat")
	if err != nil {
		return m, err
	}
	m.All, m.Idle, m.Stolen, err = parseMachine(b)
	return m, err
}

// Process returns the CPU time that a process has used.
func Process(pid int) (time.Duration, error) {
	b, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	if err != nil {
		return 0, err
	}
	return parseProcess(b)
}

// parseProcess sums the user and system time in /proc/PID/stat, fields 14 and 15 in proc_pid_stat(5). It locates them
// relative to the end of the process name, which may contain any character.
func parseProcess(b []byte) (time.Duration, error) {
	fields := bytes.Fields(b[bytes.LastIndexByte(b, ')')+1:])
	if len(fields) < 13 {
		return 0, fmt.Errorf("cannot parse process CPU times in %q", b)
	}
	user, err := strconv.Atoi(string(fields[11]))
	if err != nil {
		return 0, err
	}
	system, err := strconv.Atoi(string(fields[12]))
	return time.Duration(user+system) * Tick, err
}

// parseMachine reads the first line of /proc/stat (proc_stat(5)): user, nice, system, idle,
// iowait, irq, softirq, steal.
func parseMachine(b []byte) (all, idle, stolen time.Duration, err error) {
	line, _, _ := strings.Cut(string(b), "\n")
	fields := strings.Fields(line)
	if len(fields) < 9 || fields[0] != "cpu" {
		return 0, 0, 0, fmt.Errorf("cannot parse machine CPU times in %q", line)
	}
	for i, f := range fields[1:9] {
		n, err := strconv.Atoi(f)
		if err != nil {
			return 0, 0, 0, err
		}
		t := time.Duration(n) * Tick
		all += t
		switch i {
		case 3, 4:
			idle += t
		case 7:
			stolen = t
		}
	}
	return all, idle, stolen, nil
}
