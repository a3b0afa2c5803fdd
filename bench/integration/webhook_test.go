package integration

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/coder/websocket"
	"google.golang.org/protobuf/encoding/protojson"

	"maille/bench/fasttest"
	"maille/node/auth"
	"maille/node/config"
	"maille/proto/livekit"
)

// receiver is a mock backend that receives webhooks.
type receiver struct {
	mu       sync.Mutex // guards all below
	answer   func(*livekit.WebhookEvent) (code int)
	attempts map[string]int // delivery attempts by event ID
	accepted []*livekit.WebhookEvent
	from     []string // sender address of each accepted event
}

const webhooksURL = "http://meet:8000/webhooks"

// startReceiver starts a mock backend at webhooksURL.
func (c *Cluster) startReceiver(t *testing.T, answer func(*livekit.WebhookEvent) int) *receiver {
	t.Helper()
	ln, err := c.Net.Host("meet", "paris", "10.2.0.1").Listen("tcp", ":8000")
	check(t, err)
	r := &receiver{answer: answer, attempts: make(map[string]int)}
	server := &httptest.Server{Listener: ln, Config: &http.Server{Handler: r}}
	server.Start()
	t.Cleanup(server.Close)
	return r
}

// acceptAfterPause ends an outage between two retries. Right after a failed retry the sender probes with a later event,
// which is meant to overtake if the backend accepts it.
func (r *receiver) acceptAfterPause() {
	const pause = 250 * time.Millisecond // longer than the delay of a probe, and shorter than any backoff
	r.mu.Lock()
	defer r.mu.Unlock()
	refusedAt := time.Now()
	r.answer = func(*livekit.WebhookEvent) int {
		if time.Since(refusedAt) >= pause {
			return http.StatusOK
		}
		refusedAt = time.Now()
		return http.StatusServiceUnavailable
	}
}

func (r *receiver) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	e := new(livekit.WebhookEvent)
	body, err := io.ReadAll(request.Body)
	if err == nil {
		err = protojson.Unmarshal(body, e)
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.attempts[e.Id]++
	code := r.answer(e)
	if err != nil {
		code = http.StatusBadRequest
	}
	if w.WriteHeader(code); code != http.StatusOK {
		return
	}
	from, _, _ := net.SplitHostPort(request.RemoteAddr)
	r.accepted, r.from = append(r.accepted, e), append(r.from, from)
}

// A node fails while it has undelivered webhook events. Another node delivers them exactly once, in order and with the
// same IDs.
func TestWebhooksSurviveFailover(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 95, 20*time.Millisecond, func(cfg *config.Config) {
			cfg.Webhook = config.Webhook{URLs: []string{webhooksURL}, Events: []string{"participant_joined", "track_published"}}
		}, "paris", "lyon", "brest")
		meet := c.startReceiver(t, func(*livekit.WebhookEvent) int { return http.StatusServiceUnavailable })

		ann := c.Join("paris", "standup", "ann")
		time.Sleep(time.Second) // so that the join is complete, and its event precedes that of the track
		ann.PublishAudio(20)
		time.Sleep(5 * time.Second)
		c.Kill("paris")
		meet.acceptAfterPause()
		time.Sleep(time.Minute)

		meet.mu.Lock()
		defer meet.mu.Unlock()
		var names []string
		for i, e := range meet.accepted {
			names = append(names, e.Event)
			if e.Participant.Identity != "ann" || e.Room.Name != "standup" || meet.from[i] != c.Nodes["brest"].Host.IP().String() {
				t.Errorf("%v from %s", e, meet.from[i])
			}
		}
		if !slices.Equal(names, []string{"participant_joined", "track_published"}) {
			t.Errorf("the backend got %q", names)
		}
		if meet.attempts[meet.accepted[0].Id] < 2 {
			t.Errorf("paris tried nothing before it died: %v", meet.attempts)
		}
	})
}

// The backend always fails on ann's participant_joined event. It still receives all other events of the room promptly
// and in order.
func TestFailingWebhookDoesNotBlockOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 96, 20*time.Millisecond, func(cfg *config.Config) {
			cfg.Webhook = config.Webhook{URLs: []string{webhooksURL}, Events: []string{"room_finished", "participant_joined", "participant_left"}}
		}, "paris", "lyon")
		meet := c.startReceiver(t, func(e *livekit.WebhookEvent) int {
			if e.Event == "participant_joined" && e.Participant.Identity == "ann" {
				return http.StatusInternalServerError
			}
			return http.StatusOK
		})
		ann := c.Join("paris", "standup", "ann")
		time.Sleep(time.Second)
		bob := c.Join("lyon", "standup", "bob")
		time.Sleep(time.Second)
		check(t, ann.Close())
		time.Sleep(time.Second)
		check(t, bob.Close())
		time.Sleep(time.Second)
		c.backend("lyon", &auth.Grants{RoomCreate: true}).do("RoomService/DeleteRoom", &livekit.DeleteRoomRequest{Room: "standup"}, new(livekit.DeleteRoomResponse))
		time.Sleep(3 * time.Second)
		meet.mu.Lock()
		defer meet.mu.Unlock()
		var got []string
		for _, e := range meet.accepted {
			got = append(got, e.Event+" "+e.GetParticipant().GetIdentity())
		}
		if want := []string{"participant_joined bob", "participant_left ann", "participant_left bob", "room_finished "}; !slices.Equal(got, want) {
			t.Errorf("%q, want %q", got, want)
		}
	})
}

// Like La Suite Meet, the backend stores a recording's ID only after its API call returns, and then marks the recording
// as starting. The backend must still learn that the recording has started.
func TestBackendLearnsThatRecordingsStart(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 97, 20*time.Millisecond, func(cfg *config.Config) {
			cfg.Webhook = config.Webhook{URLs: []string{webhooksURL}, Events: []string{"egress_started", "egress_updated"}}
		}, "paris", "lyon")
		status := make(map[string]string) // by egress ID; guarded by the receiver's mu
		asked := 0
		meet := c.startReceiver(t, func(e *livekit.WebhookEvent) int {
			id := e.EgressInfo.EgressId
			if asked++; status[id] == "" {
				return []int{http.StatusNotFound, http.StatusUnprocessableEntity}[asked%2]
			}
			if e.EgressInfo.Status == livekit.EgressStatus_EGRESS_ACTIVE {
				status[id] = "started"
			}
			return http.StatusOK
		})
		note := func(id, what string) {
			meet.mu.Lock()
			defer meet.mu.Unlock()
			status[id] = what
		}
		ann := c.Join("paris", "standup", "ann")
		track := ann.PublishAudio(20)
		api := c.backend("lyon", &auth.Grants{RoomRecord: true})
		for i := range 8 {
			info, code := new(livekit.EgressInfo), ""
			if i%2 == 0 {
				code = api.call("Egress/StartParticipantEgress", &livekit.ParticipantEgressRequest{
					RoomName: "standup", Identity: "ann", FileOutputs: []*livekit.EncodedFileOutput{{Filepath: "ann/"}},
				}, info)
			} else {
				code = api.call("Egress/StartTrackEgress", &livekit.TrackEgressRequest{
					RoomName: "standup", TrackId: track.Info.Sid, Output: &livekit.TrackEgressRequest_File{File: &livekit.DirectFileOutput{Filepath: "track/"}},
				}, info)
			}
			if code != "" {
				t.Fatal(code)
			}
			time.Sleep(time.Duration(i) * 60 * time.Millisecond)
			note(info.EgressId, "stored")
			time.Sleep(time.Duration(i) * 60 * time.Millisecond)
			note(info.EgressId, "starting")
		}
		time.Sleep(5 * time.Second)
		meet.mu.Lock()
		defer meet.mu.Unlock()
		for id, got := range status {
			if got != "started" {
				t.Errorf("%s is %s", id, got)
			}
		}
		if len(status) != 8 {
			t.Errorf("%d recordings", len(status))
		}
	})
}

// A node restarts while more than 8 MiB of events are queued for a backend that is down. The backlog does not break the
// node's links, and every event arrives once and in order when the backend recovers.
func TestWebhookBacklogSurvivesRestart(t *testing.T) {
	fasttest.OnlyIfFull(t)
	if testing.Short() {
		t.Skip("takes seconds")
	}
	synctest.Test(t, func(t *testing.T) {
		const rooms, metadataSize = 90, 60_000 // with two events per room, 10 MiB
		c := StartWith(t, 98, 20*time.Millisecond, func(cfg *config.Config) {
			cfg.Webhook = config.Webhook{URLs: []string{webhooksURL}, Events: []string{"room_started", "room_finished"}}
		}, "paris", "lyon", "brest")
		api := c.backend("paris", &auth.Grants{RoomCreate: true})
		for i := range rooms {
			name := fmt.Sprint("room", i)
			api.do("RoomService/CreateRoom", &livekit.CreateRoomRequest{Name: name, Metadata: strings.Repeat("m", metadataSize)}, new(livekit.Room))
			api.do("RoomService/DeleteRoom", &livekit.DeleteRoomRequest{Room: name}, new(livekit.DeleteRoomResponse))
		}
		time.Sleep(2 * time.Second)

		leader, _ := c.Leader() // the leader produced all of the events
		c.Stop(c.Nodes[leader])
		c.Restart(c.Nodes[leader])
		c.ready(3)
		for range 100 {
			for name, up := range c.Metrics(leader) {
				if strings.HasPrefix(name, "maille_link_up{") && up != 1 {
					t.Fatalf("%s is %v after the restart", name, up)
				}
			}
			time.Sleep(200 * time.Millisecond)
		}

		meet := c.startReceiver(t, func(*livekit.WebhookEvent) int { return http.StatusOK })
		time.Sleep(80 * time.Second) // longer than the longest backoff
		meet.mu.Lock()
		defer meet.mu.Unlock()
		got := make(map[string][]string)
		for _, e := range meet.accepted {
			got[e.Room.Name] = append(got[e.Room.Name], e.Event)
		}
		for i := range rooms {
			if events := got[fmt.Sprint("room", i)]; !slices.Equal(events, []string{"room_started", "room_finished"}) {
				t.Errorf("room%d: %q", i, events)
			}
		}
	})
}

// A client that hangs up before its first request was never in the roster. The backend still learns of it, once.
func TestHangUpBeforeFirstRequestIsAborted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := StartWith(t, 96, 20*time.Millisecond, func(cfg *config.Config) {
			cfg.Webhook = config.Webhook{URLs: []string{webhooksURL}}
		}, "paris", "lyon", "brest")
		meet := c.startReceiver(t, func(*livekit.WebhookEvent) int { return http.StatusOK })
		c.Join("lyon", "standup", "bob")
		for _, identity := range []string{"leaves", "vanishes"} {
			address := fmt.Sprintf("ws://%s:7880/rtc?protocol=17&access_token=%s",
				c.Nodes["paris"].Host.IP(), c.Token(defaultClaims(identity, "standup")))
			ws, _, err := websocket.Dial(t.Context(), address,
				&websocket.DialOptions{HTTPClient: &http.Client{Transport: c.httpTransport("paris")}})
			check(t, err)
			_, _, err = ws.Read(t.Context())
			check(t, err)
			if identity == "leaves" {
				check(t, ws.Write(t.Context(), websocket.MessageText, []byte(`{"leave": {}}`)))
				time.Sleep(time.Second)
			}
			_ = ws.CloseNow() // the node may have closed it
		}
		time.Sleep(2 * time.Minute) // longer than any node waits for a missing session

		meet.mu.Lock()
		defer meet.mu.Unlock()
		var got []string
		for _, e := range meet.accepted {
			if p := e.Participant; p != nil && p.Identity != "bob" {
				got = append(got, fmt.Sprint(p.Identity, " ", e.Event, " ", p.DisconnectReason, " ", e.Room.Name))
			}
		}
		want := []string{
			"leaves participant_connection_aborted CLIENT_INITIATED standup",
			"vanishes participant_connection_aborted SIGNAL_CLOSE standup",
		}
		if !slices.Equal(got, want) {
			t.Errorf("the backend got %q, want %q", got, want)
		}
	})
}
