package integration

import (
	"net/http"
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"
)

const (
	// processTimeout limits a start or a drain. It only catches a hang, so it allows for a very busy machine.
	processTimeout = 2 * time.Minute
	readyInterval  = 100 * time.Millisecond
)

// Process is a node that runs in real time. It is for tests that need a particular binary or real sockets. All others
// use Launch.
type Process struct {
	t      *testing.T
	cmd    *exec.Cmd
	exited chan struct{}
	err    error // of the process; valid once exited is closed
}

// StartProcess starts a command such as `maille serve`. The process is killed when the test ends, and its output is
// logged if the test has failed.
func StartProcess(t *testing.T, cmd *exec.Cmd) *Process {
	t.Helper()
	log, err := os.CreateTemp(t.TempDir(), "log")
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close() // the process has its own descriptor
	cmd.Stdout, cmd.Stderr = log, log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	p := &Process{t: t, cmd: cmd, exited: make(chan struct{})}
	go func() {
		p.err = cmd.Wait()
		close(p.exited)
	}()
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have exited already
		<-p.exited
		if t.Failed() {
			t.Logf("output of %v:\n%s", cmd, p.Output())
		}
	})
	return p
}

// Output returns what the process has printed so far.
func (p *Process) Output() string {
	b, _ := os.ReadFile(p.cmd.Stdout.(*os.File).Name()) // StartProcess has created it
	return string(b)
}

// AwaitReady waits until /readyz succeeds on the given address.
func (p *Process) AwaitReady(addr string) {
	p.t.Helper()
	for deadline := time.After(processTimeout); ; {
		res, err := http.Get("http://" + addr + "/readyz")
		if err == nil {
			_ = res.Body.Close()
			if res.StatusCode == http.StatusOK {
				return
			}
		}
		select {
		case <-p.exited:
			p.t.Fatalf("%v exited: %v", p.cmd, p.err)
		case <-deadline:
			p.t.Fatalf("%v is not ready after %v", p.cmd, processTimeout)
		case <-time.After(readyInterval):
		}
	}
}

// StopProcesses drains and stops nodes concurrently, as systemd does. A node that hangs prints its goroutines.
func StopProcesses(t *testing.T, processes ...*Process) {
	t.Helper()
	for _, p := range processes {
		if err := p.cmd.Process.Signal(syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
		defer time.AfterFunc(processTimeout, func() { _ = p.cmd.Process.Signal(syscall.SIGQUIT) }).Stop()
	}
	for _, p := range processes {
		<-p.exited
		if p.err != nil {
			t.Fatalf("stopping %v: %v", p.cmd, p.err)
		}
	}
}
