package loadtest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"maille/bench/load"
	"maille/bench/load/report"
	"maille/bench/load/result"
	"maille/bench/load/usage"
	"maille/bench/load/wan"
)

// Options configures a run.
type Options struct {
	Scenario *Scenario
	// Binary is the path of the maille binary that the nodes and load agents run.
	Binary string
	// Older is the path of another version of the binary, which the nodes run until the scenario upgrades them.
	Older string
	// Targets are running servers to test, either one per region or one for all regions. If it is empty, the run starts
	// its own nodes.
	Targets []Target
	// Agents are the addresses of remote load agents that simulate the participants. They require Targets. Secret is
	// the secret shared with them.
	Agents []string
	Secret string
	// Logs is the directory for the logs of all processes. If it is empty, the logs are deleted.
	Logs string
	// Profiles is the directory for CPU profiles of the load generator's processes, or "" for none.
	Profiles string
	// Live receives a progress line once a second.
	Live io.Writer
	// Metrics is the address at which the live figures are served to Prometheus, or "".
	Metrics string
	// Command is the command line that reproduces the run.
	Command string
}

// abortTimeout is how long to wait for the agents' results after the run is cancelled.
const abortTimeout = 15 * time.Second

// Run runs a scenario and returns the measurements. If ctx is cancelled, it returns the measurements so far together
// with context.Canceled. It stops all processes that it started before returning.
func Run(ctx context.Context, o Options) (*result.Result, error) {
	removeLeftovers()
	dir, err := os.MkdirTemp("", fmt.Sprintf("%s%d-", tempDirPrefix, os.Getpid()))
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	if o.Logs == "" {
		o.Logs = dir
	} else if err := os.MkdirAll(o.Logs, 0o755); err != nil {
		return nil, err
	}
	if o.Profiles != "" {
		if err := os.MkdirAll(o.Profiles, 0o755); err != nil {
			return nil, err
		}
	}
	r := &run{o: o, s: o.Scenario, live: make(map[string]report.Live)}
	stopMetrics, err := r.serveMetrics()
	if err != nil {
		return nil, err
	}
	defer stopMetrics()
	if r.s.Link != "" && len(r.s.Stages)+len(r.s.Probes) > 0 {
		return nil, fmt.Errorf("%s has stages or probes, which need an API key; leave out --link", r.s.Name)
	}
	if o.Older == "" && slices.ContainsFunc(r.s.Faults, func(f Fault) bool { return f.Action.Verb == DowngradeNode }) {
		return nil, fmt.Errorf("%s needs another version to downgrade to; specify its binary with --older", r.s.Name)
	}
	if len(o.Agents) > 0 {
		switch {
		case len(o.Targets) == 0:
			return nil, errors.New("--agents requires --target, because the nodes that a run starts are reachable only from this machine")
		case len(o.Agents) > len(r.s.Regions):
			return nil, fmt.Errorf("--agents lists %d agents for %d regions; specify at most one per region", len(o.Agents), len(r.s.Regions))
		}
		r.logf("agents   %s; one-way latency includes their clock offsets, so synchronise the clocks with NTP", strings.Join(o.Agents, ", "))
	}
	if len(o.Targets) > 0 {
		if len(r.s.Faults) > 0 {
			return nil, fmt.Errorf("%s injects faults, so it must start its own nodes; leave out --target, or choose another scenario", r.s.Name)
		}
		if err := checkTargets(ctx, o.Targets, r.s.FirstRoom(), r.s.Link == ""); err != nil {
			return nil, err
		}
		return r.execute(ctx)
	}
	if err := r.open(ctx, dir); err != nil {
		r.close(true)
		return nil, err
	}
	defer func() { r.close(ctx.Err() != nil) }()
	return r.execute(ctx)
}

// run is a running scenario.
type run struct {
	o         Options
	s         *Scenario
	net       *wan.Network // this and the next four fields are unset if Targets is used
	mesh      *mesh
	balancers []*balancer
	measured  []wan.Measured
	before    wan.Load             // emulator load before any participant joined
	disks     map[string]*syncGate // by region
	flapping  map[[2]string]func() // stops the flapping of a path; owned by injectFaults

	mu      sync.Mutex // guards the fields below
	marks   []result.Mark
	starved []result.Period
	notes   []string               // reasons why the results are unreliable
	live    map[string]report.Live // by region
	gaps    map[string]result.Hist // media gaps, by the subscriber's region
	costs   []result.Server        // resource usage of the Targets
	// The number of "open room" attempts, and how many of them failed.
	opened, openFailures int
}

// open creates the network and starts the nodes.
func (r *run) open(ctx context.Context, dir string) (err error) {
	if r.net, err = wan.Open(r.s.RegionNames(), r.s.Seed); err != nil {
		return err
	}
	profile, err := wan.ProfileNamed(r.s.WAN)
	if err != nil {
		return err
	}
	r.net.Apply(profile)
	idle, err := usage.ReadMachine()
	if err != nil {
		return err
	}
	if r.measured, err = r.net.Calibrate(ctx); err != nil {
		return err
	}
	r.warnIfBusy(idle)
	for _, m := range r.measured {
		r.logf("network  %s", m)
		if why := m.Wrong(); why != "" {
			r.notes = append(r.notes, result.WANEmulation+" is inaccurate because this machine is busy: "+why)
		}
	}
	if r.mesh, err = newMesh(r.o.Binary, dir, r.o.Logs, r.net); err != nil {
		return err
	}
	r.mesh.older, r.mesh.small = r.o.Older, r.s.smallDisks()
	if err := errors.Join(r.mesh.prepareTURN(r.s), r.gateDisks()); err != nil {
		return err
	}
	start := time.Now()
	if err := r.mesh.start(ctx, r.s.Regions); err != nil {
		return err
	}
	r.logf("nodes    %d ready after %.1f s", len(r.mesh.all()), time.Since(start).Seconds())
	for _, region := range r.s.Regions {
		b, err := newBalancer(r.net.Region(region.Name), r.mesh.all)
		if err != nil {
			return err
		}
		r.balancers = append(r.balancers, b)
	}
	r.before = r.net.Load()
	return nil
}

func (r *run) close(aborted bool) {
	for _, b := range r.balancers {
		b.close()
	}
	if r.mesh != nil {
		r.mesh.close(aborted)
	}
	for _, gate := range r.disks {
		gate.close()
	}
	if r.net != nil {
		r.net.Close()
	}
}

func (r *run) logf(format string, args ...any) {
	if r.o.Live != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		fmt.Fprintf(r.o.Live, format+"\n", args...)
	}
}

// execute starts the participants, injects the faults and collects the results.
func (r *run) execute(ctx context.Context) (*result.Result, error) {
	agents, err := r.startAgents(ctx)
	if err != nil {
		return nil, err
	}
	// The agents run on their own schedule. The background tasks are cancelled when the agents finish.
	bgCtx, cancel := context.WithCancel(ctx)
	defer cancel()
	measured := time.Now().Add(r.s.WarmUp())
	var background sync.WaitGroup
	rooms := new(roomCheck)
	background.Go(func() { rooms.begin(bgCtx, r.mesh, measured) })
	background.Go(func() { r.injectFaults(bgCtx, measured) })
	background.Go(func() { r.markStages(bgCtx, measured) })
	background.Go(func() { r.showProgress(bgCtx) })
	if r.mesh != nil {
		background.Go(func() { r.mesh.sample(bgCtx, measured, measured.Add(r.s.Duration)) })
	} else {
		background.Go(func() { r.readTargets(ctx, measured, measured.Add(r.s.Duration)) })
	}
	background.Go(func() { // on cancellation, make the agents stop and send their results
		<-bgCtx.Done()
		for _, a := range agents {
			_ = a.in.Close()
		}
	})
	var finishProfile func() ([]byte, error)
	if r.o.Profiles != "" {
		finishProfile = profileCPU(r.s.WarmUp(), r.s.Duration)
	}
	out, err := r.collect(ctx, agents)
	cancel()
	background.Wait()
	if finishProfile != nil {
		err = errors.Join(err, r.writeProfiles(finishProfile, agents))
	}
	if err != nil {
		return nil, err
	}
	r.complete(out)
	if ctx.Err() == nil && r.mesh != nil {
		for _, name := range r.s.endingRooms() {
			delete(rooms.before, name)
		}
		if out.Rooms = rooms.end(ctx, r.mesh); out.Rooms != nil {
			out.Rooms.Refused = r.openFailures
		}
	}
	return out, ctx.Err()
}

// startAgents starts an agent for each region that has participants.
func (r *run) startAgents(ctx context.Context) (agents []*agent, err error) {
	defer func() {
		for i := 0; err != nil && i < len(agents); i++ {
			agents[i].kill()
			_ = agents[i].wait()
		}
	}()
	populated := 0
	for _, region := range r.s.Regions {
		populated += min(region.People, 1)
	}
	for i, region := range r.s.Regions {
		if region.People == 0 {
			continue
		}
		var at *wan.Region
		var to Target
		if r.mesh != nil {
			at, to = r.net.Region(region.Name), Target{URL: "ws://" + r.signalAddr(i), Key: r.mesh.key}
		} else {
			to = r.o.Targets[i%len(r.o.Targets)]
		}
		var a *agent
		o := order{Plan: r.s.planOf(region, to), AwaitStart: true, Profile: r.o.Profiles != ""}
		if r.mesh != nil {
			o.WANDelay, o.TURNCertificate = r.s.wanDelay(), string(r.mesh.turnCertificate)
		}
		if n := len(r.o.Agents); n > 0 {
			a, err = callAgent(ctx, r.o.Agents[i%n], r.o.Secret, region.Name, o)
		} else {
			a, err = startAgent(r.o.Binary, region.Name, r.o.Logs, at, o, populated)
		}
		if err != nil {
			return agents, err
		}
		agents = append(agents, a)
	}
	return agents, startTogether(ctx, agents)
}

// signalAddr returns the address that the participants of the i-th region dial. A load balancer that can only ever
// choose one node is left out, because it would cost CPU time for each message.
func (r *run) signalAddr(i int) string {
	b := r.balancers[i]
	local := slices.DeleteFunc(r.mesh.all(), func(n *member) bool { return n.region != b.region })
	if len(local) == 1 && len(r.s.Faults) == 0 {
		return local[0].signalAddr()
	}
	return b.addr()
}

// planOf returns the plan for the participants of one region.
func (s *Scenario) planOf(r Region, to Target) load.Plan {
	// A plan's intervals apply to each participant, whereas a scenario's apply to the run as a whole.
	participants := time.Duration(s.People())
	p := load.Plan{
		Seed: s.Seed, Key: to.Key, Regions: s.RegionNames(), Ramp: s.WarmUp(), Settle: s.Settle, Duration: s.Duration,
		Layout: s.Layout, Codec: s.Codec, FrameRate: s.FrameRate, NoSimulcast: s.NoSimulcast, Steady: s.Steady,
		Chromium: s.Chromium && !s.BuiltInPage, BuiltInPage: s.BuiltInPage, Link: s.Link, Independent: s.Independent,
		Return: participants * s.Return, Page: s.Page, Mute: participants * s.Mute, Chat: participants * s.Chat, MutedLast: s.MutedLast,
		Applause: s.Applause, Turn: s.Turn, Lines: s.Lines, Probes: s.probesIn(r.Name), Meetings: s.meetings(),
		PageRates: s.BuiltInPage && s.Codec == "", RollCall: s.RollCall,
	}
	for _, other := range s.Regions {
		g := load.Group{
			Region: other.Name, Room: s.Room, Rooms: s.roomCount(), People: other.People, Cameras: other.Cameras,
			Microphones: other.Microphones, Screens: other.Screens, MutedCameras: other.MutedCameras,
			MutedMicrophones: other.MutedMicrophones,
		}
		if other.Name == r.Name {
			g.URL = to.URL
			p.Groups = append(p.Groups, g)
		} else if other.People > 0 {
			p.Remote = append(p.Remote, g)
		}
	}
	return p
}

// collect reads from all agents until they exit, and merges their results.
func (r *run) collect(ctx context.Context, agents []*agent) (*result.Result, error) {
	type end struct {
		r   *result.Result
		err error
	}
	ends := make(chan end, len(agents))
	for _, a := range agents {
		go func() { // returns when the agent exits
			res, err := a.read(func(s *result.Snapshot) { // each agent covers one region
				r.mu.Lock()
				live := r.live[a.name]
				live.Add(s)
				r.live[a.name] = live
				r.mu.Unlock()
			})
			if err == nil {
				gaps := res.SoundGaps.Clone()
				gaps.Merge(&res.PictureGaps)
				r.mu.Lock()
				if r.gaps == nil {
					r.gaps = make(map[string]result.Hist)
				}
				r.gaps[a.name] = gaps
				r.mu.Unlock()
			}
			ends <- end{res, err}
		}()
	}
	stop := make(chan struct{})
	defer close(stop)
	go func() { // exits no later than when collect returns
		select {
		case <-ctx.Done():
		case <-stop:
			return
		}
		select {
		case <-time.After(abortTimeout):
			for _, a := range agents {
				a.kill()
			}
		case <-stop:
		}
	}()
	var out *result.Result
	var errs []error
	common := int64(math.MaxInt64) // the last second that every agent measured
	for range agents {
		e := <-ends
		if e.err == nil && len(e.r.Seconds) > 0 {
			common = min(common, e.r.Seconds[len(e.r.Seconds)-1].Unix)
		}
		switch {
		case e.err != nil:
			errs = append(errs, e.err)
			for _, a := range agents { // stop the others, because a partial load would be misleading
				_ = a.in.Close()
			}
		case out == nil:
			out = e.r
		default:
			out.Merge(e.r)
		}
	}
	if out != nil { // later seconds would wrongly suggest that participants had left
		out.Seconds = slices.DeleteFunc(out.Seconds, func(s result.Second) bool { return s.Unix > common })
	}
	return out, errors.Join(errs...)
}

// tempDirPrefix is the prefix of temporary directory names. It is followed by the process ID.
const tempDirPrefix = "maille-bench-"

// removeLeftovers deletes the temporary directories of runs that were killed. Such runs leave nothing else behind.
func removeLeftovers() {
	found, _ := filepath.Glob(filepath.Join(os.TempDir(), tempDirPrefix+"*")) // the pattern is valid
	for _, dir := range found {
		pid, _, _ := strings.Cut(strings.TrimPrefix(filepath.Base(dir), tempDirPrefix), "-")
		var id int
		if _, err := fmt.Sscanf(pid, "%d", &id); err == nil && id > 0 && !running(id) {
			_ = os.RemoveAll(dir)
		}
	}
}
