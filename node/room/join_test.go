package room

import (
	"fmt"
	"testing"

	"maille/proto/livekit"
)

// BenchmarkJoin measures the node's cost per participant when 800 participants join a room, until all of them have been
// announced to each other. It excludes the cost of their connections.
func BenchmarkJoin(b *testing.B) {
	const participants = 800
	for range b.N {
		s := newTestRoom(b)
		sockets := make([]*clientSocket, participants)
		for i := range sockets {
			sockets[i] = s.join(fmt.Sprint("p", i))
		}
		for _, d := range sockets {
			d.await(b, "join", isJoin)
		}
		_ = s.room.call(func() {
			for _, p := range s.room.local {
				p.connectionState(livekit.SignalTarget_SUBSCRIBER, 2, nil)
			}
		})
		b.ReportMetric(float64(b.Elapsed().Microseconds())/float64(b.N)/participants/1000, "ms/person")
	}
}
