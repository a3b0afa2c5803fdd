package localmodel

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"maille/node/models/installer"
	"maille/node/telemetry/machine"
	"maille/relay/fault"
)

// process is a program of an installation.
type process struct {
	cmd *exec.Cmd
	// unconfined says which restrictions the system does not support.
	unconfined error
	// serving is set before the process gets anything confidential. Its output is discarded from then on.
	serving atomic.Bool
	output  installer.LastBytes
	// exited is closed once err and output are final.
	exited chan struct{}
	err    error
	wg     sync.WaitGroup
}

func threads() int {
	return threadCount(machine.NewMeter(0).Sample(time.Now()).Cores, runtime.NumCPU())
}

// openMPFile is where LLVM's OpenMP library registers itself in a process.
func openMPFile(pid int) string {
	return fmt.Sprintf("/dev/shm/__KMP_REGISTERED_LIB_%d_%d", pid, os.Getuid())
}

// start runs a program of the installation in the directory files, until ctx is done. The caller must call wait.
func start(ctx context.Context, files, program string, args ...string) (*process, error) {
	files, err := filepath.Abs(files)
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, filepath.Join(files, installer.BinDir, program), args...)
	p := &process{cmd: cmd, exited: make(chan struct{})}
	// llama.cpp loads libraries from its working directory, and the node's environment can hold keys.
	cmd.Dir, cmd.Env = files, []string{
		"OMP_NUM_THREADS=" + strconv.Itoa(threads()), "MKL_THREADING_LAYER=GNU",
		"KMP_BLOCKTIME=1", // a waiting thread sleeps after 1 ms, instead of spinning for 200 ms
		"GGML_DISABLE_VULKAN=1", "OPENSSL_CONF=/dev/null",
	}
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = p, p, time.Second
	started := make(chan error)
	fault.Critical(&p.wg, func() {
		// The thread is never unlocked, so it ends with this goroutine, and nothing else runs with its restrictions.
		runtime.LockOSThread()
		defer close(p.exited)
		p.unconfined, p.err = startConfined(cmd)
		started <- p.err
		if p.err == nil {
			p.err = cmd.Wait()
			_ = os.Remove(openMPFile(cmd.Process.Pid)) // it only exists after a kill
		}
	})
	if err := <-started; err != nil {
		p.wg.Wait()
		return nil, err
	}
	return p, nil
}

// Write receives the output.
func (p *process) Write(data []byte) (int, error) {
	if p.serving.Load() {
		return len(data), nil
	}
	return p.output.Write(data)
}

// wait returns once the process has exited, with the reason unless it has succeeded.
func (p *process) wait() error {
	p.wg.Wait()
	if p.err == nil {
		return nil
	}
	err := fmt.Errorf("%s ended (%w)", filepath.Base(p.cmd.Path), p.err)
	if p.serving.Load() || len(p.output) == 0 {
		return err
	}
	const causeLines = 3 // the last line often only says that loading has failed
	lines := strings.Split(strings.TrimSpace(string(p.output)), "\n")
	return fmt.Errorf("%w: %s", err, strings.Join(lines[max(len(lines)-causeLines, 0):], "; "))
}

func run(ctx context.Context, files, program string, args ...string) error {
	p, err := start(ctx, files, program, args...)
	if err != nil {
		return err
	}
	return p.wait()
}
