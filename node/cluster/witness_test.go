package cluster

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"maille/mesh/view"
	meshpb "maille/proto/mesh"
)

// crowd is a Transport with many peers. Gossip also lists the node "lost", which only the first peer can hear.
type crowd struct {
	Transport
	peers    []string
	evidence Evidence // about each peer
	heard    atomic.Bool
	asked    atomic.Int32
}

func (c *crowd) Peers() []string        { return c.peers }
func (c *crowd) Members() view.Snapshot { return view.Snapshot{Nodes: []view.Node{{Name: "lost"}}} }

func (c *crowd) Evidence(node string) Evidence {
	if slices.Contains(c.peers, node) {
		return c.evidence
	}
	return Evidence{}
}

func (c *crowd) Call(_ context.Context, peer string, call *meshpb.RoomCall) (*meshpb.RoomAnswer, error) {
	if c.asked.Add(1); peer == c.peers[0] && c.heard.Load() {
		return &meshpb.RoomAnswer{Node: string(call.Request)}, nil
	}
	return new(meshpb.RoomAnswer), nil
}

func TestOnlyTheVerdictDownNeedsAllWitnesses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := &crowd{evidence: Evidence{LinkUp: true}}
		for i := range 50 {
			w.peers = append(w.peers, fmt.Sprint("peer", i))
		}
		w.heard.Store(true)
		c := New("self", w, nil, slog.New(slog.DiscardHandler))
		defer c.Close()
		c.LinkChanged("lost", true)
		expect := func(after time.Duration, alive bool) {
			t.Helper()
			if time.Sleep(after); c.Health("lost").Alive() != alive {
				t.Fatalf("alive is %v, want %v", !alive, alive)
			}
		}
		expect(witnessInterval/2, true)
		for range 10 {
			expect(witnessInterval, true)
		}
		w.heard.Store(false)
		expect(witnessInterval, false)
		w.asked.Store(0)
		expect(10*witnessInterval, false)
		if n := w.asked.Load(); n != 10*witnessSampleSize {
			t.Errorf("10 rounds about a node that is down took %d calls, want %d each", n, witnessSampleSize)
		}
		w.heard.Store(true)
		expect(300*witnessInterval, true)
	})
}

func TestWitnessWithAnIdleLinkAbstains(t *testing.T) {
	for _, unprobed := range []bool{false, true} {
		c := New("self", &crowd{peers: []string{"peer"}, evidence: Evidence{LinkUp: true, Unprobed: unprobed}}, nil, slog.New(slog.DiscardHandler))
		a, err := c.answerHears(t.Context(), &meshpb.RoomCall{Request: []byte("peer")})
		if (err != nil) != unprobed || (a.GetNode() == "peer") == unprobed {
			t.Errorf("unprobed %v: the answer is %v, %v", unprobed, a, err)
		}
		c.Close()
	}
}
