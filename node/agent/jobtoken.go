package agent

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"maille/node/agent/jobplan"
	"maille/node/auth"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// jobTokenTTL is how long a token that a job has requested is valid. It matches LiveKit's server.
const jobTokenTTL = 10 * time.Minute

// requestedClaims holds the claims of a CreateJobTokenRequest. It is not auth.Claims, so that a job can never set those
// that only nodes may.
type requestedClaims struct {
	Identity   string            `json:"identity"`
	Name       string            `json:"name"`
	Kind       string            `json:"kind"`
	Metadata   string            `json:"metadata"`
	Attributes map[string]string `json:"attributes"`
	Video      auth.Grants       `json:"video"`
	RoomConfig json.RawMessage   `json:"roomConfig"`
	RoomPreset string            `json:"roomPreset"`

	// These claims are only read to refuse them.
	SHA256        string                                `json:"sha256"`
	KindDetails   []string                              `json:"kindDetails"`
	SIP           struct{ Admin, Call bool }            `json:"sip"`
	Agent         struct{ Admin, SimulationAdmin bool } `json:"agent"`
	AgentThread   struct{ All bool }                    `json:"agentThread"`
	AgentDatabase struct{ Create, List bool }           `json:"agentDatabase"`
}

// refused names a claim that is privileged or reaches beyond the job's room, or returns "". LiveKit's server grants the
// latter, which makes a worker's token nearly as powerful as the API secret.
func (r *requestedClaims) refused(room string) string {
	for _, c := range []struct {
		name string
		set  bool
	}{
		{"sha256", r.SHA256 != ""}, // would sign a webhook
		{"kind", r.Kind != "" && !strings.EqualFold(r.Kind, "standard") && !strings.EqualFold(r.Kind, "agent")},
		{"kindDetails", len(r.KindDetails) > 0},
		{"video.agent", r.Video.Agent},
		{"video.recorder", r.Video.Recorder},
		{"video.room", r.Video.Room != "" && r.Video.Room != room},
		{"video.destinationRoom", r.Video.DestinationRoom != ""},
		{"video.roomCreate", r.Video.RoomCreate},
		{"video.roomList", r.Video.RoomList},
		{"video.roomRecord", r.Video.RoomRecord},
		{"video.ingressAdmin", r.Video.IngressAdmin},
		{"sip.call", r.SIP.Call},
		{"sip.admin", r.SIP.Admin},
		{"agent.admin", r.Agent.Admin},
		{"agent.simulationAdmin", r.Agent.SimulationAdmin},
		{"agentThread.all", r.AgentThread.All},
		{"agentDatabase.create", r.AgentDatabase.Create},
		{"agentDatabase.list", r.AgentDatabase.List},
	} {
		if c.set {
			return c.name
		}
	}
	return ""
}

// createJobToken signs a token for one of the worker's jobs. Jobs use such tokens for the server API, and for further
// participants such as avatars.
func (w *worker) createJobToken(r *livekit.CreateJobTokenRequest) *livekit.CreateJobTokenResponse {
	expires := time.Now().Add(jobTokenTTL)
	token, err := w.signJobToken(r)
	if err != nil {
		return &livekit.CreateJobTokenResponse{RequestId: r.RequestId, Error: err.Error()}
	}
	return &livekit.CreateJobTokenResponse{RequestId: r.RequestId, Token: token, ExpiresAt: expires.Unix()}
}

func (w *worker) signJobToken(r *livekit.CreateJobTokenRequest) (string, error) {
	key, run := w.runningJob(r.JobId)
	if run == nil {
		return "", errors.New("the job is not running on this worker")
	}
	var q requestedClaims
	if err := json.Unmarshal([]byte(r.Claims), &q); err != nil {
		return "", fmt.Errorf("the claims are not a valid JSON object: %w", err)
	}
	if name := q.refused(run.Job.Room.GetName()); name != "" {
		return "", fmt.Errorf("a job can only act on its own room, and cannot request this value of %s; sign such a token with the API secret", name)
	}
	c := &auth.Claims{
		Identity: q.Identity, Name: q.Name, Kind: q.Kind, Metadata: q.Metadata, Attributes: q.Attributes, Video: &q.Video,
		RoomConfig: q.RoomConfig, RoomPreset: q.RoomPreset,
	}
	if _, err := c.RoomConfiguration(); err != nil {
		return "", err
	}
	if c.Identity == run.Job.State.ParticipantIdentity && c.Video.Room == run.Job.Room.GetName() {
		c.Job = &auth.Job{Key: key, Run: run.Number} // so that RoomOf can reject the agent
	}
	return w.service.deps.Keys.Mint(w.apiKey, c, jobTokenTTL)
}

// runningJob returns the key and the run of a job that the worker is running, or nil. It does not wait for a pass to settle a
// claim, because a worker that has reloaded its code requests tokens right after it has claimed its jobs.
func (w *worker) runningJob(job string) (string, *meshpb.AgentRun) {
	s := w.service
	key, h := w.heldCopy(job)
	if h.Status != livekit.JobStatus_JS_RUNNING {
		return "", nil
	}
	entry := s.run(key)
	if jobplan.Late(entry, h.Run.Number) || h.Claimed && jobplan.Contested(entry, w.info.Id, s.allWorkers()) {
		return "", nil
	}
	return key, h.Run
}

// heldCopy returns the zero value if the worker does not hold the job.
func (w *worker) heldCopy(job string) (string, jobplan.Held) {
	w.service.mu.Lock()
	defer w.service.mu.Unlock()
	if key, h := w.heldJob(job); h != nil {
		return key, *h
	}
	return "", jobplan.Held{}
}
