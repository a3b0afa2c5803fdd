package assets

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/singleflight"
	"google.golang.org/protobuf/types/known/emptypb"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"maille/mesh/view"
	"maille/node/cluster"
)

// bundlesMethod returns all bundles of a node's own release, as pack encodes them.
const bundlesMethod cluster.Method[*emptypb.Empty, *wrapperspb.BytesValue] = "GetPageBundles"

const (
	// releaseLimit limits the memory for other releases' bundles. An upgrade involves one other release.
	releaseLimit = 4
	// downloadTimeout lets about 300 kB arrive over a new connection between continents.
	downloadTimeout = 3 * time.Second
	// downloadInterval is the minimum time between two attempts for one release. A page retries for longer than that.
	downloadInterval = time.Second
)

// Peers has the bundles of the other releases in the cluster. It downloads all bundles of a release once, when the
// first request misses. No part of a request reaches a peer, and more requests cause no more downloads.
type Peers struct {
	cluster *cluster.Cluster
	members func() view.Snapshot
	log     *slog.Logger

	downloading singleflight.Group

	mu       sync.Mutex // guards releases and the fields of its values
	releases map[string]*peerRelease
}

type peerRelease struct {
	files    release // nil until a download succeeds
	attempts int
	retryAt  time.Time
}

// NewPeers also offers this node's bundles to the cluster.
func NewPeers(c *cluster.Cluster, log *slog.Logger) *Peers {
	return newPeers(c, log, sync.OnceValue(func() []byte { return pack(current()) }))
}

func newPeers(c *cluster.Cluster, log *slog.Logger, own func() []byte) *Peers {
	bundlesMethod.Serve(c, func(context.Context, cluster.Scope, *emptypb.Empty) (*wrapperspb.BytesValue, error) {
		return wrapperspb.Bytes(own()), nil
	})
	return &Peers{cluster: c, members: c.Members, log: log, releases: make(map[string]*peerRelease)}
}

func (p *Peers) find(id bundleID) (file, bool) {
	if f, ok := id.find(p.downloaded()...); ok {
		return f, true
	}
	_, _, _ = p.downloading.Do("", func() (any, error) {
		p.downloadMissing()
		return nil, nil
	})
	return id.find(p.downloaded()...)
}

func (p *Peers) downloaded() (releases []release) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.releases {
		releases = append(releases, r.files)
	}
	return releases
}

func (p *Peers) downloadMissing() {
	nodes := p.nodesByVersion()
	for _, version := range slices.Sorted(maps.Keys(nodes)) {
		node, due := p.nextSource(version, nodes)
		if !due {
			continue
		}
		files, err := p.download(node)
		if err != nil {
			p.log.Warn("failed to download the page of another release", "node", node, "version", version, "err", err)
		}
		p.store(version, files)
	}
}

// nodesByVersion returns the responsive nodes that run another version than this one.
func (p *Peers) nodesByVersion() map[string][]string {
	nodes, own := make(map[string][]string), ""
	for _, n := range p.members().Nodes {
		if n.Name == p.cluster.Self() {
			own = n.Version
		} else if p.cluster.Health(n.Name).Responsive() {
			nodes[n.Version] = append(nodes[n.Version], n.Name)
		}
	}
	delete(nodes, own)
	return nodes
}

// nextSource returns the node to ask for a version, if an attempt is due. Its nodes take turns.
func (p *Peers) nextSource(version string, nodes map[string][]string) (node string, due bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.releases[version] == nil {
		if len(p.releases) == releaseLimit {
			// Until now, the releases that no node runs any more were kept for tabs that are still open.
			maps.DeleteFunc(p.releases, func(other string, _ *peerRelease) bool { return nodes[other] == nil })
		}
		if len(p.releases) == releaseLimit {
			return "", false
		}
		p.releases[version] = new(peerRelease)
	}
	r := p.releases[version]
	return nodes[version][r.attempts%len(nodes[version])], r.files == nil && !time.Now().Before(r.retryAt)
}

// download does not depend on a request's context, because other requests wait for the same download.
func (p *Peers) download(node string) (release, error) {
	ctx, cancel := context.WithTimeout(context.Background(), downloadTimeout)
	defer cancel()
	packed, err := bundlesMethod.Call(ctx, p.cluster, node, cluster.Scope{}, new(emptypb.Empty))
	if err != nil {
		return nil, err
	}
	return unpack(packed.Value)
}

// store records the outcome of an attempt. files is nil after a failure.
func (p *Peers) store(version string, files release) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.releases[version]
	r.files, r.attempts, r.retryAt = files, r.attempts+1, time.Now().Add(downloadInterval)
}
