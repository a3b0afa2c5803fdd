package egress

import (
	"testing"
	"time"

	"google.golang.org/protobuf/proto"
)

func TestBriefOutageDoesNotMoveThePurge(t *testing.T) {
	inMesh(t, func(m *virtual) {
		id := m.record("lyon", "ann", "1", m.upload)
		m.speak("ann", speech(6*time.Second))
		m.full.Store(true)
		m.stop("paris", id)
		time.Sleep(10 * time.Second)
		paris := m.node("paris").service
		rec, info := paris.registry.getWithCredentials(id)
		expired := proto.CloneOf(info)
		expired.EndedAt -= int64(chunkRetention)

		m.net.Cut("lyon", "paris")
		for _, want := range []bool{false, true} {
			time.Sleep(purgeDelay * 2 / 3)
			paris.purger.resolve(m.t.Context(), rec, info)
			salvager := paris.purger.salvager
			salvager.mu.Lock()
			if requested := len(salvager.requested) > 0; requested != want {
				m.t.Errorf("a salvage is requested: %v, want %v", requested, want)
			}
			clear(salvager.requested)
			salvager.mu.Unlock()
			paris.purger.resolve(m.t.Context(), rec, expired)
			if _, chunks := m.files(); (len(chunks) == 0) != want {
				m.t.Errorf("the chunks are %v, want purged: %v", chunks, want)
			}
		}
	}, "lyon", "paris")
}
