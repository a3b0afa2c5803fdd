package upgrade

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"sync"

	"google.golang.org/protobuf/encoding/protojson"

	"maille/proto/livekit"
)

// receiver is a webhook endpoint that answers 503 until it is opened, so that the nodes must keep all events queued.
type receiver struct {
	mu         sync.Mutex // guards the fields below
	up         bool
	pending    map[string]bool // events that must still arrive, as "name subject"
	accepted   map[string]bool // by event ID
	duplicates int
}

func newReceiver() *receiver {
	return &receiver{pending: make(map[string]bool), accepted: make(map[string]bool)}
}

func (r *receiver) ServeHTTP(w http.ResponseWriter, request *http.Request) {
	e := new(livekit.WebhookEvent)
	if body, err := io.ReadAll(request.Body); err != nil || protojson.Unmarshal(body, e) != nil {
		w.WriteHeader(http.StatusBadRequest)
		return
	}
	key := e.Event + " " + cmp.Or(e.GetEgressInfo().GetEgressId(), e.GetParticipant().GetIdentity(), e.GetRoom().GetName())
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.up {
		r.pending[key] = true
		w.WriteHeader(http.StatusServiceUnavailable)
		return
	}
	if r.accepted[e.Id] {
		r.duplicates++
	}
	r.accepted[e.Id] = true
	delete(r.pending, key)
}

// expect notes events about a participant, recording or room.
func (r *receiver) expect(subject string, events ...string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, event := range events {
		r.pending[event+" "+subject] = true
	}
}

func (r *receiver) open() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.up = true
}

// complete returns an error unless every event has arrived that was expected or attempted.
func (r *receiver) complete() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.pending) > 0 {
		return fmt.Errorf("%d webhooks arrived, but not %q", len(r.accepted), slices.Sorted(maps.Keys(r.pending)))
	}
	return nil
}

func (r *receiver) String() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return fmt.Sprintf("%d webhooks arrived, with %d duplicates", len(r.accepted), r.duplicates)
}
