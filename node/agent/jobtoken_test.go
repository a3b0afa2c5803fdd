package agent

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"

	"maille/node/auth"
	"maille/proto/livekit"
)

func (w *scriptedWorker) requestToken(job, claims string) *livekit.CreateJobTokenResponse {
	w.t.Helper()
	r := w.ask(&livekit.WorkerMessage{Message: &livekit.WorkerMessage_CreateJobToken{
		CreateJobToken: &livekit.CreateJobTokenRequest{RequestId: "7", JobId: job, Claims: claims},
	}}).GetCreateJobToken()
	if r.GetRequestId() != "7" || (r.Token == "") == (r.Error == "") {
		w.t.Fatalf("the answer to %s is %v", claims, r)
	}
	return r
}

func TestJobToken(t *testing.T) {
	withNode(t, nil, func(t *testing.T, s *fixture, m *member) {
		w := m.scribe()
		m.dispatch("standup", "scribe")
		a := w.accept("scribe")
		r := w.requestToken(a.Job.Id, `{"identity": "avatar", "name": "Ava", "kind": "Agent", "metadata": "m", "attributes": {"a": "b"},
			"video": {"roomJoin": true, "roomAdmin": true, "room": "standup", "canPublish": false},
			"iss": "meet", "exp": 9999999999, "mailleUser": "u", "mailleMoved": true, "mailleSession": {"room": "RM_1"}, "mailleJob": {"key": "k"}}`)
		got, err := s.keys.Verify(r.Token)
		if err != nil {
			t.Fatal(err)
		}
		want := &auth.Claims{
			Key: "key", Identity: "avatar", Name: "Ava", Kind: "Agent", Metadata: "m", Attributes: map[string]string{"a": "b"},
			Video:      &auth.Grants{RoomJoin: true, RoomAdmin: true, Room: "standup", CanPublish: new(false)},
			RoomConfig: got.RoomConfig, NotBefore: got.NotBefore, Expires: time.Unix(r.ExpiresAt, 0),
		}
		if !reflect.DeepEqual(got, want) || got.Expires.Sub(got.NotBefore) != 10*time.Minute {
			t.Errorf("claims %+v, want %+v for 10 minutes", got, want)
		}

		// A worker that reloads its code requests a new token for the agent itself.
		first, _ := s.keys.Verify(a.Token)
		again, err := s.keys.Verify(w.requestToken(a.Job.Id, `{"identity": "scribe", "video": {"roomJoin": true, "room": "standup"}}`).Token)
		if err != nil || !reflect.DeepEqual(again.Job, first.Job) {
			t.Errorf("the agent's second token is not tied to its job: %+v, %v", again, err)
		}
	})
}

func TestJobTokenRefusesPrivilegedClaims(t *testing.T) {
	withNode(t, nil, func(t *testing.T, _ *fixture, m *member) {
		w := m.scribe()
		m.dispatch("standup", "scribe")
		job := w.accept("scribe").Job.Id
		refused := map[string]string{
			`{"sha256": "x"}`: "sha256", `{"kind": "egress"}`: "kind", `{"kind": "SIP"}`: "kind", `{"kindDetails": ["forwarded"]}`: "kindDetails",
			`{"VIDEO": {"AGENT": true}}`: "video.agent", `{"roomConfig": 7}`: "roomConfig", `{} {}`: "JSON", ``: "JSON",
			`{"video": {"roomAdmin": true, "room": "board"}}`:            "video.room",
			`{"video": {"room": "standup", "destinationRoom": "board"}}`: "video.destinationRoom",
		}
		for _, name := range strings.Fields(`video.agent video.recorder video.roomCreate video.roomList video.roomRecord
			video.ingressAdmin sip.admin sip.call agent.admin agent.simulationAdmin agentThread.all agentDatabase.create agentDatabase.list`) {
			claim, grant, _ := strings.Cut(name, ".")
			text, _ := json.Marshal(map[string]any{claim: map[string]bool{grant: true}})
			refused[string(text)] = name
		}
		for claims, want := range refused {
			if got := w.requestToken(job, claims).Error; !strings.Contains(got, want) {
				t.Errorf("%s: error %q, want it to name %s", claims, got, want)
			}
		}
	})
}

func TestJobTokenNeedsARunningJob(t *testing.T) {
	withNode(t, nil, func(t *testing.T, s *fixture, m *member) {
		w := m.scribe()
		m.dispatch("standup", "scribe")
		a := w.accept("scribe")
		s.attend(a)
		other := m.scribe()
		expect := func(when string, asker *scriptedWorker, granted bool) {
			t.Helper()
			if r := asker.requestToken(a.Job.Id, `{"video": {"roomAdmin": true, "room": "standup"}}`); (r.Token != "") != granted {
				t.Errorf("%s: error %q", when, r.Error)
			}
		}
		expect("its own job", w, true)
		expect("another worker's job", other, false)
		other.migrate(a.Job.Id)
		expect("a job that is still with another worker", other, false)
		w.Close(0, "")
		expectAfterPass := func(when string, granted bool) {
			t.Helper()
			time.Sleep(2 * passInterval)
			expect(when, other, granted)
		}
		expectAfterPass("a migrated job", true)
		other.report(a.Job.Id, livekit.JobStatus_JS_SUCCESS)
		expectAfterPass("an ended job", false)
	})
}
