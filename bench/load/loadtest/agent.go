package loadtest

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"time"

	"maille/bench/load"
	"maille/bench/load/result"
	"maille/bench/load/wan"
)

const (
	// maxPlanSize is the size limit for the plan that an agent reads, in bytes. Most of a plan is one group per region.
	maxPlanSize = 1 << 20
	// maxOutputSize limits an agent's output, in bytes. A day of output at one line per second uses a tenth of this
	// limit.
	maxOutputSize = 4 << 30
)

// prepareTimeout limits the time for all agents to prepare their participants, which takes about a second for 10,000.
const prepareTimeout = time.Minute

// order is an agent's input.
type order struct {
	load.Plan
	// AwaitStart makes the agent report Ready, and then wait for a cue.
	AwaitStart bool `json:"await_start,omitempty"`
	// Profile makes the agent send a CPU profile of the measurement with its result.
	Profile bool `json:"profile,omitempty"`
}

// message is one line of an agent's output: that it is ready, a snapshot of the latest second or, at the end, the
// result or an error.
type message struct {
	Ready    bool             `json:"ready,omitempty"`
	Version  int              `json:"version,omitempty"` // with Ready
	Clock    int64            `json:"clock,omitempty"`   // in Unix ns; answers cue.Ping
	Snapshot *result.Snapshot `json:"snapshot,omitempty"`
	Result   *result.Result   `json:"result,omitempty"`
	Profile  []byte           `json:"profile,omitempty"` // with Result, in pprof's format
	Error    string           `json:"error,omitempty"`
}

// Agent reads an order as JSON from in, runs it, and writes messages to out as JSON lines. If in is closed, it stops
// early and still writes the result.
func Agent(ctx context.Context, in io.Reader, out io.Writer) error {
	var o order
	dec, enc := json.NewDecoder(io.LimitReader(in, maxPlanSize)), json.NewEncoder(out)
	if err := dec.Decode(&o); err != nil {
		return fmt.Errorf("reading the plan from standard input: %w; this command is meant to be started by maille bench run", err)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	finishProfile := func() ([]byte, error) { return nil, nil }
	ready := func() (clocks map[string]time.Duration, err error) {
		if o.AwaitStart {
			clocks, err = awaitStart(dec, enc, time.Now)
		}
		if o.Profile {
			finishProfile = profileCPU(o.Ramp, o.Duration)
		}
		go func() { // returns when in is closed, which happens on parent exit if not before
			_, _ = io.Copy(io.Discard, in)
			cancel()
		}()
		return clocks, err
	}
	progress := func(s result.Snapshot) { _ = enc.Encode(message{Snapshot: &s}) }
	r, err := load.Run(ctx, o.Plan, load.Hooks{Ready: ready, Progress: progress})
	profile, profileErr := finishProfile()
	if err := errors.Join(err, profileErr); err != nil {
		return enc.Encode(message{Error: err.Error()})
	}
	return enc.Encode(message{Result: r, Profile: profile})
}

// agent is a local or remote process that simulates the participants of one region.
type agent struct {
	name    string
	log     string         // log file of a local agent
	in      io.WriteCloser // closing it makes the participants leave
	out     *json.Decoder
	kill    func()
	wait    func() error
	profile []byte // set by read
}

// startAgent starts a local agent, inside region r if r is not nil. processes is the number of agents that share this
// machine.
func startAgent(binary, name, logs string, r *wan.Region, o order, processes int) (*agent, error) {
	cmd := exec.Command(binary, "bench", "agent")
	// When all cores are shared, extra threads cost more in wake-ups than they save, and frequent garbage collections
	// also waste CPU. The inherited environment comes last, so it overrides these settings.
	cmd.Env = append([]string{fmt.Sprintf("GOMAXPROCS=%d", max(1, runtime.NumCPU()/max(processes, 1))), "GOGC=400"}, os.Environ()...)
	a := &agent{name: name, log: filepath.Join(logs, "people-"+name+".log"), kill: func() { _ = cmd.Process.Kill() }, wait: cmd.Wait}
	log, err := os.Create(a.log)
	if err != nil {
		return nil, err
	}
	defer log.Close() // the child has its own descriptor
	cmd.Stderr = log
	in, err := cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	a.in, a.out = in, newOutput(out)
	setProcessGroup(cmd)
	start := cmd.Start // outside a region, the agent exits when its standard input is closed
	if r != nil {
		start = func() error { return r.Start(cmd) }
	}
	if err := start(); err != nil {
		return nil, fmt.Errorf("starting the load agent for %s: %w", name, err)
	}
	if err := json.NewEncoder(in).Encode(o); err != nil {
		a.kill()
		return nil, errors.Join(a.failure(err), a.wait())
	}
	return a, nil
}

func newOutput(r io.Reader) *json.Decoder { return json.NewDecoder(io.LimitReader(r, maxOutputSize)) }

// next returns the agent's next message, or the error that it reports.
func (a *agent) next() (m message, err error) {
	if err := a.out.Decode(&m); err != nil {
		return m, a.failure(err)
	}
	if m.Error != "" {
		return m, fmt.Errorf("load agent for %s: %s", a.name, m.Error)
	}
	return m, nil
}

// startTogether waits until all agents are ready, and starts them.
func startTogether(ctx context.Context, agents []*agent) error {
	ctx, cancel := context.WithTimeoutCause(ctx, prepareTimeout, errors.New("the load agents were not ready in time"))
	defer cancel()
	defer context.AfterFunc(ctx, func() {
		for _, a := range agents {
			a.kill()
		}
	})()
	start := cue{Clocks: make(map[string]time.Duration)}
	for _, a := range agents {
		m, err := a.next()
		if err == nil && m.Version < agentVersion {
			return fmt.Errorf("the load agent for %s is too old; upgrade it", a.name)
		}
		if remote := a.log == ""; remote && err == nil {
			start.Clocks[a.name], err = a.clockOffset()
		}
		if err != nil {
			return cmp.Or(context.Cause(ctx), err)
		}
	}
	for _, a := range agents {
		if err := json.NewEncoder(a.in).Encode(start); err != nil {
			return a.failure(err)
		}
	}
	return nil
}

// read calls snapshot for each second that the agent reports, waits for the agent to exit, and returns its result.
func (a *agent) read(snapshot func(*result.Snapshot)) (*result.Result, error) {
	defer func() {
		_ = a.in.Close()
		_ = a.wait() // the agent's output is more informative than its exit code
	}()
	for {
		m, err := a.next()
		switch {
		case err != nil:
			return nil, err
		case m.Result != nil:
			a.profile = m.Profile
			return m.Result, nil
		case m.Snapshot != nil:
			snapshot(m.Snapshot)
		}
	}
}

// failure returns the error for an agent that exited without a result.
func (a *agent) failure(err error) error {
	if a.log == "" {
		return fmt.Errorf("the remote load agent for %s stopped without a result: %w", a.name, err)
	}
	if line := exitReason(a.log); line != "" {
		return fmt.Errorf("the load agent for %s exited without a result: %s", a.name, line)
	}
	return fmt.Errorf("the load agent for %s exited without a result (%w); it may have run out of memory", a.name, err)
}
