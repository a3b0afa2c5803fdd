package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"maille/node/cluster"
	"maille/node/cluster/clustertest"
	meshpb "maille/proto/mesh"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func start(t *testing.T, names ...string) (*clustertest.Network, map[string]*cluster.Cluster) {
	net, nodes := clustertest.New(t), make(map[string]*cluster.Cluster)
	for _, name := range names {
		node := net.Add(name)
		node.Start()
		nodes[name] = node.Cluster
	}
	return net, nodes
}

func TestBrokenLinkIsNotAFailure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, nodes := start(t, "a", "b", "c")
		all := []string{"c", "b", "a"}
		net.Cut("a", "b")
		for range 50 {
			time.Sleep(100 * time.Millisecond)
			if got := nodes["b"].Succession(all)[0]; got != "a" {
				t.Fatalf("successor is %s while c still hears a", got)
			}
		}
		net.Stop("a")
		stopped := time.Now()
		time.Sleep(1500 * time.Millisecond)
		for _, name := range []string{"b", "c"} {
			if got := nodes[name].Succession(all); !slices.Equal(got, []string{"b", "c"}) {
				t.Errorf("%s: succession is %v", name, got)
			}
			if h := nodes[name].Health("a"); h.Alive() || h.DownSince.Before(stopped) {
				t.Errorf("%s: a has %+v", name, h)
			}
		}
	})
}

func TestLastNodeTakesOverWithoutWitnesses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net, nodes := start(t, "a", "b", "c")
		changed := make(chan string, 10)
		nodes["c"].OnChange(func(node string) { changed <- node })
		net.Stop("a")
		net.Stop("b")
		time.Sleep(100 * time.Millisecond)
		if got := nodes["c"].Succession([]string{"a", "b", "c", "unknown"}); !slices.Equal(got, []string{"c"}) {
			t.Errorf("succession is %v", got)
		}
		if len(changed) != 4 {
			t.Errorf("%d notifications, want one per link and one per failure", len(changed))
		}
	})
}

func TestTypedCall(t *testing.T) {
	const method = cluster.Method[*meshpb.NodeList, *meshpb.NodeList]("Echo")
	synctest.Test(t, func(t *testing.T) {
		net, nodes := start(t, "a", "b", "c")
		method.Serve(nodes["b"], func(_ context.Context, s cluster.Scope, in *meshpb.NodeList) (*meshpb.NodeList, error) {
			switch s.Room {
			case "moved":
				return nil, &cluster.Redirect{Node: "c"}
			case "closed":
				return nil, cluster.ErrAbsent
			case "wrong":
				return nil, status.Error(codes.NotFound, "no")
			}
			return in, nil
		})
		call := func(node, room string) (*meshpb.NodeList, error) {
			return method.Call(t.Context(), nodes["a"], node, cluster.Scope{Room: room}, &meshpb.NodeList{Nodes: []string{"x"}})
		}
		if out, err := call("b", ""); err != nil || !slices.Equal(out.Nodes, []string{"x"}) {
			t.Errorf("got %v, %v", out, err)
		}
		if _, err := call("b", "moved"); fmt.Sprint(err) != (&cluster.Redirect{Node: "c"}).Error() {
			t.Errorf("redirect: %v", err)
		}
		if _, err := call("b", "closed"); !errors.Is(err, cluster.ErrAbsent) {
			t.Errorf("absent: %v", err)
		}
		if _, err := call("c", ""); !errors.Is(err, cluster.ErrAbsent) {
			t.Errorf("unregistered method: %v", err)
		}
		if _, err := call("b", "wrong"); status.Code(err) != codes.NotFound {
			t.Errorf("status: %v", err)
		}
		for _, failed := range []bool{false, true} {
			if net.Cut("a", "b"); failed {
				net.Stop("b")
			}
			_, err := call("b", "")
			if e, ok := errors.AsType[*cluster.UnreachableError](err); !ok || e.Failed != failed {
				t.Errorf("failed=%v: %v", failed, err)
			}
		}
	})
}

// A 50 MB backlog is sent over a new link in queue order and in small messages. An item that is queued twice is sent
// once.
func TestChannelBatchesBacklog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := clustertest.New(t)
		a, b := net.Add("a"), net.Add("b")
		var keys []string
		for i := range 5000 {
			keys = append(keys, fmt.Sprint(i))
		}
		padding := string(make([]byte, 10_000))
		var ch *cluster.Channel
		ch = a.Cluster.OpenChannel(cluster.ChannelConfig{
			Name: "test", Up: func(peer string) { ch.Queue(peer, slices.Concat(keys, keys)...) },
			Encode: func(_, key string) []byte {
				msg, _ := proto.Marshal(&meshpb.JoinRequest{Avoid: []string{key}, Room: padding})
				return msg
			},
		})
		var mu sync.Mutex
		var got []string
		b.Cluster.OpenChannel(cluster.ChannelConfig{Name: "test", Receive: func(_ string, msg []byte) {
			m := new(meshpb.JoinRequest)
			if err := proto.Unmarshal(msg, m); err != nil || len(msg) > 256<<10 {
				t.Errorf("message of %d bytes: %v", len(msg), err)
			}
			mu.Lock()
			defer mu.Unlock()
			got = append(got, m.Avoid...)
		}})
		a.Start()
		b.Start()
		ch.Flush(t.Context())
		time.Sleep(2 * clustertest.Delay)
		mu.Lock()
		defer mu.Unlock()
		if !slices.Equal(got, keys) {
			t.Errorf("received %d of %d items, or in another order", len(got), len(keys))
		}
	})
}

// Two versions of an item must not be merged into one message, because a receiver may replace its state with each
// message.
func TestChannelSendsChangedItemSeparately(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		net := clustertest.New(t)
		a, b := net.Add("a"), net.Add("b")
		states := []string{"old", "new"}
		var ch *cluster.Channel
		ch = a.Cluster.OpenChannel(cluster.ChannelConfig{Name: "test", Encode: func(peer, key string) []byte {
			state := states[0]
			if states = states[1:]; len(states) > 0 {
				ch.Queue(peer, key)
			}
			return []byte(state)
		}})
		got := make(chan string, 2)
		b.Cluster.OpenChannel(cluster.ChannelConfig{Name: "test", Receive: func(_ string, msg []byte) { got <- string(msg) }})
		a.Start()
		b.Start()
		ch.Broadcast("list")
		if first := <-got; first != "old" || <-got != "new" {
			t.Errorf("the first message is %q", first)
		}
	})
}
