package sessions

import (
	"fmt"
	"log/slog"
	"sync"
	"time"

	adminpb "maille/proto/admin"
)

const (
	// stallTimeout is how long the disk may be busy before status reports it. Samples are dropped from then on.
	stallTimeout = 45 * time.Second
	// corruptionNotice is how long status reports a corrupt file.
	corruptionNotice = time.Hour
)

// health tracks the disk's failures for the log and for `maille status`.
type health struct {
	node, dir string
	log       *slog.Logger

	mu          sync.Mutex // guards the fields below
	failure     error
	busySince   time.Time // zero while idle
	corruptedAt time.Time
}

func (h *health) set(field *time.Time, t time.Time) {
	h.mu.Lock()
	defer h.mu.Unlock()
	*field = t
}

func (h *health) busy() (idle func()) {
	h.set(&h.busySince, time.Now())
	return func() { h.set(&h.busySince, time.Time{}) }
}

func (h *health) corrupt(err error) {
	h.set(&h.corruptedAt, time.Now())
	h.log.Warn("deleted a corrupt file of the session history", "err", err)
}

// report records the outcome of a checkpoint.
func (h *health) report(err error) {
	h.mu.Lock()
	before := h.failure
	h.failure = err
	h.mu.Unlock()
	if before == nil && err != nil {
		h.log.Warn("cannot update the session history; meetings are not affected", "err", err)
	} else if before != nil && err == nil {
		h.log.Info("the session history is being updated again")
	}
}

func (h *health) err() error {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.failure
}

func (h *health) problems() []*adminpb.Problem {
	h.mu.Lock()
	defer h.mu.Unlock()
	var text string
	switch {
	case !h.busySince.IsZero() && time.Since(h.busySince) > stallTimeout:
		text = "cannot update its session history: the disk is stalled or too slow"
	case h.failure != nil:
		text = fmt.Sprintf("cannot update its session history: %v", h.failure)
	case time.Since(h.corruptedAt) < corruptionNotice:
		text = "lost some of its session history, because a file was corrupt"
	default:
		return nil
	}
	return []*adminpb.Problem{{Node: h.node, Text: h.node + " " + text, Next: "check the disk that holds " + h.dir}}
}
