package admin

import (
	"context"
	"net/http"
	"strconv"
	"time"
)

// StaleHeader is set on a snapshot from a node that could not confirm that it has the leader's latest changes.
const StaleHeader = "Maille-Snapshot-Stale"

const (
	// catchUpTimeout limits how long a snapshot waits for the log. A node in contact with the leader needs one round trip.
	catchUpTimeout = 2 * time.Second
	// catchUpInterval is the polling interval during that wait.
	catchUpInterval = 20 * time.Millisecond
)

// snapshot serves the cluster's durable state, for `maille cluster snapshot save`.
func (s *Service) snapshot(w http.ResponseWriter, r *http.Request) {
	if !s.catchUp(r.Context()) {
		w.Header().Set(StaleHeader, "true")
	}
	b := s.cfg.Store.Snapshot().Encode()
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Length", strconv.Itoa(len(b)))
	_, _ = w.Write(b) // the client detects a truncated body
}

// catchUp waits until this node has applied what the leader has applied, and reports whether it has.
func (s *Service) catchUp(ctx context.Context) bool {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	if s.mesh.IsLeader() {
		return s.mesh.Raft().Barrier(ctx) == nil
	}
	index, ok := s.mesh.LeaderIndex(ctx)
	for ok && s.mesh.Raft().Applied() < index {
		select {
		case <-ctx.Done():
			return false
		case <-time.After(catchUpInterval):
		}
	}
	return ok
}
