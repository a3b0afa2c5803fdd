package robustness

import (
	"bytes"
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/robustness/history"
	"maille/bench/robustness/schedule"
)

var (
	workerDir = flag.String("worker-dir", "", "makes TestWorker run the schedule on standard input, with the nodes' data in this directory")
	workerLog = flag.Bool("worker-log", false, "makes TestWorker log to standard error")
)

// hangTimeout returns the real time after which a worker counts as hung. A minute of virtual time takes a few seconds
// on a busy machine.
func hangTimeout(s schedule.Schedule) time.Duration {
	var longest time.Duration
	for _, step := range s.Steps {
		longest = max(longest, step.For)
	}
	return time.Minute + longest/4
}

// execute runs a schedule in its own process, so that a panic or a deadlock fails only that run.
func execute(s schedule.Schedule, logging bool) (report history.Report, log []byte) {
	dir, err := os.MkdirTemp("/dev/shm", "robustness") // in memory, where fsync costs nothing
	if err != nil {
		dir = must(os.MkdirTemp("", "robustness"))
	}
	defer os.RemoveAll(dir)
	ctx, cancel := context.WithTimeout(context.Background(), hangTimeout(s))
	defer cancel()
	var stdout, stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, must(os.Executable()), "-test.run=^TestWorker$", "-worker-dir="+dir, fmt.Sprint("-worker-log=", logging))
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGQUIT) }        // prints the goroutines
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1", "GOGC=off", "GOMEMLIMIT=512MiB") // halves the CPU time
	cmd.Env = append(cmd.Env, "PATH=")                                              // hides ffmpeg, which needs real time
	cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(s.String()), &stdout, &stderr
	if err = cmd.Run(); err == nil {
		err = json.NewDecoder(&stdout).Decode(&report)
	}
	if err != nil {
		var crash strings.Builder
		for line := range strings.Lines(stderr.String()) {
			if !strings.HasPrefix(line, "time=") {
				crash.WriteString(line)
			}
		}
		report.Violations = []history.Violation{{Invariant: history.Process, Detail: fmt.Sprintf("%v: %.2000s", err, &crash)}}
		return report, stderr.Bytes()
	}
	report.Counts["CPU milliseconds"] = int((cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()).Milliseconds())
	for _, v := range report.Violations {
		fmt.Fprintln(&stderr, "violation:", v)
	}
	return report, stderr.Bytes()
}

// TestWorker is the process that execute starts.
func TestWorker(t *testing.T) {
	if *workerDir == "" {
		t.Skip("runs only as a child process")
	}
	s := must(schedule.Parse(string(must(io.ReadAll(os.Stdin)))))
	var log io.Writer
	if *workerLog {
		log = os.Stderr
	}
	synctest.Test(t, func(*testing.T) { check(json.NewEncoder(os.Stdout).Encode(Run(s, *workerDir, log))) })
}
