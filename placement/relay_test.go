package placement

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	meshpb "maille/proto/mesh"
)

// A node whose only broken link is the one to the leader opens and closes rooms through the third node.
func TestNodeCutOffFromLeaderOnlyOpensRooms(t *testing.T) {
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
			began := time.Now()
			a, err := cut.svc.Join(t.Context(), Request{Room: string(rune('a' + i))})
			if err != nil || a.Node != cut.name || a.Epoch == 0 || !a.Created {
				t.Errorf("%v after the last: %+v, %v", after, a, err)
			}
			if limit := attemptTimeout + relayTimeout; time.Since(began) > limit || i > 1 && time.Since(began) > 200*time.Millisecond {
				t.Errorf("%v after the last: took %v", after, time.Since(began))
			}
			if _, err := cut.svc.Submit(t.Context(), &meshpb.Command{Body: &meshpb.Command_CloseRoom{
				CloseRoom: &meshpb.CloseRoom{Name: a.Room, Epoch: a.Epoch},
			}}); err != nil {
				t.Errorf("%v after the last: close: %v", after, err)
			}
		}
	})
}

// A request is relayed once. So nodes that name each other as the leader do not send it in circles.
func TestRequestIsRelayedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &peers{}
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
