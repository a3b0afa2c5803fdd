package plan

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
	"maille/bench/load/result"
	"maille/bench/load/usage"
	"maille/bench/load/wan"
)

// Options say how to run a scenario.
type Options struct {
	Scenario *Scenario
	// Binary is maille, which nodes and people run.
	Binary string
	// Older is another version, which nodes run first, until the scenario upgrades them.
	Older string
	// Targets are running servers, one for each region, or one for all. Without any, the run has
	// nodes of its own.
	Targets []Target
	// Agents are the addresses of other machines that play the people of the regions, with targets
	// only. Secret is theirs.
	Agents []string
	Secret string
	// Logs is a folder for the logs of all processes. Without it they are deleted.
	Logs string
	// Live gets a line each second.
	Live io.Writer
	// Command is how to repeat the run.
	Command string
}

// abortTimeout is how long the people have to say what they measured after the run was stopped.
const abortTimeout = 15 * time.Second

// Run runs a scenario and returns what was measured. If ctx ends early, the result is that of the time
// until then, and the error context.Canceled. Nothing that it started runs on.
func Run(ctx context.Context, o Options) (*result.Result, error) {
	removeLeftovers()
	dir, err := os.MkdirTemp("", fmt.Sprintf("%s%d-", folderPrefix, os.Getpid()))
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(dir)
	if o.Logs == "" {
		o.Logs = dir
	} else if err := os.MkdirAll(o.Logs, 0o755); err != nil {
		return nil, err
	}
	r := &run{o: o, s: o.Scenario}
	if o.Older == "" && slices.ContainsFunc(r.s.Faults, func(f Fault) bool { return f.Action.Verb == DowngradeNode }) {
		return nil, fmt.Errorf("%s needs another version to downgrade to; name its binary with --older", r.s.Name)
	}
	if len(o.Agents) > 0 {
		switch {
		case len(o.Targets) == 0:
			return nil, errors.New("--agents needs --target, because the nodes of a run can be reached on this machine only")
		case len(o.Agents) > len(r.s.Regions):
			return nil, fmt.Errorf("%d agents for %d regions; each region has one", len(o.Agents), len(r.s.Regions))
		}
		r.say("people   played by %s; one-way delays contain the differences of their clocks, so keep these in step with NTP", strings.Join(o.Agents, ", "))
	}
	if len(o.Targets) > 0 {
		if len(r.s.Faults) > 0 {
			return nil, fmt.Errorf("%s has faults, and they need nodes of its own; leave out --target, or choose another scenario", r.s.Name)
		}
		for _, t := range o.Targets {
			if err := t.Reachable(ctx); err != nil {
				return nil, err
			}
			if _, err := t.read(ctx); err != nil {
				return nil, err
			}
		}
		return r.play(ctx)
	}
	if err := r.open(ctx, dir); err != nil {
		r.close(true)
		return nil, err
	}
	defer func() { r.close(ctx.Err() != nil) }()
	return r.play(ctx)
}

// run is a running scenario.
type run struct {
	o         Options
	s         *Scenario
	net       *wan.Network // nil with targets, as what follows
	mesh      *mesh
	balancers []*balancer
	measured  []wan.Measured
	before    wan.Load // before anybody joined

	mu    sync.Mutex // guards what follows
	marks []result.Mark
	notes []string                    // what makes the figures doubtful
	live  map[string]*result.Snapshot // the newest of each agent
	gaps  map[string]result.Hist      // of the people of each region
	costs []result.Server             // of targets
	// How many rooms were opened during the run, and how many of them could not be.
	opened, unopened int
}

// open makes the network and starts the nodes.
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
	r.warn(idle)
	for _, m := range r.measured {
		r.say("network  %s", m)
		if why := m.Wrong(); why != "" {
			r.notes = append(r.notes, "the network is not what it should be, because this machine has other work: "+why)
		}
	}
	if r.mesh, err = newMesh(r.o.Binary, dir, r.o.Logs, r.net); err != nil {
		return err
	}
	r.mesh.older, r.mesh.small = r.o.Older, r.s.smallDisks()
	begun := time.Now()
	if err := r.mesh.start(ctx, r.s.Regions); err != nil {
		return err
	}
	r.say("nodes    %d ready after %.1f s", len(r.mesh.all()), time.Since(begun).Seconds())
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

func (r *run) close(stopped bool) {
	for _, b := range r.balancers {
		b.close()
	}
	if r.mesh != nil {
		r.mesh.close(stopped)
	}
	if r.net != nil {
		r.net.Close()
	}
}

func (r *run) say(format string, args ...any) {
	if r.o.Live != nil {
		r.mu.Lock()
		defer r.mu.Unlock()
		fmt.Fprintf(r.o.Live, format+"\n", args...)
	}
}

// play lets people join and causes the faults.
func (r *run) play(ctx context.Context) (*result.Result, error) {
	r.live = make(map[string]*result.Snapshot)
	agents, err := r.startAgents(ctx)
	if err != nil {
		return nil, err
	}
	// The people keep their own time. What goes with them ends when they do.
	with, cancel := context.WithCancel(ctx)
	defer cancel()
	measured := time.Now().Add(r.s.WarmUp())
	var beside sync.WaitGroup
	rooms := new(roomCheck)
	beside.Go(func() { rooms.begin(with, r.mesh, measured) })
	beside.Go(func() { r.causeFaults(with, measured) })
	beside.Go(func() { r.show(with) })
	if r.mesh != nil {
		beside.Go(func() { r.mesh.sample(with, measured, measured.Add(r.s.Duration)) })
	} else {
		beside.Go(func() { r.readTargets(ctx, measured, measured.Add(r.s.Duration)) })
	}
	beside.Go(func() { // an early end: they still say what they measured, but not for ever
		<-with.Done()
		for _, a := range agents {
			_ = a.in.Close()
		}
	})
	out, err := r.collect(ctx, agents)
	cancel()
	beside.Wait()
	if err != nil {
		return nil, err
	}
	r.complete(out)
	if ctx.Err() == nil && r.mesh != nil {
		if out.Rooms = rooms.end(ctx, r.mesh); out.Rooms != nil {
			out.Rooms.Refused = r.unopened
		}
	}
	return out, ctx.Err()
}

// startAgents starts a process for the people of each region.
func (r *run) startAgents(ctx context.Context) (agents []*agent, err error) {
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
			at, to = r.net.Region(region.Name), Target{URL: "ws://" + r.balancers[i].addr(), Key: r.mesh.key}
		} else {
			to = r.o.Targets[i%len(r.o.Targets)]
		}
		var a *agent
		if n := len(r.o.Agents); n > 0 {
			a, err = callAgent(ctx, r.o.Agents[i%n], r.o.Secret, region.Name, r.s.planOf(region, to))
		} else {
			a, err = startAgent(r.o.Binary, region.Name, r.o.Logs, at, r.s.planOf(region, to), populated)
		}
		if err != nil {
			for _, a := range agents {
				a.kill()
				_ = a.wait()
			}
			return nil, err
		}
		agents = append(agents, a)
	}
	return agents, nil
}

// planOf is what the people of a region do.
func (s *Scenario) planOf(r Region, to Target) load.Plan {
	// A plan says how often each person does something, and the scenario how often anybody does.
	people, microphones := time.Duration(s.People()), 0
	for _, r := range s.Regions {
		microphones += r.Microphones
	}
	return load.Plan{
		Seed: s.Seed, Key: to.Key, Regions: s.RegionNames(), Ramp: s.WarmUp(), Settle: s.Settle, Duration: s.Duration,
		Layout: s.Layout, Codec: s.Codec, FrameRate: s.FrameRate, NoSimulcast: s.NoSimulcast, Steady: s.Steady, Chromium: s.Chromium,
		Return: people * s.Return, Page: s.Page, Mute: people * s.Mute, Chat: people * s.Chat,
		// The people of a region take turns among themselves, so each region gets its part of the time.
		Talk: float64(r.Microphones) / float64(max(microphones, 1)),
		Groups: []load.Group{{
			Region: r.Name, URL: to.URL, Room: s.Room, Rooms: s.Rooms, People: r.People, Cameras: r.Cameras, Microphones: r.Microphones, Screens: r.Screens,
			MutedCameras: r.MutedCameras, MutedMicrophones: r.MutedMicrophones,
		}},
	}
}

// collect reads from all agents until they end, and merges what they measured.
func (r *run) collect(ctx context.Context, agents []*agent) (*result.Result, error) {
	type end struct {
		r   *result.Result
		err error
	}
	ends := make(chan end, len(agents))
	for _, a := range agents {
		go func() { // ends with the process
			res, err := a.read(func(s *result.Snapshot) { // of one region
				r.mu.Lock()
				r.live[a.name] = s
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
	go func() { // ends with this function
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
	common := int64(math.MaxInt64) // the last second that all have measured
	for range agents {
		e := <-ends
		if e.err == nil && len(e.r.Seconds) > 0 {
			common = min(common, e.r.Seconds[len(e.r.Seconds)-1].Unix)
		}
		switch {
		case e.err != nil:
			errs = append(errs, e.err)
			for _, a := range agents { // the others alone would measure something else
				_ = a.in.Close()
			}
		case out == nil:
			out = e.r
		default:
			out.Merge(e.r)
		}
	}
	if out != nil { // in later ones, people would seem to have left
		out.Seconds = slices.DeleteFunc(out.Seconds, func(s result.Second) bool { return s.Unix > common })
	}
	return out, errors.Join(errs...)
}

// folderPrefix begins the names of temporary folders. The process ID follows.
const folderPrefix = "maille-bench-"

// removeLeftovers deletes the temporary folders of runs that were killed. Nothing else of them is left.
func removeLeftovers() {
	found, _ := filepath.Glob(filepath.Join(os.TempDir(), folderPrefix+"*")) // the pattern is right
	for _, dir := range found {
		pid, _, _ := strings.Cut(strings.TrimPrefix(filepath.Base(dir), folderPrefix), "-")
		var id int
		if _, err := fmt.Sscanf(pid, "%d", &id); err == nil && id > 0 && !running(id) {
			_ = os.RemoveAll(dir)
		}
	}
}
