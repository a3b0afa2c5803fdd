package agent

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"maille/proto/livekit"
)

// fakeWorker simulates a worker and the processes that run its jobs. If reports is set, it behaves like LiveKit's
// Python SDK: it reports how jobs end and, after reconnecting, which jobs are still running. Otherwise it reports
// neither, like the JavaScript SDK.
type fakeWorker struct {
	w        *fixture
	kind     livekit.JobType
	name     string
	key      string // API key; "key" if empty
	reports  bool
	stalls   bool // its agents never join
	refuses  bool
	load     float32
	offers   atomic.Int32 // number of jobs offered
	assigned atomic.Int32 // number of jobs assigned
	token    atomic.Value // of the latest job

	mu      sync.Mutex               // guards the fields below
	jobs    map[string]*livekit.Job  // by agent identity
	pending []*livekit.WorkerMessage // messages queued for the next connection
	conn    *pipe
	dead    bool
	done    sync.WaitGroup
}

// pipe is an in-memory conn to a fakeWorker.
type pipe struct {
	up     chan *livekit.WorkerMessage
	down   chan *livekit.ServerMessage
	closed chan struct{}
	once   sync.Once
}

var errPipe = errors.New("closed")

func newPipe() *pipe {
	return &pipe{up: make(chan *livekit.WorkerMessage, 100), down: make(chan *livekit.ServerMessage, 100), closed: make(chan struct{})}
}

func (p *pipe) Read(ctx context.Context) (*livekit.WorkerMessage, error) {
	select {
	case m := <-p.up:
		return m, nil
	case <-p.closed:
		return nil, errPipe
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (p *pipe) Write(m *livekit.ServerMessage) {
	select {
	case p.down <- m:
	case <-p.closed:
	}
}

func (p *pipe) Close(int, string) { p.once.Do(func() { close(p.closed) }) }

// send returns false if the connection is closed.
func (p *pipe) send(m *livekit.WorkerMessage) bool {
	select {
	case <-p.closed:
		return false
	default:
	}
	select {
	case p.up <- m:
		return true
	case <-p.closed:
		return false
	}
}

// run starts a fake worker. It connects to the nth live node, and moves on to the next node whenever it is
// disconnected.
func (w *fixture) run(p *fakeWorker, n int) *fakeWorker {
	p.w, p.jobs = w, make(map[string]*livekit.Job)
	p.done.Go(func() {
		for {
			if m := w.any(n); m != nil {
				p.connect(m)
			}
			n++
			time.Sleep(time.Second)
			p.mu.Lock()
			dead := p.dead
			p.mu.Unlock()
			if dead {
				return
			}
		}
	})
	return p
}

// connect blocks until the connection is closed.
func (p *fakeWorker) connect(m *member) {
	c := newPipe()
	p.mu.Lock()
	p.conn = c
	if p.dead {
		c.Close(0, "")
	}
	var still []string
	for _, job := range p.jobs {
		still = append(still, job.Id)
	}
	news := p.pending
	p.pending = nil
	p.mu.Unlock()
	if !m.agents.admit() {
		return
	}
	c.send(&livekit.WorkerMessage{Message: &livekit.WorkerMessage_Register{Register: &livekit.RegisterWorkerRequest{Type: p.kind, AgentName: p.name}}})
	c.send(&livekit.WorkerMessage{Message: &livekit.WorkerMessage_UpdateWorker{UpdateWorker: &livekit.UpdateWorkerStatus{Load: p.load}}})
	if p.reports && len(still) > 0 {
		c.send(&livekit.WorkerMessage{Message: &livekit.WorkerMessage_MigrateJob{MigrateJob: &livekit.MigrateJobRequest{JobIds: still}}})
	}
	for _, m := range news {
		c.send(m)
	}
	p.done.Go(func() {
		defer m.agents.running.Done()
		_ = m.agents.serve(c, cmp.Or(p.key, "key"))
		c.Close(0, "")
	})
	for {
		select {
		case s := <-c.down:
			p.handle(c, s)
		case <-c.closed:
			return
		}
	}
}

func (p *fakeWorker) handle(c *pipe, m *livekit.ServerMessage) {
	switch m := m.Message.(type) {
	case *livekit.ServerMessage_Availability:
		p.offers.Add(1)
		c.send(&livekit.WorkerMessage{Message: &livekit.WorkerMessage_Availability{Availability: &livekit.AvailabilityResponse{
			JobId: m.Availability.Job.Id, Available: !p.refuses, ParticipantIdentity: "agent-" + m.Availability.Job.Id,
		}}})
	case *livekit.ServerMessage_Assignment:
		p.token.Store(m.Assignment.Token)
		p.done.Go(func() { p.startJob(m.Assignment.Job) })
	case *livekit.ServerMessage_Termination:
		p.mu.Lock()
		room := p.jobs["agent-"+m.Termination.JobId].GetRoom().GetName()
		p.mu.Unlock()
		if !p.w.leave(room, "agent-"+m.Termination.JobId, livekit.DisconnectReason_CLIENT_INITIATED) {
			p.ended("agent-" + m.Termination.JobId)
		}
	}
}

// startJob makes an agent join its room after a delay.
func (p *fakeWorker) startJob(job *livekit.Job) {
	p.assigned.Add(1)
	identity := job.State.ParticipantIdentity
	p.mu.Lock()
	p.jobs[identity] = job
	p.mu.Unlock()
	time.Sleep(time.Second)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.dead || p.stalls || p.jobs[identity] == nil {
		return
	}
	p.w.mu.Lock()
	p.w.agents[identity] = p
	p.w.mu.Unlock()
	if !p.w.join(job.Room.Name, &livekit.ParticipantInfo{Identity: identity, Kind: livekit.ParticipantInfo_AGENT}) {
		delete(p.jobs, identity)
	}
}

// ended records that a job's process has exited.
func (p *fakeWorker) ended(identity string) {
	p.mu.Lock()
	job, c, dead := p.jobs[identity], p.conn, p.dead
	delete(p.jobs, identity)
	p.mu.Unlock()
	if job == nil || !p.reports || dead {
		return
	}
	m := &livekit.WorkerMessage{Message: &livekit.WorkerMessage_UpdateJob{UpdateJob: &livekit.UpdateJobStatus{JobId: job.Id, Status: livekit.JobStatus_JS_SUCCESS}}}
	if !c.send(m) {
		p.mu.Lock()
		p.pending = append(p.pending, m)
		p.mu.Unlock()
	}
}

// agents returns the identities of the agents that run the worker's jobs.
func (p *fakeWorker) agents() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Collect(maps.Keys(p.jobs))
}

// disconnect closes the connection. The worker and its agents keep running.
func (p *fakeWorker) disconnect() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.conn != nil {
		p.conn.Close(0, "")
	}
}

// kill stops the worker. Its agents stay in their rooms until the nodes notice that they are gone.
func (p *fakeWorker) kill() {
	p.mu.Lock()
	p.dead = true
	jobs := p.jobs
	p.jobs = make(map[string]*livekit.Job)
	p.mu.Unlock()
	p.disconnect()
	p.done.Wait()
	time.Sleep(10 * time.Second)
	for identity, job := range jobs {
		p.w.leave(job.Room.Name, identity, livekit.DisconnectReason_SIGNAL_CLOSE)
	}
}
