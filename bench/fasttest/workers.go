package fasttest

import (
	"bytes"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
)

const (
	// minBatchSize is the number of tests that repays the start of a process, which must grow a new heap.
	minBatchSize = 3
	// accessLogFlag names the file in which a test binary lists the files and variables that it reads. The go command
	// checks them before it reuses a cached result.
	accessLogFlag   = "test.testlogfile"
	accessLogHeader = "# test log\n"
)

// divisibleFlags are the flags of package testing that mean the same in several processes. Profiles and coverage,
// for example, need a single process.
var divisibleFlags = []string{
	"test.count", "test.cpu", "test.fullpath", "test.paniconexit0", "test.run", "test.skip", "test.timeout", "test.v",
	accessLogFlag,
}

// verdictLine matches the summary that a test binary prints. go test -json prefixes it with a control character.
var verdictLine = regexp.MustCompile(`(?m)^\x16?(PASS|FAIL)\n`)

// UseWorkers divides the selected tests among single-threaded worker processes, one for each core, and exits with
// their result. Unlike t.Parallel, this keeps the efficiency of [UseOneThread], and lets tests set environment
// variables and count goroutines. It returns in a worker, and if the tests are too few or the flags need one process.
func UseWorkers() {
	if benchmarking() || os.Getenv("GOMAXPROCS") != "" || !divisible() {
		return
	}
	p := &pool{args: os.Args[1:], workers: runtime.GOMAXPROCS(0), out: os.Stdout}
	if err := p.list(flagValue("test.run")); err != nil || len(p.pending) <= minBatchSize {
		return // package testing reports an invalid pattern
	}
	passed := p.run()
	if path := flagValue(accessLogFlag); path != "" {
		// Without the file, the go command does not cache the result.
		_ = os.WriteFile(path, append([]byte(accessLogHeader), p.accessLog...), 0o600)
	}
	if !passed {
		fmt.Println("FAIL")
		os.Exit(1)
	}
	fmt.Println("PASS")
	os.Exit(0)
}

func divisible() bool {
	ok := !strings.Contains(flagValue("test.run"), "/") // a worker's pattern cannot also select subtests
	flag.Visit(func(f *flag.Flag) {
		ok = ok && (!strings.HasPrefix(f.Name, "test.") || slices.Contains(divisibleFlags, f.Name))
	})
	return ok
}

// pool runs tests of this binary in child processes.
type pool struct {
	args    []string // the flags of each process
	workers int

	mu        sync.Mutex // guards the fields below
	pending   []string   // the names of the tests that no process has taken
	out       io.Writer
	accessLog []byte
	failed    bool
}

func (p *pool) command(args ...string) *exec.Cmd {
	cmd := exec.Command(os.Args[0], slices.Concat(p.args, args)...) // the last value of a flag applies
	cmd.Env = append(os.Environ(), "GOMAXPROCS=1")
	return cmd
}

// list selects the tests that match pattern, or all if it is empty.
func (p *pool) list(pattern string) error {
	out, err := p.command("-test.list=" + pattern + "()").Output() // an empty value would run the tests
	p.pending = slices.DeleteFunc(strings.Fields(string(out)), func(name string) bool {
		return strings.HasPrefix(name, "Benchmark")
	})
	return err
}

// run reports whether all tests pass.
func (p *pool) run() bool {
	var wg sync.WaitGroup
	for range p.workers {
		wg.Go(func() {
			for batch := p.take(); len(batch) > 0; batch = p.take() {
				p.runBatch(batch)
			}
		})
	}
	wg.Wait()
	return !p.failed
}

// take returns the next batch. Batches shrink, so that few processes start and the workers finish together.
func (p *pool) take() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	size := min(len(p.pending), max(minBatchSize, len(p.pending)/(2*p.workers)))
	batch := p.pending[:size]
	p.pending = p.pending[size:]
	return batch
}

func (p *pool) runBatch(names []string) {
	out, accessLog, err := p.execute(names)
	p.mu.Lock()
	defer p.mu.Unlock()
	_, _ = p.out.Write(verdictLine.ReplaceAll(out, nil)) // there is nowhere else to report an error
	p.accessLog = append(p.accessLog, bytes.TrimPrefix(accessLog, []byte(accessLogHeader))...)
	if err != nil {
		p.failed = true
		fmt.Fprintf(p.out, "the worker for %s to %s failed: %v\n", names[0], names[len(names)-1], err)
	}
}

func (p *pool) execute(names []string) (out, accessLog []byte, err error) {
	file, err := os.CreateTemp("", "testlog")
	if err != nil {
		return nil, nil, err
	}
	defer os.Remove(file.Name())
	defer file.Close()
	pattern := "^(" + strings.Join(names, "|") + ")$"
	out, err = p.command("-test.run="+pattern, "-"+accessLogFlag+"="+file.Name()).CombinedOutput()
	if err != nil {
		return out, nil, err
	}
	accessLog, err = io.ReadAll(file)
	return out, accessLog, err
}
