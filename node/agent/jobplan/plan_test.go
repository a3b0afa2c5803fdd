package jobplan

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

const (
	room        = livekit.JobType_JT_ROOM
	publisher   = livekit.JobType_JT_PUBLISHER
	participant = livekit.JobType_JT_PARTICIPANT
)

// worker returns a worker whose ID starts with its job type.
func worker(kind livekit.JobType, name string, change ...func(*Worker)) Worker {
	w := Worker{Node: "lyon", AgentWorker: &meshpb.AgentWorker{Id: strings.ToLower(kind.String()) + name, Type: kind, AgentName: name}}
	for _, do := range change {
		do(&w)
	}
	return w
}

func activeParticipant(name string, kind livekit.ParticipantInfo_Kind, tracks int) *livekit.ParticipantInfo {
	return &livekit.ParticipantInfo{
		Sid: "PA_" + name, Identity: name, Kind: kind, State: livekit.ParticipantInfo_ACTIVE, Tracks: make([]*livekit.TrackInfo, tracks),
	}
}

// standup returns a test room whose settings dispatch the given agents.
func standup(agents ...string) *meshpb.Room {
	settings := new(livekit.RoomAgent)
	for _, name := range agents {
		settings.Dispatches = append(settings.Dispatches, &livekit.RoomAgentDispatch{AgentName: name})
	}
	b, _ := proto.Marshal(settings)
	return &meshpb.Room{Name: "standup", Sid: "RM_1", Settings: &meshpb.RoomSettings{Agents: b}}
}

func TestDue(t *testing.T) {
	const human, agent = livekit.ParticipantInfo_STANDARD, livekit.ParticipantInfo_AGENT
	participants := []*livekit.ParticipantInfo{activeParticipant("ann", human, 1), activeParticipant("bob", human, 0), activeParticipant("scribe", agent, 1)}
	joining := activeParticipant("eve", human, 0)
	joining.State = livekit.ParticipantInfo_JOINED
	created := &livekit.AgentDispatch{Id: "AD_1", AgentName: "scribe", State: new(livekit.AgentDispatchState)}
	deleted := &livekit.AgentDispatch{Id: "AD_1", AgentName: "scribe", State: &livekit.AgentDispatchState{DeletedAt: 1}}
	for name, tt := range map[string]struct {
		room       Room
		want       []string // agent name, type and participant
		dispatches []*livekit.AgentDispatch
	}{
		"no worker":                    {room: Room{Record: standup("scribe")}},
		"a worker without a name":      {room: Room{Record: standup(), Workers: []Worker{worker(room, "")}}, want: []string{" JT_ROOM "}},
		"not dispatched":               {room: Room{Record: standup(), Workers: []Worker{worker(room, "scribe")}}},
		"in the settings":              {room: Room{Record: standup("scribe"), Workers: []Worker{worker(room, "scribe"), worker(room, "")}}, want: []string{"scribe JT_ROOM "}},
		"in the settings, one unnamed": {room: Room{Record: standup("scribe", ""), Workers: []Worker{worker(room, "scribe"), worker(room, "")}}, want: []string{"scribe JT_ROOM ", " JT_ROOM "}},
		"without a name, in settings":  {room: Room{Record: standup(""), Workers: []Worker{worker(room, "")}}, want: []string{" JT_ROOM "}},
		"dispatched":                   {room: Room{Record: standup(), Workers: []Worker{worker(room, "scribe"), worker(room, "")}, Dispatches: []*livekit.AgentDispatch{created}}, want: []string{" JT_ROOM ", "scribe JT_ROOM "}},
		"dispatch deleted":             {room: Room{Record: standup(), Workers: []Worker{worker(room, "scribe")}, Dispatches: []*livekit.AgentDispatch{deleted}}},
		"for publishers":               {room: Room{Record: standup(), Participants: participants, Workers: []Worker{worker(publisher, "")}}, want: []string{" JT_PUBLISHER ann"}},
		"for participants":             {room: Room{Record: standup(), Participants: append(participants, joining), Workers: []Worker{worker(participant, "")}}, want: []string{" JT_PARTICIPANT ann", " JT_PARTICIPANT bob"}},
		"malformed settings":           {room: Room{Record: &meshpb.Room{Settings: &meshpb.RoomSettings{Agents: []byte{1}}}, Workers: []Worker{worker(room, "")}}, want: []string{" JT_ROOM "}},
	} {
		t.Run(name, func(t *testing.T) {
			var got []string
			tt.room.Configured = Configured(tt.room.Record)
			for _, job := range Due(tt.room) {
				got = append(got, fmt.Sprint(job.Dispatch.AgentName, " ", job.Type, " ", job.Participant.GetIdentity()))
			}
			if !slices.Equal(got, tt.want) {
				t.Errorf("due: %q, want %q", got, tt.want)
			}
		})
	}
}

// A dispatch in a room's settings is removed permanently when a backend deletes it.
func TestDeleteDispatchFromSettings(t *testing.T) {
	all := Dispatches(Configured(standup("scribe")), nil)
	gone := proto.CloneOf(all[0])
	gone.State.DeletedAt = 1
	if left := Dispatches(Configured(standup("scribe")), []*livekit.AgentDispatch{gone}); len(all) != 1 || len(left) != 0 {
		t.Errorf("dispatches before deletion: %v, after: %v", all, left)
	}
}

func TestCandidates(t *testing.T) {
	with := func(id string, load float32, jobs uint32, asked int) Worker {
		return worker(room, "scribe", func(w *Worker) { w.Id, w.Load, w.Jobs, w.Asked = id, load, jobs, asked })
	}
	workers := []Worker{
		with("busy", 0.7, 0, 0), with("second", 0.12, 3, 0), with("first", 0.19, 2, 0), with("third", 0.1, 2, 2), with("refused", 0, 0, 0),
		worker(room, "scribe", func(w *Worker) { w.Full = true }), worker(room, ""), worker(publisher, "scribe"),
		worker(room, "scribe", func(w *Worker) { w.Deployment = "next" }),
	}
	var got []string
	for _, w := range Candidates(Job{Type: room, Dispatch: &livekit.AgentDispatch{AgentName: "scribe"}}, workers, []string{"refused"}) {
		got = append(got, w.Id)
	}
	if want := []string{"first", "second", "third", "busy"}; !slices.Equal(got, want) {
		t.Errorf("asked: %q, want %q", got, want)
	}
}

func TestSteps(t *testing.T) {
	now, scribe := time.Unix(1000, 0), worker(room, "scribe")
	record := standup("scribe")
	job := Due(Room{Record: record, Configured: Configured(record), Workers: []Worker{scribe}})[0]
	run := func(status livekit.JobStatus, change func(*meshpb.AgentRun)) *meshpb.AgentRun {
		r := &meshpb.AgentRun{Number: 3, Job: &livekit.Job{Id: "AJ_old", State: &livekit.JobState{Status: status, ParticipantIdentity: "agent"}}}
		if change != nil {
			change(r)
		}
		return r
	}
	agent := activeParticipant("agent", livekit.ParticipantInfo_AGENT, 0)
	const running, failed = livekit.JobStatus_JS_RUNNING, livekit.JobStatus_JS_FAILED
	for name, tt := range map[string]struct {
		key     string // key of the run; defaults to the job's key
		sight   Sight
		workers []Worker
		want    string
	}{
		"new":                      {workers: []Worker{scribe}, want: "run 1 pending, ask 1"},
		"fails":                    {sight: Sight{Run: run(running, nil), Since: reconnectTimeout}, workers: []Worker{scribe}, want: "run 3 failed"},
		"failed":                   {sight: Sight{Run: run(failed, nil), Since: restartBackoff.Initial}, workers: []Worker{scribe}, want: "run 4 pending, ask 1"},
		"failed, agent still here": {sight: Sight{Run: run(failed, nil), Since: restartBackoff.Initial, Agent: agent}, workers: []Worker{scribe}, want: "remove agent"},
		"failed, nobody to ask":    {sight: Sight{Run: run(failed, nil), Since: restartBackoff.Initial, Agent: agent}},
		"agent arrives":            {sight: Sight{Run: run(running, nil), Agent: agent, Worker: true}, want: "run 3 running"},
		"agent is there":           {sight: Sight{Run: run(running, func(r *meshpb.AgentRun) { r.Job.State.AgentId = agent.Sid }), Agent: agent, Worker: true}},
		"not due any more":         {key: "RM_1/AD_deleted", sight: Sight{Run: run(running, nil), Agent: agent}, want: "run 3 running stopped"},
		"stopped":                  {key: "RM_1/AD_deleted", sight: Sight{Run: Stop(run(running, nil)), Agent: agent}},
		"stopped, but stays":       {key: "RM_1/AD_deleted", sight: Sight{Run: Stop(run(running, nil)), Agent: agent, Since: leaveTimeout}, want: "remove agent"},
		"due again":                {sight: Sight{Run: Stop(run(running, nil)), Since: restartBackoff.Initial}, workers: []Worker{scribe}, want: "run 4 pending, ask 1"},
	} {
		t.Run(name, func(t *testing.T) {
			r := Room{Record: record, Configured: Configured(record), Workers: tt.workers, Runs: make(map[string]Sight), Now: now, NewID: func(p string) string { return p + "new" }}
			if tt.key == "" {
				tt.key = job.Key
			}
			if tt.sight.Run != nil {
				r.Runs[tt.key] = tt.sight
			}
			var got []string
			for _, s := range Steps(r, "paris") {
				if s.Remove != "" {
					got = append(got, "remove "+s.Remove)
				}
				if s.Run != nil {
					what := fmt.Sprintf("run %d %s", s.Run.Number, strings.ToLower(s.Run.Job.State.Status.String()[3:]))
					if s.Run.Stopped {
						what += " stopped"
					}
					got = append(got, what)
				}
				if len(s.Ask) > 0 {
					got = append(got, fmt.Sprint("ask ", len(s.Ask)))
				}
			}
			if strings.Join(got, ", ") != tt.want {
				t.Errorf("steps: %q, want %q", got, tt.want)
			}
		})
	}
}

func TestLate(t *testing.T) {
	run := func(number uint32, status livekit.JobStatus, stopped bool) *meshpb.AgentRun {
		return &meshpb.AgentRun{Number: number, Stopped: stopped, Job: &livekit.Job{State: &livekit.JobState{Status: status}}}
	}
	const pending, running, success, failed = livekit.JobStatus_JS_PENDING, livekit.JobStatus_JS_RUNNING, livekit.JobStatus_JS_SUCCESS, livekit.JobStatus_JS_FAILED
	for name, tt := range map[string]struct {
		record *meshpb.AgentRun
		want   bool
	}{
		"no record yet":            {nil, false},
		"record of the run before": {run(1, failed, true), false},
		"not noted as assigned":    {run(2, pending, false), false},
		"runs":                     {run(2, running, false), false},
		"done":                     {run(2, success, false), true},
		"failed":                   {run(2, failed, false), true},
		"dispatch deleted":         {run(2, running, true), true},
		"another worker is asked":  {run(3, pending, false), true},
	} {
		if got := Late(tt.record, 2); got != tt.want {
			t.Errorf("%s: late: %t", name, got)
		}
	}
}

func TestOneJobPerNamespace(t *testing.T) {
	in := func(id, namespace string) Worker {
		return worker(room, "", func(w *Worker) { w.Id, w.Namespace = id, namespace })
	}
	r := Room{Record: standup(), NewID: func(prefix string) string { return prefix }}
	r.Configured = Configured(r.Record)
	r.Workers = []Worker{in("a1", "a"), in("a2", "a"), in("b", "b"), in("named", "default"), in("unnamed", "")}
	steps := Steps(r, "lyon")
	var got []string
	for _, s := range steps {
		var ids []string
		for _, w := range s.Ask {
			ids = append(ids, w.Id)
		}
		got = append(got, strings.Join(ids, "+"))
	}
	if want := []string{"named+unnamed", "a1+a2", "b"}; !slices.Equal(got, want) {
		t.Fatalf("jobs are offered to %q, want %q", got, want)
	}
	running := func(s Step, worker string) map[string]Sight {
		s.Run.Job.State.Status, s.Run.Job.State.WorkerId = livekit.JobStatus_JS_RUNNING, worker
		return map[string]Sight{s.Key: {Run: s.Run}}
	}
	r.Workers, r.Runs = nil, running(steps[2], "b")
	if due := Due(r); len(due) != 1 || due[0].Key != steps[2].Key {
		t.Errorf("while the worker reconnects, the due jobs are %v", due)
	}
}
