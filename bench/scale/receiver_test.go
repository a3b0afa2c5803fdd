package scale

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"testing"

	"maille/bench/sim"
	"maille/proto/livekit"
)

const receiverIP = "10.1.0.1"

const (
	// typicalSize is the size in bytes of a typical event or store entry.
	typicalSize = 1000
	// envelopeSize is roughly what the fields other than the metadata take of an event's JSON.
	envelopeSize = 150
)

func metadata(size int) string { return strings.Repeat("m", size-envelopeSize) }

// joinEvent returns an event of about size bytes. number must be unique.
func joinEvent(room, number, size int) *livekit.WebhookEvent {
	return &livekit.WebhookEvent{
		Event: "participant_joined", Id: fmt.Sprint("EV_", number), Room: &livekit.Room{Sid: fmt.Sprint("RM_", room), Name: fmt.Sprint("room-", room)},
		Participant: &livekit.ParticipantInfo{Sid: fmt.Sprint("PA_", number), Identity: fmt.Sprint("user-", number), Metadata: metadata(size)},
	}
}

// tally counts webhook events.
type tally struct {
	published, arrived, outOfOrder int // each ID counts once
	bytes                          int // request bodies of those that have arrived
	// An ID that arrives again is a repeat if it was published again, as egress does after a takeover. Otherwise it is
	// a duplicate.
	repeats, duplicates int
}

// expected is a published event.
type expected struct {
	room               string // or the egress ID, because a recording's events are ordered among themselves
	position           int    // in the order of publication
	published, arrived int
}

// receiver is the backend. It compares the webhooks that it gets with the events that were published.
type receiver struct {
	t      *testing.T
	host   *sim.Host
	server *http.Server
	wg     sync.WaitGroup

	mu     sync.Mutex           // guards the fields below
	events map[string]*expected // by ID
	latest map[string]int       // the highest position that has arrived, by room
	tally  tally
}

func (r *receiver) start() {
	ln, err := r.host.Listen("tcp", ":80")
	check(r.t, err)
	r.server = &http.Server{Handler: r}
	r.wg.Go(func() { _ = r.server.Serve(ln) })
}

// stop makes the host refuse connections.
func (r *receiver) stop() {
	_ = r.server.Close()
	r.wg.Wait()
}

func (r *receiver) expect(e *livekit.WebhookEvent) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.events[e.Id] == nil {
		r.tally.published++
		r.events[e.Id] = &expected{room: cmp.Or(e.GetEgressInfo().GetEgressId(), e.GetRoom().GetName()), position: r.tally.published}
	}
	r.events[e.Id].published++
}

func (r *receiver) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	body, err := io.ReadAll(req.Body)
	var got struct{ ID string }
	if err != nil || json.Unmarshal(body, &got) != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.events[got.ID]
	if e == nil {
		r.t.Errorf("event %q arrived but was never published", got.ID)
		return
	}
	switch e.arrived++; {
	case e.arrived > e.published:
		r.tally.duplicates++
	case e.arrived > 1:
		r.tally.repeats++
	default:
		r.tally.arrived++
		r.tally.bytes += len(body)
		if e.position < r.latest[e.room] {
			r.tally.outOfOrder++
		}
		r.latest[e.room] = max(r.latest[e.room], e.position)
	}
}

func (r *receiver) count() tally {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.tally
}

func (r *receiver) hasAll() bool {
	n := r.count()
	return n.arrived == n.published
}
