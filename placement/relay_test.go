package placement

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	meshpb "maille/proto/mesh"
)

// A node that has lost only its link to the leader opens and closes rooms through the third node.
func TestNodeCutOffFromLeaderUsesRelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := newMesh(t, "", "l1", "m1", "p1")
		defer m.close()
		l := m.leader(3, 3)
		cut := m.node("p1")
		if cut == l {
			cut = m.node("m1")
		}
		m.net.Cut(cut.name, l.name)
		for i, after := range []time.Duration{0, 3 * time.Second, 10 * time.Second, time.Minute} {
			time.Sleep(after)
			start := time.Now()
			a, err := cut.svc.Join(t.Context(), Request{Room: string(rune('a' + i))})
			if err != nil || a.Node != cut.name || a.Epoch == 0 || !a.Created {
				t.Errorf("%v after the last: %+v, %v", after, a, err)
			}
			if limit := attemptTimeout + relayTimeout; time.Since(start) > limit || i > 1 && time.Since(start) > 200*time.Millisecond {
				t.Errorf("%v after the last: took %v", after, time.Since(start))
			}
			if _, err := cut.svc.Submit(t.Context(), &meshpb.Command{Body: &meshpb.Command_CloseRoom{
				CloseRoom: &meshpb.CloseRoom{Name: a.Room, Epoch: a.Epoch},
			}}); err != nil {
				t.Errorf("%v after the last: close: %v", after, err)
			}
		}
	})
}

// A request is relayed at most once, so it cannot loop between nodes that each consider the other the leader.
func TestRequestIsRelayedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &fakeForwarder{}
		s := newService(t, "p1", newFakeLog("p1", "l1"), p).Server()
		p.join = func(ctx context.Context, node string) (*meshpb.JoinResponse, error) { return answer(node)(ctx, node) }
		if res, err := s.Join(t.Context(), &meshpb.JoinRequest{Room: "a", Relay: true}); err != nil || res.GetNode() != "l1" || p.relayed {
			t.Errorf("%v, %v, relayed again: %v", res, err, p.relayed)
		}
		if _, err := s.Join(t.Context(), &meshpb.JoinRequest{Room: "a"}); !errors.Is(FromStatus(err), ErrNotLeader) || p.asked() != "l1" {
			t.Errorf("%v, asked %q", err, p.asked())
		}
	})
}
