package main

import (
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"time"
)

// events maps perf's events to their names in the output. A context switch is counted when a thread leaves its core, so
// each one is followed by a wake-up.
var events = map[string]string{
	"raw_syscalls:sys_enter": "system calls",
	"context-switches":       "wake-ups",
	"timer:hrtimer_start":    "kernel timers",
}

// countEvents counts the kernel events of all threads of the processes.
func countEvents(pids []string, duration time.Duration) (tally, error) {
	args := []string{"stat", "--field-separator", ";", "--pid", strings.Join(pids, ",")}
	for event := range events {
		args = append(args, "--event", event)
	}
	out, err := exec.Command("perf", append(args, "sleep", fmt.Sprint(duration.Seconds()))...).CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("perf: %w: %s", err, out)
	}
	counts := tally{}
	for line := range strings.Lines(string(out)) {
		fields := strings.Split(line, ";") // count, unit, event
		if len(fields) < 3 || events[fields[2]] == "" {
			continue
		}
		n, err := strconv.Atoi(fields[0])
		if err != nil {
			return nil, fmt.Errorf("perf could not count %s: %s", fields[2], fields[0])
		}
		counts[events[fields[2]]] = n
	}
	if len(counts) != len(events) {
		return nil, fmt.Errorf("perf reported %d of %d events: %s", len(counts), len(events), out)
	}
	return counts, nil
}
