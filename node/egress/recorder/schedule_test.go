package recorder

import (
	"log/slog"
	"testing"
	"time"

	"maille/node/egress/storage"
)

// A poll is never exactly on time, and its lateness must not accumulate from one live chunk to the next.
func TestLiveChunksDoNotDrift(t *testing.T) {
	const origin, poll = int64(time.Hour), pollInterval + 700*time.Microsecond
	cfg := Config{Store: new(storage.Memory), Log: slog.New(slog.DiscardHandler), Live: true}
	r := &Recorder{cfg: cfg, writer: newChunkWriter(cfg), started: true, origin: origin, since: origin}
	defer r.writer.close(t.Context())
	for elapsed := poll; elapsed < time.Minute; elapsed += poll {
		r.maybeCut(origin + int64(elapsed))
		if late := time.Duration(r.since-origin) - time.Duration(r.index)*liveChunkDuration; late < 0 || late > poll {
			t.Fatalf("chunk %d ends %v late", r.index, late)
		}
	}
}
