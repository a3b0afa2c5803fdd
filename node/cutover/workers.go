package cutover

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"maille/node/agent"
	"maille/node/auth"
	"maille/node/signal"
	"maille/node/store"
	"maille/node/util/pause"
	"maille/proto/livekit"
	"maille/relay/fault"
)

const (
	// workerQueueLimit is the number of a worker's messages that wait for LiveKit. Beyond it, the node reconnects.
	workerQueueLimit = 256
	// workerJobLimit is the number of LiveKit's open offers and jobs for one worker. Beyond it, offers are declined.
	workerJobLimit = 4096
	// workerRetryInterval is the pause before a worker is registered with LiveKit again.
	workerRetryInterval = 2 * time.Second
)

// jobKind holds the IDs of LiveKit's running jobs. A worker that reconnects lists its jobs, and a node terminates those
// that it does not know.
var jobKind = store.Kind{Name: "agent jobs on LiveKit", Prefix: "cutover-job/", MaxEntries: 100_000, MaxBytes: 8 << 20, Life: 24 * time.Hour}

// sharedWorker is the connection of an agent worker that both sides use. The worker sees one server. Its messages about a
// job go to the side that has offered the job, and its status goes to both.
type sharedWorker struct {
	agent.Conn
	service *Service
	claims  *auth.Claims
	query   string
	ctx     context.Context
	wg      sync.WaitGroup
	started bool // used only by Read

	mu     sync.Mutex             // guards the fields below
	status *livekit.WorkerMessage // the last one, for a new registration
	link   *workerLink            // nil while LiveKit is not connected
}

// workerLink is one connection to LiveKit, which forgets a worker's jobs when it closes.
type workerLink struct {
	queue chan *livekit.WorkerMessage
	jobs  map[string]bool // by ID
	close context.CancelFunc
}

// shareWorker implements agent.Service.Share.
func (s *Service) shareWorker(r *http.Request, claims *auth.Claims, c agent.Conn) (agent.Conn, func()) {
	query := r.URL.Query()
	query.Del("access_token")
	ctx, cancel := context.WithCancel(s.ctx)
	w := &sharedWorker{Conn: c, service: s, claims: claims, query: query.Encode(), ctx: ctx}
	s.workers.Add(1)
	return w, func() {
		cancel()
		w.wg.Wait()
		s.workers.Add(-1)
	}
}

// Read returns the next message that concerns this node.
func (w *sharedWorker) Read(ctx context.Context) (*livekit.WorkerMessage, error) {
	for {
		m, err := w.Conn.Read(ctx)
		if err != nil {
			return nil, err
		}
		if m.GetRegister() != nil && !w.started {
			w.started = true
			registration := proto.CloneOf(m)
			w.unit().Go(&w.wg, func() { w.stayRegistered(registration) })
		}
		w.hideJobs(m)
		if !w.divert(m) {
			return m, nil
		}
	}
}

func (w *sharedWorker) unit() *fault.Unit {
	return w.service.deps.Faults.Unit(fault.AgentJob, func(err error) { w.Close(signal.CloseInternal, err.Error()) })
}

// hideJobs removes LiveKit's jobs from the list of a worker that has reconnected, and forgets those that end.
func (w *sharedWorker) hideJobs(m *livekit.WorkerMessage) {
	jobs := w.service.jobs
	if list := m.GetMigrateJob(); list != nil {
		list.JobIds = slices.DeleteFunc(list.JobIds, func(id string) bool {
			_, theirs := jobs.Encoded(id)
			return theirs
		})
	}
	if ends(m.GetUpdateJob()) {
		jobs.Delete(m.GetUpdateJob().JobId)
	}
}

func ends(u *livekit.UpdateJobStatus) bool {
	return u.GetStatus() == livekit.JobStatus_JS_SUCCESS || u.GetStatus() == livekit.JobStatus_JS_FAILED
}

// divert sends LiveKit the messages that concern it, and reports whether m concerns it alone.
func (w *sharedWorker) divert(m *livekit.WorkerMessage) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	var job string
	ended := false
	switch body := m.Message.(type) {
	case *livekit.WorkerMessage_UpdateWorker:
		w.status = proto.CloneOf(m)
		w.link.send(w.status)
	case *livekit.WorkerMessage_Ping:
		w.link.send(proto.CloneOf(m))
	case *livekit.WorkerMessage_Availability:
		job, ended = body.Availability.GetJobId(), !body.Availability.GetAvailable()
	case *livekit.WorkerMessage_UpdateJob:
		job, ended = body.UpdateJob.GetJobId(), ends(body.UpdateJob)
	case *livekit.WorkerMessage_CreateJobToken:
		job = body.CreateJobToken.GetJobId()
	}
	if job == "" || w.link == nil || !w.link.jobs[job] {
		return false
	}
	if ended {
		delete(w.link.jobs, job)
	}
	w.link.send(m)
	return true
}

// send does nothing on a nil link.
func (l *workerLink) send(m *livekit.WorkerMessage) {
	if l == nil {
		return
	}
	select {
	case l.queue <- m:
	default:
		l.close()
	}
}

func (w *sharedWorker) stayRegistered(registration *livekit.WorkerMessage) {
	for warned := false; ; {
		registered, err := w.register(registration)
		if warned = warned && !registered; !warned && w.ctx.Err() == nil {
			w.service.deps.Log.Warn("cutover: an agent worker is not registered with LiveKit", "agent", registration.GetRegister().AgentName, "err", err)
			warned = true
		}
		if !pause.For(w.ctx, workerRetryInterval) {
			return
		}
	}
}

// dial signs a new token, because the worker's own may have expired.
func (w *sharedWorker) dial(ctx context.Context) (*websocket.Conn, error) {
	u := w.service.livekit
	token, err := u.keys.Mint(w.claims.Key, w.claims, tokenTTL)
	if err != nil {
		return nil, err
	}
	target := u.url.JoinPath("agent")
	target.RawQuery = w.query
	ctx, cancel := context.WithTimeout(ctx, forwardTimeout)
	defer cancel()
	ws, _, err := websocket.Dial(ctx, target.String(), &websocket.DialOptions{
		HTTPClient: u.client, HTTPHeader: http.Header{"Authorization": {"Bearer " + token}, loopHeader: {"1"}},
	})
	return ws, err
}

// register serves one connection to LiveKit until it fails.
func (w *sharedWorker) register(registration *livekit.WorkerMessage) (registered bool, _ error) {
	var writer sync.WaitGroup
	defer writer.Wait()
	ctx, cancel := context.WithCancel(w.ctx)
	defer cancel()
	ws, err := w.dial(ctx)
	if err != nil {
		return false, err
	}
	defer ws.CloseNow()
	ws.SetReadLimit(signal.MaxMessage)

	link := &workerLink{queue: make(chan *livekit.WorkerMessage, workerQueueLimit), jobs: make(map[string]bool), close: cancel}
	link.send(registration)
	w.setLink(link)
	defer w.setLink(nil)
	w.unit().Go(&writer, func() { link.write(ctx, ws) })
	for {
		m := new(livekit.ServerMessage)
		_, b, err := ws.Read(ctx)
		if err = errors.Join(err, proto.Unmarshal(b, m)); err != nil {
			return registered, err
		}
		if m.GetRegister() != nil && !registered {
			registered = true
			w.service.sharedWorkers.Add(1)
			defer w.service.sharedWorkers.Add(-1)
		}
		if id := m.GetAssignment().GetJob().GetId(); id != "" {
			if err := w.service.jobs.Put(id, new(emptypb.Empty)); err != nil {
				w.service.deps.Log.Warn("cutover: an agent job on LiveKit will end if its worker reconnects", "job", id, "err", err)
			}
		}
		if w.accepts(link, m) {
			w.Write(m)
		}
	}
}

func (w *sharedWorker) setLink(link *workerLink) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.link = link; w.status != nil {
		link.send(w.status)
	}
}

func (l *workerLink) write(ctx context.Context, ws *websocket.Conn) {
	defer l.close()
	for {
		select {
		case m := <-l.queue:
			if b, err := proto.Marshal(m); err != nil || ws.Write(ctx, websocket.MessageBinary, b) != nil {
				return
			}
		case <-ctx.Done():
			return
		}
	}
}

// accepts reports whether the worker receives a message from LiveKit. The node itself answers its registration and pings.
func (w *sharedWorker) accepts(link *workerLink, m *livekit.ServerMessage) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch body := m.Message.(type) {
	case *livekit.ServerMessage_Register, *livekit.ServerMessage_Pong:
		return false
	case *livekit.ServerMessage_Availability:
		job := body.Availability.GetJob()
		if len(link.jobs) >= workerJobLimit || !w.service.deps.Config.Current().Scopes.Allows(w.claims.Key, job.GetRoom().GetName()) {
			link.send(&livekit.WorkerMessage{Message: &livekit.WorkerMessage_Availability{Availability: &livekit.AvailabilityResponse{JobId: job.GetId()}}})
			return false
		}
		link.jobs[job.GetId()] = true
	}
	return true
}
