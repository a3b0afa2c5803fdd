package agent

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"maille/proto/livekit"
)

// program is a worker with the processes that do its jobs. Like LiveKit's SDK for Python it says how
// jobs end and which ones it still does after it has connected again, or like the one for JavaScript
// it does not.
type program struct {
	w       *world
	kind    livekit.JobType
	name    string
	reports bool
	refuses bool
	load    float32
	offers  atomic.Int32 // of jobs
	given   atomic.Int32 // jobs

	mu   sync.Mutex               // guards the fields below
	jobs map[string]*livekit.Job  // by the identity of the agent
	news []*livekit.WorkerMessage // for the next connection
	conn *pipe
	dead bool
	done sync.WaitGroup
}

// pipe is the conn of a program.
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

// send returns false if the connection has ended.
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

// run starts a program, which connects to the nth living node, and to the next whenever it has to.
func (w *world) run(p *program, n int) *program {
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

// connect returns when the connection has ended.
func (p *program) connect(m *member) {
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
	news := p.news
	p.news = nil
	p.mu.Unlock()
	if !m.agents.enter() {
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
		_ = m.agents.serve(c, "key")
		c.Close(0, "")
	})
	for {
		select {
		case s := <-c.down:
			p.take(c, s)
		case <-c.closed:
			return
		}
	}
}

func (p *program) take(c *pipe, m *livekit.ServerMessage) {
	switch m := m.Message.(type) {
	case *livekit.ServerMessage_Availability:
		p.offers.Add(1)
		c.send(&livekit.WorkerMessage{Message: &livekit.WorkerMessage_Availability{Availability: &livekit.AvailabilityResponse{
			JobId: m.Availability.Job.Id, Available: !p.refuses, ParticipantIdentity: "agent-" + m.Availability.Job.Id,
		}}})
	case *livekit.ServerMessage_Assignment:
		p.done.Go(func() { p.begin(m.Assignment.Job) })
	case *livekit.ServerMessage_Termination:
		p.mu.Lock()
		room := p.jobs["agent-"+m.Termination.JobId].GetRoom().GetName()
		p.mu.Unlock()
		if !p.w.leave(room, "agent-"+m.Termination.JobId, livekit.DisconnectReason_CLIENT_INITIATED) {
			p.ended("agent-" + m.Termination.JobId)
		}
	}
}

// begin has an agent join its room, which takes a while.
func (p *program) begin(job *livekit.Job) {
	p.given.Add(1)
	identity := job.State.ParticipantIdentity
	p.mu.Lock()
	p.jobs[identity] = job
	p.mu.Unlock()
	time.Sleep(time.Second)
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.dead || p.jobs[identity] == nil {
		return
	}
	p.w.mu.Lock()
	p.w.agents[identity] = p
	p.w.mu.Unlock()
	if !p.w.join(job.Room.Name, &livekit.ParticipantInfo{Identity: identity, Kind: livekit.ParticipantInfo_AGENT}) {
		delete(p.jobs, identity)
	}
}

// ended notes that the process of a job has ended.
func (p *program) ended(identity string) {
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
		p.news = append(p.news, m)
		p.mu.Unlock()
	}
}

// agents lists the identities of those who do its jobs.
func (p *program) agents() []string {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.Collect(maps.Keys(p.jobs))
}

// disconnect ends the connection, but neither the program nor its agents.
func (p *program) disconnect() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.conn != nil {
		p.conn.Close(0, "")
	}
}

// kill ends the program. Its agents are in their rooms until the nodes notice.
func (p *program) kill() {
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
