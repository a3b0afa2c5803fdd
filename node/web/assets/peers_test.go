package assets

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"maille/mesh/view"
	"maille/node/cluster"
	"maille/node/cluster/clustertest"
)

// mixedCluster is a node of this release, and peers of any release.
type mixedCluster struct {
	http.Handler // of that node
	net          *clustertest.Network
	versions     map[string]string // by node
	downloads    atomic.Int32
}

func newMixedCluster(t *testing.T) *mixedCluster {
	c := &mixedCluster{net: clustertest.New(t), versions: map[string]string{"self": "own"}}
	self := c.net.Add("self")
	peers := NewPeers(self.Cluster, slog.New(slog.DiscardHandler))
	peers.members = func() view.Snapshot {
		members := self.Cluster.Members()
		for i, n := range members.Nodes {
			members.Nodes[i].Version = c.versions[n.Name]
		}
		return members
	}
	self.Start()
	c.Handler = Handler(peers)
	return c
}

// add starts a peer that answers with packed. If that is nil, it does not answer the call.
func (c *mixedCluster) add(name, version string, packed []byte) {
	node := c.net.Add(name)
	c.versions[name] = version
	if packed != nil {
		newPeers(node.Cluster, nil, func() []byte {
			c.downloads.Add(1)
			return packed
		})
	}
	node.Start()
	synctest.Wait()
}

func (c *mixedCluster) expectDownloads(t *testing.T, want int32) {
	t.Helper()
	if got := c.downloads.Load(); got != want {
		t.Errorf("%d downloads, want %d", got, want)
	}
}

func TestReleaseIsDownloadedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, next := newMixedCluster(t), releaseOf("// the next release")
		c.add("a", "v1.4.0", nil)
		c.add("b", "own", pack(releaseOf("// not needed")))
		c.add("c", "v9", pack(next))
		c.add("d", "v9", pack(next))
		expect(t, c, current())
		c.expectDownloads(t, 0)

		var requests sync.WaitGroup
		for range 20 {
			requests.Go(func() { expect(t, c, next) })
		}
		requests.Wait()
		for i := range 20 {
			time.Sleep(downloadInterval)
			expectMissing(t, c, urlOf(releaseOf(fmt.Sprint(i))))
		}
		c.expectDownloads(t, 1)

		c.net.Stop("c")
		c.net.Stop("d")
		expect(t, c, next)
	})
}

func TestFailedDownloadIsRetriedLaterFromAnotherNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, next := newMixedCluster(t), releaseOf("// the next release")
		c.add("a", "v9", []byte("damaged"))
		c.add("b", "v9", pack(next))
		for range 20 {
			expectMissing(t, c, urlOf(next))
		}
		c.expectDownloads(t, 1)
		time.Sleep(downloadInterval)
		expect(t, c, next)
	})
}

func TestSlowPeerDelaysOnlyUntilTheTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, node := newMixedCluster(t), "slow"
		slow := c.net.Add(node)
		c.versions[node] = "v9"
		bundlesMethod.Serve(slow.Cluster,
			func(ctx context.Context, _ cluster.Scope, _ *emptypb.Empty) (*wrapperspb.BytesValue, error) {
				<-ctx.Done()
				return nil, ctx.Err()
			})
		slow.Start()
		synctest.Wait()
		start := time.Now()
		expectMissing(t, c, urlOf(releaseOf("// the next release")))
		if took := time.Since(start); took != downloadTimeout {
			t.Errorf("the request took %v", took)
		}
	})
}

func TestReleasesAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newMixedCluster(t)
		for i := range releaseLimit + 1 {
			name := fmt.Sprint(i)
			c.add(name, name, pack(releaseOf(name)))
		}
		last := releaseOf(fmt.Sprint(releaseLimit))
		expectMissing(t, c, urlOf(last))
		c.expectDownloads(t, releaseLimit)

		c.net.Stop("0")
		expect(t, c, last)
		expectMissing(t, c, urlOf(releaseOf("0")))
	})
}
