package agent

import (
	"testing"
	"testing/synctest"
	"time"

	"maille/proto/livekit"
)

// scriptedWorker is a worker's connection on which a test sends every message itself.
type scriptedWorker struct {
	*pipe
	t  *testing.T
	id string // empty if the registration was refused
}

func (m *member) register(key string, r *livekit.RegisterWorkerRequest) *scriptedWorker {
	w := &scriptedWorker{pipe: newPipe(), t: m.w.t}
	m.agents.running.Go(func() {
		_ = m.agents.serve(w.pipe, key)
		w.Close(0, "")
	})
	w.id = w.ask(&livekit.WorkerMessage{Message: &livekit.WorkerMessage_Register{Register: r}}).GetRegister().GetWorkerId()
	return w
}

func (m *member) scribe() *scriptedWorker {
	return m.register("key", &livekit.RegisterWorkerRequest{AgentName: "scribe"})
}

// ask returns the node's immediate answer to a message, or nil.
func (w *scriptedWorker) ask(m *livekit.WorkerMessage) *livekit.ServerMessage {
	w.send(m)
	synctest.Wait()
	if len(w.down) == 0 {
		return nil
	}
	return <-w.down
}

// answer waits for the next offer and responds to it.
func (w *scriptedWorker) answer(a *livekit.AvailabilityResponse) *livekit.JobAssignment {
	w.t.Helper()
	for timeout := time.After(time.Minute); a.JobId == ""; {
		select {
		case m := <-w.down:
			a.JobId = m.GetAvailability().GetJob().GetId()
		case <-timeout:
			w.t.Fatal("no job was offered")
		}
	}
	return w.ask(&livekit.WorkerMessage{Message: &livekit.WorkerMessage_Availability{Availability: a}}).GetAssignment()
}

func (w *scriptedWorker) accept(identity string) *livekit.JobAssignment {
	w.t.Helper()
	return w.answer(&livekit.AvailabilityResponse{Available: true, ParticipantIdentity: identity})
}

func (w *scriptedWorker) report(job string, status livekit.JobStatus) {
	w.send(&livekit.WorkerMessage{Message: &livekit.WorkerMessage_UpdateJob{UpdateJob: &livekit.UpdateJobStatus{JobId: job, Status: status}}})
}

func (w *scriptedWorker) migrate(job string) {
	w.send(&livekit.WorkerMessage{Message: &livekit.WorkerMessage_MigrateJob{MigrateJob: &livekit.MigrateJobRequest{JobIds: []string{job}}}})
}

// attend joins a job's room with the job's token, and waits until the nodes have noticed.
func (w *fixture) attend(a *livekit.JobAssignment) {
	w.t.Helper()
	c, err := w.keys.Verify(a.Token)
	if err != nil {
		w.t.Fatal(err)
	}
	w.leave(c.Video.Room, c.Identity, livekit.DisconnectReason_DUPLICATE_IDENTITY)
	w.join(c.Video.Room, &livekit.ParticipantInfo{Identity: c.Identity, Kind: livekit.ParticipantInfo_AGENT, Attributes: c.Attributes})
	time.Sleep(2 * passInterval)
}

// stateOf returns the stored state of an assignment's job, or nil if the job was replaced.
func (m *member) stateOf(a *livekit.JobAssignment) *livekit.JobState {
	for _, row := range m.agents.runs.Find(a.Job.Id) {
		return row.Value.Job.State
	}
	return nil
}
