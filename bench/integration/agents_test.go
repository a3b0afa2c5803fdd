package integration

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"maille/bench/load/client"
	"maille/node/auth"
	"maille/proto/livekit"
)

// worker is an agent worker that is connected to one node and uses either protobuf or JSON.
type worker struct {
	c     *Cluster
	entry string
	ws    *websocket.Conn
	json  bool
}

func (c *Cluster) worker(entry, name string, json bool) *worker {
	c.t.Helper()
	ws, _, err := websocket.Dial(c.t.Context(), fmt.Sprintf("ws://%s:7880/agent", c.Nodes[entry].Host.IP()), &websocket.DialOptions{
		HTTPClient: &http.Client{Transport: c.httpTransport(entry)}, HTTPHeader: http.Header{"Authorization": {"Bearer " + c.Token(&auth.Claims{Video: &auth.Grants{Agent: true}})}},
	})
	check(c.t, err)
	c.t.Cleanup(func() { _ = ws.CloseNow() })
	w := &worker{c, entry, ws, json}
	w.send(&livekit.WorkerMessage{Message: &livekit.WorkerMessage_Register{Register: &livekit.RegisterWorkerRequest{AgentName: name, Version: "1"}}})
	if r := w.read().GetRegister(); r.GetWorkerId() == "" || r.GetServerInfo().GetAgentProtocol() != 2 {
		c.t.Fatalf("registered as %v", r)
	}
	return w
}

func (w *worker) send(m *livekit.WorkerMessage) {
	kind, encode := websocket.MessageBinary, proto.Marshal
	if w.json {
		kind, encode = websocket.MessageText, protojson.Marshal
	}
	b, err := encode(m)
	check(w.c.t, err)
	check(w.c.t, w.ws.Write(w.c.t.Context(), kind, b))
}

func (w *worker) read() *livekit.ServerMessage {
	w.c.t.Helper()
	kind, b, err := w.ws.Read(w.c.t.Context())
	check(w.c.t, err)
	m, decode := new(livekit.ServerMessage), proto.Unmarshal
	if kind == websocket.MessageText {
		decode = protojson.Unmarshal
	}
	if (kind == websocket.MessageText) != w.json || decode(b, m) != nil {
		w.c.t.Fatalf("not understood: %q", b)
	}
	return m
}

// accept accepts the next job.
func (w *worker) accept(identity string) *livekit.JobAssignment {
	w.c.t.Helper()
	var job *livekit.Job
	for job == nil { // skip repeated termination messages for earlier jobs
		job = w.read().GetAvailability().GetJob()
	}
	w.send(&livekit.WorkerMessage{Message: &livekit.WorkerMessage_Availability{Availability: &livekit.AvailabilityResponse{
		JobId: job.GetId(), Available: true, ParticipantIdentity: identity, ParticipantName: "Subtitles", ParticipantMetadata: "m", ParticipantAttributes: map[string]string{"lang": "fr"},
	}}})
	a := w.read().GetAssignment()
	if a.GetJob().GetId() != job.GetId() {
		w.c.t.Fatalf("assigned %v instead of %v", a, job)
	}
	return a
}

// takeJob accepts the next job, and joins its room as the agent.
func (w *worker) takeJob(identity string) (*livekit.Job, *Client) {
	w.c.t.Helper()
	a := w.accept(identity)
	return a.Job, w.c.join(w.c.Nodes[w.entry].Region, w.entry, "", client.Options{Token: a.Token})
}

// A backend calls the API in Brest to dispatch a subtitle agent to a room in Paris, and a worker in Lyon takes the job.
// When Lyon fails, a second worker takes over. Both agents receive the room's audio, and deleting the dispatch
// terminates the second job.
func TestAgentJob(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 92, 20*time.Millisecond, "paris", "lyon", "brest")
		var seen roomObserver
		ann := c.JoinWith("paris", "standup", "ann", client.Options{OnSignal: seen.onSignal})
		audio := ann.PublishAudio(20)
		first := c.worker("lyon", "subtitles", false)
		time.Sleep(2 * time.Second) // let the worker's registration reach all nodes

		api := c.backend("brest", &auth.Grants{RoomAdmin: true, Room: "standup"})
		dispatch := new(livekit.AgentDispatch)
		api.do("AgentDispatchService/CreateDispatch", &livekit.CreateAgentDispatchRequest{Room: "standup", AgentName: "subtitles", Metadata: "fr"}, dispatch)
		job, agent := first.takeJob("scribe-1")
		if job.DispatchId != dispatch.Id || job.Metadata != "fr" || job.Room.GetName() != "standup" {
			t.Errorf("job: %v", job)
		}
		agent.WaitPackets(audio.Info.Sid, 10)
		ann.Wait("the agent", func() bool { return seen.participant("scribe-1") != nil })
		if p := seen.participant("scribe-1"); p.Kind != livekit.ParticipantInfo_AGENT || p.Name != "Subtitles" || p.Metadata != "m" || p.Attributes["lang"] != "fr" || !p.Permission.Agent {
			t.Errorf("the agent is %v", p)
		}

		second := c.worker("paris", "subtitles", true)
		c.Kill("lyon")
		startedAt := time.Now()
		again, successor := second.takeJob("scribe-2")
		t.Logf("given to the second worker after %v", time.Since(startedAt))
		if again.DispatchId != dispatch.Id || again.Id == job.Id {
			t.Errorf("job after the failure: %v", again)
		}
		successor.WaitPackets(audio.Info.Sid, 10)
		time.Sleep(2 * time.Second)
		list := new(livekit.ListAgentDispatchResponse)
		api.do("AgentDispatchService/ListDispatch", &livekit.ListAgentDispatchRequest{Room: "standup"}, list)
		if d := list.AgentDispatches; len(d) != 1 || len(d[0].State.Jobs) != 1 || d[0].State.Jobs[0].State.Status != livekit.JobStatus_JS_RUNNING || d[0].State.Jobs[0].Id != again.Id {
			t.Errorf("dispatches: %v", d)
		}

		api.do("AgentDispatchService/DeleteDispatch", &livekit.DeleteAgentDispatchRequest{Room: "standup", DispatchId: dispatch.Id}, dispatch)
		if got := second.read().GetTermination().GetJobId(); got != again.Id {
			t.Errorf("terminated job %q, want %q", got, again.Id)
		}
		if code := api.call("AgentDispatchService/DeleteDispatch", &livekit.DeleteAgentDispatchRequest{Room: "standup", DispatchId: dispatch.Id}, dispatch); code != "not_found" {
			t.Errorf("deleted twice: %q", code)
		}
	})
}

// A job fails, and the node tells its worker to terminate it. LiveKit's Python worker then reports success, which must
// not prevent the restart.
func TestTerminatedJobIsRestarted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 9511, 20*time.Millisecond, "paris", "lyon")
		w := c.worker("lyon", "", false)
		c.Join("paris", "standup", "ann")
		first := w.accept("scribe").Job // its agent never joins
		if got := w.read().GetTermination().GetJobId(); got != first.Id {
			t.Fatalf("terminated job %q, want %q", got, first.Id)
		}
		report := &livekit.UpdateJobStatus{JobId: first.Id, Status: livekit.JobStatus_JS_SUCCESS}
		w.send(&livekit.WorkerMessage{Message: &livekit.WorkerMessage_UpdateJob{UpdateJob: report}})

		timeout := time.AfterFunc(10*time.Second, func() { _ = w.ws.CloseNow() })
		defer timeout.Stop()
		if again := w.accept("scribe").Job; again.Id == first.Id {
			t.Errorf("the job %s was offered again", again.Id)
		}
	})
}

// An agent that connects after its room has ended is rejected, so it does not reopen the room. It is also rejected by
// the next room with the same name, which gets its own agent.
func TestLateAgent(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 93, 20*time.Millisecond, "paris", "lyon")
		w := c.worker("lyon", "", false)
		time.Sleep(2 * time.Second) // let the worker's registration reach all nodes

		ann := c.Join("paris", "standup", "ann")
		late := w.accept("late")
		_ = ann.Close()
		time.Sleep(2 * time.Minute)
		refused := func(where string) {
			t.Helper()
			for entry := range c.Nodes {
				agent, err := c.Connect(entry, client.Options{Token: late.Token}, "")
				if err == nil {
					_ = agent.Close()
				}
				if err == nil || !strings.Contains(err.Error(), "401") {
					t.Errorf("%s, through %s: %v, want status 401", where, entry, err)
				}
			}
		}
		refused("the room has ended")
		list := new(livekit.ListRoomsResponse)
		api := c.backend("paris", &auth.Grants{RoomList: true})
		if code := api.call("RoomService/ListRooms", new(livekit.ListRoomsRequest), list); code != "" || len(list.Rooms) != 0 {
			t.Errorf("rooms: %v %s", list.Rooms, code)
		}

		c.Join("paris", "standup", "ben")
		w = c.worker("lyon", "", false) // the first worker did not answer pings
		next := w.accept("next")
		refused("the next room")
		agent, err := c.Connect("paris", client.Options{Token: next.Token}, "")
		check(t, err)
		_ = agent.Close()
	})
}

// Agents listed in a token are dispatched if the token creates the room, but not if the room already exists.
func TestAgentDispatchFromToken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := Start(t, 94, 20*time.Millisecond, "paris")
		api := c.backend("paris", &auth.Grants{RoomCreate: true, RoomAdmin: true, Room: "standup"})
		for _, want := range []int{1, 0} {
			if want == 0 {
				for _, call := range []struct {
					method string
					m, out proto.Message
				}{
					{"RoomService/DeleteRoom", &livekit.DeleteRoomRequest{Room: "standup"}, new(livekit.DeleteRoomResponse)},
					{"RoomService/CreateRoom", &livekit.CreateRoomRequest{Name: "standup"}, new(livekit.Room)},
				} {
					api.do(call.method, call.m, call.out)
				}
			}
			claims := defaultClaims("ann", "standup")
			claims.RoomConfig = []byte(`{"agents": [{"agentName": "subtitles"}]}`)
			ann := c.JoinAs("paris", claims)
			list := new(livekit.ListAgentDispatchResponse)
			if code := api.call("AgentDispatchService/ListDispatch", &livekit.ListAgentDispatchRequest{Room: "standup"}, list); code != "" || len(list.AgentDispatches) != want {
				t.Errorf("dispatches: %v %s, want %d", list.AgentDispatches, code, want)
			}
			_ = ann.Close()
		}
	})
}
