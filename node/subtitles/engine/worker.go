package engine

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"sync"
	"time"

	"maille/node/models/installer"
	"maille/relay/fault"
)

const (
	sampleRate = 16000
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

// question precedes the samples of a request.
type question struct {
	Format   int    `json:"format"`
	Task     task   `json:"task,omitempty"`
	Samples  int    `json:"samples"`
	Language string `json:"language"` // an ISO 639 code, or "" to detect it
	Assumed  bool   `json:"assumed"`  // see asr.Request
	Voices   bool   `json:"voices"`   // asks for answer.Turns
	// Earlier holds the tokens of a similar text, which only make the answer faster.
	Earlier []int `json:"earlier,omitempty"`

	background bool // it gives way to other questions; format 1 cannot do that
}

// task selects the models to run. Without one, the answer has Language, Words and Speech.
type task string

const (
	speakersTask task = "speakers" // Speech and Turns
	passageTask  task = "passage"  // Language, Words and Verbatim
)

// protocolFormat is the version of question and answer.
const protocolFormat = 2

// answer is what the models found in an utterance. An installation of format 1 only finds Words, without scores.
type answer struct {
	Language string
	Words    []word
	Verbatim []word // see verbatim.go
	Speech   []speech
	Turns    []turn
}

// span is a part of an utterance, in seconds.
type span struct{ Start, End float64 }

func (s span) length() float64       { return s.End - s.Start }
func (s span) middle() float64       { return (s.Start + s.End) / 2 }
func (s span) moved(by float64) span { return span{s.Start + by, s.End + by} }

type word struct {
	span
	Word   string
	Score  float64 // a log probability
	Tokens []int
}

type speech struct {
	span
	Probability float64
}

type turn struct {
	span
	Speaker      uint32
	Print        []byte
	PrintSeconds float64 `json:"print_seconds"`
}

func (a *answer) parse(line []byte) error {
	if bytes.HasPrefix(line, []byte("[")) {
		return json.Unmarshal(line, &a.Words)
	}
	return json.Unmarshal(line, a)
}

// worker is the process of python/worker.py. It exits when its input closes, and so never outlives the node.
type worker struct {
	cmd    *exec.Cmd
	kill   context.CancelFunc
	errors installer.LastBytes
	stop   func() // kills the process, and waits for it

	foreground, background lane
}

// lane carries one request at a time.
type lane struct {
	input  io.Writer
	output *bufio.Reader
}

// startWorker returns once the model is loaded.
func startWorker(ctx context.Context, dir string) (*worker, error) {
	w, threads := new(worker), min(runtime.GOMAXPROCS(0), maxThreads)
	ctx, w.kill = context.WithCancel(ctx)
	w.cmd = command(ctx, dir, "worker.py", filepath.Join(dir, modelDir), strconv.Itoa(threads), "3", "4")
	w.cmd.Stderr = &w.errors
	theirInput, backgroundInput, firstErr := os.Pipe()
	backgroundOutput, theirOutput, secondErr := os.Pipe()
	w.cmd.ExtraFiles = []*os.File{theirInput, theirOutput}
	defer theirInput.Close()
	defer theirOutput.Close()
	w.stop = sync.OnceFunc(func() {
		w.kill()
		_ = w.cmd.Wait() // reports the kill
		_, _ = backgroundInput.Close(), backgroundOutput.Close()
	})
	input, inputErr := w.cmd.StdinPipe()
	output, outputErr := w.cmd.StdoutPipe()
	if err := errors.Join(firstErr, secondErr, inputErr, outputErr, w.cmd.Start()); err != nil {
		w.stop()
		return nil, err
	}
	w.foreground = lane{input, bufio.NewReader(output)}
	w.background = lane{backgroundInput, bufio.NewReader(backgroundOutput)}
	// If memory runs out, Linux then kills the worker before the node.
	_ = os.WriteFile(fmt.Sprintf("/proc/%d/oom_score_adj", w.cmd.Process.Pid), []byte("1000"), 0)
	_, err := w.exchange(w.foreground, nil)
	switch {
	case errors.Is(err, ErrBusy):
		return nil, err
	case err != nil:
		return nil, fmt.Errorf("%w; if Python was upgraded, run `%s` again", err, InstallCommand)
	}
	return w, nil
}

// ErrBusy means that the worker did not get enough CPU time.
var ErrBusy = fmt.Errorf("the speech engine did not answer within %v; the machine may be too busy", answerTimeout)

// ask ends the process if it fails. One background question may be in progress beside one other.
func (w *worker) ask(q question, pcm []int16) (answer, error) {
	q.Format, q.Samples = protocolFormat, len(pcm)
	header, _ := json.Marshal(q) // neither encoding can fail for these types
	request, _ := binary.Append(append(header, '\n'), binary.LittleEndian, pcm)
	if q.background {
		return w.exchange(w.background, request)
	}
	return w.exchange(w.foreground, request)
}

func (w *worker) exchange(l lane, request []byte) (a answer, err error) {
	timeout := critical.AfterFunc(answerTimeout, w.kill)
	_, _ = l.input.Write(request) // if it fails, so does the read
	line, err := l.output.ReadBytes('\n')
	inTime := timeout.Stop()
	if err == nil {
		err = a.parse(line)
	}
	if err == nil && inTime {
		return a, nil
	}
	w.stop()
	if !inTime {
		return answer{}, ErrBusy
	}
	exception := installer.FinalLine(string(w.errors))
	return answer{}, fmt.Errorf("the speech engine ended (%v): %s", w.cmd.ProcessState, exception)
}
