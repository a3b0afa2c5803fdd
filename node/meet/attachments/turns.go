package attachments

import "sync"

// concurrencyLimit is for one participant: an upload and a download in each of two tabs.
const concurrencyLimit = 4

// turns counts the requests in progress. Transfers queue for the node's rates, so without a limit one participant could
// fill those queues for all meetings. The zero value is ready.
type turns struct {
	mu      sync.Mutex // guards running
	running map[string]int
}

// take reports whether a participant may start a request, which release must then end.
func (t *turns) take(participant string) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.running[participant] >= concurrencyLimit {
		return false
	}
	if t.running == nil {
		t.running = make(map[string]int)
	}
	t.running[participant]++
	return true
}

func (t *turns) release(participant string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.running[participant]--
	if t.running[participant] == 0 {
		delete(t.running, participant)
	}
}
