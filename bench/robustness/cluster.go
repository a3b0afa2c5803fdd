package robustness

import (
	"context"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net/http"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"maille/bench/integration"
	"maille/bench/robustness/history"
	"maille/bench/robustness/schedule"
	"maille/bench/sim"
	"maille/node"
	"maille/node/config"
	adminpb "maille/proto/admin"
)

const (
	clusterName = "robustness"
	apiKey      = "APIbackend"
	spareKey    = "APIspare" // for schedule.RevokeKey
	apiSecret   = "a-secret-for-simulations-of-32-bytes-or-more"

	// healthCheckDelay is how long the load balancer keeps using a node that has stopped responding.
	healthCheckDelay = time.Second
)

// machine is what remains of a node between its processes.
type machine struct {
	*sim.Host
	options node.Options
	process *process // nil while the node is down or stopping
	// The load balancer avoids the node between these times.
	unhealthyFrom, unhealthyUntil time.Time
	// overloads is the number of schedule.Overload steps in effect.
	overloads atomic.Int32
	// diskResumes is the end of a schedule.PauseDisk, or nil.
	diskResumes atomic.Pointer[time.Time]
}

// process is one run of a node. It is also that node's log destination.
type process struct {
	*machine
	run   *run
	node  *node.Node
	close func()
	// These are set if the schedule opens files.
	dataDir, recordDir string
	// dead is set when the process is killed. Its goroutines still have to end, without any visible effect.
	dead atomic.Bool
}

// Write receives one line of the node's log.
func (p *process) Write(b []byte) (int, error) {
	if _, line, _ := strings.Cut(strings.TrimSpace(string(b)), " "); !p.dead.Load() {
		if p.run.logf("%s", line); strings.Contains(line, " panic=") {
			p.run.record(history.Event{Kind: history.Panicked, Node: p.Name(), Error: line})
		}
		if p.run.OpensFiles() {
			p.run.files.noteTakeover(p.Name(), line)
		}
	}
	return len(b), nil
}

var nodeNetwork = netip.MustParsePrefix("10.0.0.0/16")

func nodeIP(i int) string { return fmt.Sprintf("10.0.%d.1", i+1) }

func (r *run) newDir() string { return must(os.MkdirTemp(r.dir, "")) }

func (r *run) newMachine(i int) *machine {
	launcher := integration.Launcher{Cluster: clusterName, CA: r.ca, Founders: r.Nodes, NewDir: r.newDir}
	for founder := range r.Nodes {
		launcher.Seeds = append(launcher.Seeds, nodeIP(founder)+":7946")
	}
	m := &machine{Host: r.net.Host(schedule.NodeName(i), schedule.Regions[i%len(schedule.Regions)], nodeIP(i))}
	m.options = must(launcher.Options(m.Name(), m.Host))
	cfg := &m.options.Config
	cfg.Keys = map[string]string{apiKey: apiSecret, spareKey: apiSecret + "-spare"}
	cfg.Webhook = config.Webhook{URLs: []string{"http://backend/"}, APIKey: apiKey}
	if !r.Learns() { // random entry nodes must spread a client's sessions over the regions
		cfg.RegionLearning = config.LearnNothing
	}
	if r.UsesService() { // the audio contains no speech, so the speech server need not exist
		cfg.Meetings.Enabled, cfg.Transcribe.URL = true, speechURL
	}
	if r.OpensFiles() {
		r.files.configure(cfg)
	}
	m.options.CPU = func() float64 { return 0 }
	m.options.SkipComposition, m.options.RaftDisk = true, m.writeToDisk
	if r.includes(schedule.Overload) {
		m.options.PacketWait = m.packetWait
	}
	for _, s := range r.Steps {
		if s.Op == schedule.Skew && s.Target == cfg.Name {
			m.options.ClockOffset = s.For
		}
		if s.Op == schedule.SlowClock && s.Target == cfg.Name {
			m.options.ClockOffset = clockError
		}
	}
	return m
}

func (r *run) addMachine() *machine {
	m := r.newMachine(len(r.machines))
	m.unhealthyUntil = time.Now().Add(time.Hour)
	r.locked(func() { r.machines = append(r.machines, m) })
	return m
}

func (r *run) boot(m *machine) {
	p, o, level := &process{machine: m, run: r}, m.options, slog.LevelError
	if r.log != nil || r.OpensFiles() {
		level = slog.LevelInfo
	}
	if r.OpensFiles() {
		p.dataDir, p.recordDir = o.Config.DataDir, r.files.disks.mount(m.Name())
		o.Config.Record.Dir = p.recordDir
	}
	o.Net = integration.ProcessNet{Host: m.Host, Killed: &p.dead}
	o.Log = slog.New(slog.NewTextHandler(p, &slog.HandlerOptions{Level: level}))
	n, stop, err := integration.Launch(o, func(err error) {
		if !p.dead.Load() {
			r.record(history.Event{Kind: history.Panicked, Node: m.Name(), Error: err.Error()})
		}
	})
	p.node = must(n, err)
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	p.close = func() {
		cancel()
		wg.Wait()
		_ = stop() // fails if a fault has closed its sockets or cut it off
	}
	wg.Go(func() { p.awaitReady(ctx) })
	r.locked(func() { m.process = p })
}

// awaitReady adds the node to the load balancer once it passes the health check.
func (p *process) awaitReady(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(healthCheckDelay / 2):
		}
		if _, err := fetch(p.Host, must(http.NewRequestWithContext(ctx, http.MethodGet, "http://"+p.Name()+":7880/readyz", nil))); err == nil {
			p.run.locked(func() {
				if p.process == p {
					p.unhealthyUntil = time.Now().Add(healthCheckDelay / 2)
				}
			})
			return
		}
	}
}

func (r *run) startCluster() {
	for range r.Nodes {
		r.boot(r.addMachine())
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for _, p := range r.running() {
		if r.includes(schedule.NewCluster) {
			must(p.node.WaitLeader(ctx, 1))
			return
		}
		must(p.node.WaitLeader(ctx, r.Nodes))
		must(p.node.WaitLinks(ctx, r.Nodes))
	}
	time.Sleep(healthCheckDelay)
}

func (r *run) running() (all []*process) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, m := range r.machines {
		if m.process != nil {
			all = append(all, m.process)
		}
	}
	return all
}

// balance chooses a node as a load balancer would. Half of the time it prefers the given region.
func (r *run) balance(random *rand.Rand, region string) *machine {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	healthy := slices.DeleteFunc(slices.Clone(r.machines), func(m *machine) bool { return now.After(m.unhealthyFrom) && now.Before(m.unhealthyUntil) })
	if len(healthy) == 0 {
		return r.machines[0]
	}
	if i := slices.IndexFunc(healthy, func(m *machine) bool { return m.Region() == region }); i >= 0 && random.IntN(2) == 0 {
		return healthy[i]
	}
	return healthy[random.IntN(len(healthy))]
}

// raft returns the leader and the voters according to the leader, or nothing if no node leads a quorum.
func (r *run) raft() (leader string, voters []string) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel() // so that a node does not wait for its peers' reports
	for _, p := range r.running() {
		s, err := p.node.Admin().Status(ctx, new(adminpb.StatusRequest))
		if err != nil || !s.Quorum || s.Leader != p.Name() {
			continue
		}
		for _, n := range s.Nodes {
			if n.Raft == "leader" || n.Raft == "voter" {
				voters = append(voters, n.Name)
			}
		}
		return s.Leader, voters
	}
	return "", nil
}
