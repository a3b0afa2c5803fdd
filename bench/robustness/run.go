package robustness

import (
	"context"
	"fmt"
	"hash/fnv"
	"io"
	"math/rand/v2"
	"net/http"
	"sync"
	"sync/atomic"
	"testing/synctest"
	"time"

	"maille/bench/robustness/browser"
	"maille/bench/robustness/history"
	"maille/bench/robustness/schedule"
	"maille/bench/sim"
	"maille/mesh/identity"
)

// resolution groups packet deliveries, because each distinct instant costs CPU time.
const resolution = 5 * time.Millisecond

// run is one execution of a schedule.
type run struct {
	schedule.Schedule
	dir     string
	log     io.Writer // nil disables logging
	net     *sim.Network
	ca      *identity.CA
	backend *sim.Host
	room    string                    // that users join
	meeting meeting                   // if the schedule uses the meeting service
	start   atomic.Pointer[time.Time] // nil until the cluster is ready
	// messages counts the calls of SendData.
	messages atomic.Int32
	blocks   []block // only the goroutine of Run appends
	servers  []*http.Server
	files    *recordingRun // nil unless the schedule opens files

	steps    sync.WaitGroup // the goroutines of steps, which end when their fault has healed
	cleanups sync.WaitGroup // the goroutines that close killed nodes

	mu       sync.Mutex // guards the fields below, and the mutable fields of machines and users
	events   []history.Event
	machines []*machine
	users    map[string]*user
	pages    []*browser.Page
	cuts     map[[2]string]int // number of faults that cut each direction between two hosts
}

// Run executes a schedule and checks its history. It must be called in a synctest bubble. The nodes keep their data in
// dir. log receives the history, the signalling messages and the nodes' logs, and may be nil.
func Run(s schedule.Schedule, dir string, log io.Writer) history.Report {
	r := &run{
		Schedule: s, room: mainRoom, dir: dir, log: log, net: sim.New(s.Seed), ca: must(identity.NewCA(clusterName, 0)),
		users: make(map[string]*user), cuts: make(map[[2]string]int),
	}
	r.net.Resolution(resolution)
	for i, a := range schedule.Regions {
		for _, b := range schedule.Regions[:i] {
			r.net.Path(a, b, sim.Path{Delay: s.Latency})
		}
	}
	r.backend = r.net.Host("backend", schedule.Regions[0], "10.2.0.1")
	r.serve(r.backend, ":80", http.HandlerFunc(r.receiveWebhook))
	ctx, cancel := context.WithCancel(context.Background())
	settle := r.settle
	if s.OpensFiles() {
		r.files = newRecordingRun(ctx, r)
		settle = r.files.settleFiles
	}
	r.startCluster()
	if s.UsesService() {
		r.createMeeting()
	}

	start := time.Now()
	r.start.Store(&start)
	for _, step := range s.Steps {
		time.Sleep(time.Until(start.Add(step.At)))
		synctest.Wait() // so that a kill does not interrupt a write to disk
		r.logf("step %v", step)
		if !r.perform(step) {
			panic(fmt.Sprintf("unknown step %q", step.Op))
		}
	}
	r.steps.Wait()
	report := settle()
	cancel()

	for _, p := range r.pages {
		p.Leave()
		p.Wait()
	}
	for _, p := range r.running() {
		r.cleanups.Go(p.close)
	}
	for _, server := range r.servers {
		_ = server.Close()
	}
	r.net.Close()
	r.cleanups.Wait()
	time.Sleep(time.Minute) // lets the timeouts of abandoned connections end their goroutines
	return report
}

// perform starts a step. It returns false if the step is unknown.
func (r *run) perform(s schedule.Step) bool {
	return r.OpensFiles() && r.files.performStep(s) ||
		r.act(s) || r.moderate(s) || r.callAPI(s) || r.degrade(s) || r.inject(s)
}

// serve runs an HTTP server until the run ends.
func (r *run) serve(host *sim.Host, addr string, handler http.Handler) {
	server, listener := &http.Server{Handler: handler}, must(host.Listen("tcp", addr))
	r.servers = append(r.servers, server)
	r.cleanups.Go(func() { _ = server.Serve(listener) })
}

// must is for calls that fail only if the simulation itself is broken.
func must[T any](v T, err error) T {
	check(err)
	return v
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func (r *run) locked(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

func (r *run) now() history.Time {
	if start := r.start.Load(); start != nil {
		return history.Time(time.Since(*start).Milliseconds())
	}
	return 0
}

func (r *run) record(e history.Event) {
	e.At = r.now()
	r.locked(func() { r.events = append(r.events, e) })
	r.logf("%v", e)
}

func (r *run) logf(format string, args ...any) {
	if r.log != nil {
		fmt.Fprintf(r.log, "time=%d %s\n", r.now(), fmt.Sprintf(format, args...))
	}
}

// random returns a generator that depends only on the seed and a key, so that removing a step does not change the random
// choices of the others.
func (r *run) random(key ...any) *rand.Rand {
	h := fnv.New64a()
	fmt.Fprint(h, key...)
	return rand.New(rand.NewPCG(r.Seed, h.Sum64()))
}

// after runs f as part of the current step.
func (r *run) after(d time.Duration, f func()) {
	r.steps.Go(func() {
		time.Sleep(d)
		f()
	})
}
