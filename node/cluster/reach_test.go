package cluster_test

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"maille/node/cluster"
	meshpb "maille/proto/mesh"
)

// witnesses is a Transport whose peers hear no other node. The peer "hung" never answers.
type witnesses struct {
	cluster.Transport
	peers []string
	asked atomic.Int32
}

func (w *witnesses) Peers() []string                    { return w.peers }
func (w *witnesses) Size() int                          { return len(w.peers) + 2 }
func (w *witnesses) Ping(context.Context, string) error { return errors.New("connection refused") }

func (w *witnesses) Evidence(node string) cluster.Evidence {
	return cluster.Evidence{LinkUp: slices.Contains(w.peers, node)}
}

func (w *witnesses) Call(ctx context.Context, node string, _ *meshpb.RoomCall) (*meshpb.RoomAnswer, error) {
	w.asked.Add(1)
	if node == "hung" {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	time.Sleep(50 * time.Millisecond)
	return new(meshpb.RoomAnswer), nil
}

func TestCallsToAFailedNodeShareTheirWitnesses(t *testing.T) {
	for _, peers := range [][]string{{"b", "c", "d"}, {"b", "c", "hung"}} {
		synctest.Test(t, func(t *testing.T) {
			w := &witnesses{peers: peers}
			c := cluster.New("a", w, nil, slog.New(slog.DiscardHandler))
			defer c.Close()
			ctx, cancel := context.WithTimeout(t.Context(), cluster.ReachTimeout/2)
			defer cancel()
			var wg sync.WaitGroup
			for range 100 {
				wg.Go(func() {
					if !c.ConfirmDown(ctx, []string{"failed"}) {
						t.Errorf("%q did not confirm the failure", peers)
					}
				})
			}
			wg.Wait()
			if n := int(w.asked.Load()); n != len(peers) {
				t.Errorf("%q were asked %d times, want once each", peers, n)
			}
		})
	}
}
