package agent

import (
	"context"
	"maps"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/agent/jobplan"
	"maille/node/auth"
	"maille/node/room/sid"
	"maille/node/signal"
	"maille/placement/state"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
	"maille/relay/fault"
)

const (
	// availabilityTimeout is how long a worker has to accept or decline a job. It matches LiveKit's server.
	availabilityTimeout = 10 * time.Second
	// tokenTTL is how long a job's token is valid. The agent needs it only to join, and then receives refreshed tokens.
	tokenTTL = time.Hour
	// nameAttribute is the participant attribute that LiveKit clients use to find an agent.
	nameAttribute = "lk.agent_name"
)

// Offer implements meshrpc.AgentsServer. It offers a job to a worker on this node, and assigns the job if the worker
// accepts.
func (s *Service) Offer(ctx context.Context, o *meshpb.AgentOffer) (a *meshpb.AgentAnswer, err error) {
	unit := s.deps.Faults.Unit(fault.AgentJob, nil, "job", o.Run.GetJob().GetId(), "worker", o.Worker)
	if failed := unit.Do(func() { a, err = s.offerLocally(ctx, o) }); failed != nil {
		return nil, status.Error(codes.Internal, failed.Error())
	}
	return a, err
}

func (s *Service) offerLocally(ctx context.Context, o *meshpb.AgentOffer) (*meshpb.AgentAnswer, error) {
	s.mu.Lock()
	w := s.workers[o.Worker]
	full := w != nil && len(w.held) >= maxJobs
	s.mu.Unlock()
	switch {
	case w == nil || o.Run.GetJob().GetState() == nil:
		return nil, status.Errorf(codes.NotFound, "no worker %q is connected to this node", o.Worker)
	case full:
		return nil, status.Errorf(codes.ResourceExhausted, "the worker has reached the limit of %d jobs", maxJobs)
	}
	a, assignment, err := w.offer(ctx, o.Run.Job, &auth.Job{Key: o.Key, Run: o.Run.Number})
	if assignment == nil {
		return a, err
	}
	run := proto.CloneOf(o.Run)
	run.Job.State.ParticipantIdentity = a.Identity
	if !w.hold(o.Key, run) {
		return nil, status.Error(codes.Unavailable, "the worker has disconnected")
	}
	w.conn.Write(assignment)
	s.schedulePass()
	a.Owner = s.deps.Cluster.Self()
	return a, nil
}

// offer offers a job to the worker. It returns the assignment message, or nil if the worker declines.
func (w *worker) offer(ctx context.Context, job *livekit.Job, claim *auth.Job) (*meshpb.AgentAnswer, *livekit.ServerMessage, error) {
	// The offer itself reveals the room, and the node that made it may not know about the revocation or about scopes.
	if !w.mayServe(job.Room.GetName()) {
		return nil, nil, status.Error(codes.PermissionDenied, "the worker's API key is revoked, or the room is outside its scope")
	}
	job = proto.CloneOf(job)
	job.Namespace = w.info.Namespace //nolint:staticcheck // deprecated, but older workers read it
	answer, err := w.availability(ctx, job)
	if err != nil || !answer.Available {
		return &meshpb.AgentAnswer{Terminate: answer.GetTerminate()}, nil, err
	}
	if answer.ParticipantIdentity == "" {
		answer.ParticipantIdentity = "agent-" + job.Id
	}
	token, err := w.token(job, answer, claim)
	if err != nil {
		return nil, nil, err
	}
	job = proto.CloneOf(job) // the queued offer still refers to the original
	job.State.Status, job.State.WorkerId, job.State.ParticipantIdentity = livekit.JobStatus_JS_RUNNING, w.info.Id, answer.ParticipantIdentity
	return &meshpb.AgentAnswer{Accepted: true, Identity: answer.ParticipantIdentity},
		&livekit.ServerMessage{Message: &livekit.ServerMessage_Assignment{Assignment: &livekit.JobAssignment{Job: job, Token: token}}}, nil
}

// startSimulation ignores an invalid request, and one that overlaps the previous, because the protocol has no refusal.
func (w *worker) startSimulation(r *livekit.SimulateJobRequest) {
	s, room := w.service, r.GetRoom().GetName()
	s.mu.Lock()
	defer s.mu.Unlock()
	if w.simulating || room == "" || len(room) > state.MaxName {
		return
	}
	w.simulating = true
	s.deps.Faults.Unit(fault.AgentJob, nil, "worker", w.info.Id).Go(&s.running, func() {
		defer func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			w.simulating = false
		}()
		w.simulate(r)
	})
}

// simulate offers a worker a job that the worker requested itself, as `connect --room` in LiveKit's Node.js agents SDK
// does. As on LiveKit's server, the job belongs to no dispatch and is never offered to another worker.
func (w *worker) simulate(r *livekit.SimulateJobRequest) {
	s := w.service
	job := &livekit.Job{
		Id: sid.New("AJ_"), Room: r.Room, Participant: r.Participant, AgentName: w.info.AgentName, Deployment: w.info.Deployment,
		State: &livekit.JobState{UpdatedAt: time.Now().UnixNano()},
	}
	if r.Participant != nil {
		job.Type = livekit.JobType_JT_PUBLISHER
	}
	_, assignment, err := w.offer(s.ctx, job, nil)
	if assignment != nil {
		w.conn.Write(assignment)
	}
	s.deps.Log.Info("agent worker requested a job", "worker", w.info.Id, "room", r.Room.GetName(), "assigned", assignment != nil, "err", err)
}

func (w *worker) availability(ctx context.Context, job *livekit.Job) (*livekit.AvailabilityResponse, error) {
	answer := make(chan *livekit.AvailabilityResponse, 1)
	w.service.mu.Lock()
	w.answers[job.Id] = answer
	w.service.mu.Unlock()
	defer func() {
		w.service.mu.Lock()
		delete(w.answers, job.Id)
		w.service.mu.Unlock()
	}()
	w.conn.Write(&livekit.ServerMessage{Message: &livekit.ServerMessage_Availability{Availability: &livekit.AvailabilityRequest{Job: job}}})
	timeout := time.NewTimer(availabilityTimeout)
	defer timeout.Stop()
	select {
	case a := <-answer:
		return a, nil
	case <-timeout.C:
		return nil, status.Errorf(codes.DeadlineExceeded, "the worker did not respond within %v", availabilityTimeout)
	case <-w.gone:
		return nil, status.Error(codes.Unavailable, "the worker has disconnected")
	case <-ctx.Done():
		return nil, status.FromContextError(ctx.Err()).Err()
	}
}

// token returns the token with which a job's agent joins. claim is nil for a simulated job.
func (w *worker) token(job *livekit.Job, a *livekit.AvailabilityResponse, claim *auth.Job) (string, error) {
	size := 0
	for k, v := range a.ParticipantAttributes {
		size += len(k) + len(v)
	}
	switch {
	case len(a.ParticipantIdentity) > signal.MaxName, len(a.ParticipantName) > signal.MaxName:
		return "", status.Errorf(codes.InvalidArgument, "the identity or name in the worker's response is longer than %d bytes", signal.MaxName)
	case len(a.ParticipantMetadata) > signal.MaxMetadata, size > signal.MaxAttributes:
		return "", status.Error(codes.InvalidArgument, "the metadata or attributes in the worker's response are too large")
	}
	attributes := make(map[string]string)
	maps.Copy(attributes, a.ParticipantAttributes)
	attributes[nameAttribute] = w.info.AgentName
	if claim != nil {
		attributes[jobplan.AttemptAttribute] = jobplan.Attempt(job.Id, claim.Run)
	}
	// Clients read the agent grant as ParticipantPermission.agent. Without a job claim, it would also let the token
	// register a worker on a node of v1.4.0.
	grants := &auth.Grants{RoomJoin: true, Room: job.Room.GetName(), Agent: claim != nil}
	grants.SetPermission(w.permission)
	return w.service.deps.Keys.Mint(w.apiKey, &auth.Claims{
		Identity: a.ParticipantIdentity, Name: a.ParticipantName, Kind: "agent", Metadata: a.ParticipantMetadata, Attributes: attributes, Video: grants, Job: claim,
	}, tokenTTL)
}
