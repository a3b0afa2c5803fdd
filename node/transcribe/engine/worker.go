package engine

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"time"

	"maille/relay/fault"
)

const (
	sampleRate, sampleSize = 16000, 2
	// maxThreads is where more threads no longer make an utterance faster.
	maxThreads = 8
	// answerTimeout is how long the worker may take to load the model or to answer, on a machine that media keeps busy.
	answerTimeout = 3 * time.Minute
)

// critical runs the timers. They only cancel a context, so a panic would be a fault of the runtime.
var critical *fault.Unit

// command prepares a script of the installation in dir. It has the lowest CPU priority, so that it cannot delay media,
// and none of the node's environment, which can hold keys.
func command(ctx context.Context, dir, script string, args ...string) *exec.Cmd {
	line := []string{"-n", "19", filepath.Join(dir, pythonLink), "-S", "-B", filepath.Join(dir, libraryDir, script)}
	cmd := exec.CommandContext(ctx, "nice", append(line, args...)...)
	cmd.Env, cmd.WaitDelay = []string{"ORT_DISABLE_TELEMETRY=1", "OPENBLAS_NUM_THREADS=1"}, time.Second
	return cmd
}

// Word has its times in seconds.
type Word struct {
	Word  string  `json:"word"`
	Start float64 `json:"start"`
	End   float64 `json:"end"`
}

// worker is the process of python/worker.py, which describes the protocol. It exits when its input closes, and so never
// outlives the node.
type worker struct {
	cmd    *exec.Cmd
	kill   context.CancelFunc
	input  io.Writer
	output *bufio.Reader
	errors lastBytes
}

// startWorker returns once the model is loaded.
func startWorker(ctx context.Context, dir string) (*worker, error) {
	w, threads := new(worker), min(runtime.GOMAXPROCS(0), maxThreads)
	ctx, w.kill = context.WithCancel(ctx)
	w.cmd = command(ctx, dir, "worker.py", filepath.Join(dir, modelDir), strconv.Itoa(threads))
	w.cmd.Stderr = &w.errors
	input, inputErr := w.cmd.StdinPipe()
	output, outputErr := w.cmd.StdoutPipe()
	if err := errors.Join(inputErr, outputErr, w.cmd.Start()); err != nil {
		w.kill()
		return nil, err
	}
	w.input, w.output = input, bufio.NewReader(output)
	// If memory runs out, Linux then kills the worker before the node.
	_ = os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", w.cmd.Process.Pid), []byte("1000"), 0)
	if _, err := w.exchange(nil); err != nil {
		return nil, fmt.Errorf("%w; if Python was upgraded, run `%s` again", err, InstallCommand)
	}
	return w, nil
}

// transcribe takes little-endian samples. After an error, the process has ended.
func (w *worker) transcribe(pcm []byte, language string) ([]Word, error) {
	header, _ := json.Marshal(map[string]any{"samples": len(pcm) / sampleSize, "language": language}) // cannot fail
	return w.exchange(append(append(header, '\n'), pcm...))
}

func (w *worker) exchange(request []byte) (words []Word, err error) {
	defer critical.AfterFunc(answerTimeout, w.kill).Stop()
	_, _ = w.input.Write(request) // if it fails, so does the read
	line, err := w.output.ReadBytes('\n')
	if err != nil || json.Unmarshal(line, &words) != nil {
		w.stop()
		return nil, fmt.Errorf("the speech engine ended (%v): %s", w.cmd.ProcessState, w.errors.lastLine())
	}
	return words, nil
}

func (w *worker) stop() {
	w.kill()
	_ = w.cmd.Wait() // reports the kill
}

// lastBytes keeps the end of a stream.
type lastBytes []byte

func (b *lastBytes) Write(p []byte) (int, error) {
	const size = 1000
	all := append(*b, p...)
	*b = bytes.Clone(all[max(len(all)-size, 0):])
	return len(p), nil
}

// lastLine is the exception of a Python traceback.
func (b lastBytes) lastLine() string {
	text := strings.TrimSpace(string(b))
	return text[strings.LastIndexByte(text, '\n')+1:]
}
