package gossip

import (
	"fmt"
	"math"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/serf/coordinate"
	"google.golang.org/protobuf/proto"

	"maille/mesh/view"
	meshpb "maille/proto/mesh"
)

const (
	// maxSamples is the number of RTT samples kept per node. Their median is used, so a single late response has no
	// effect.
	maxSamples = 5
	// maxCoordinateSize is the maximum size of an encoded coordinate, in bytes.
	maxCoordinateSize = 128
	// maxSpan limits each component of a coordinate, in seconds. No real network path is that slow.
	maxSpan = 10
	// maxError is the error estimate above which a coordinate is not used. The error starts at 1.5 and drops below 0.5
	// after a few dozen probes.
	maxError = 0.8
)

// vivaldi tracks RTTs between nodes. RTTs from this node are measured by its probes. RTTs between two other nodes are
// estimated from their Vivaldi coordinates, which arrive in probe acks.
type vivaldi struct {
	client *coordinate.Client
	dims   int

	mu    sync.Mutex // guards peers
	peers map[string]*peerDistance
}

type peerDistance struct {
	coordinate *coordinate.Coordinate // nil until the node has sent one
	rtts       []time.Duration        // measured samples, newest last
}

func newVivaldi() *vivaldi {
	c := coordinate.DefaultConfig()
	client, err := coordinate.NewClient(c)
	if err != nil {
		panic(err) // only fails if the dimensionality is 0
	}
	return &vivaldi{client: client, dims: int(c.Dimensionality), peers: map[string]*peerDistance{}}
}

// setCoordinate stores a node's coordinate. payload is the encoded coordinate and may be empty.
func (v *vivaldi) setCoordinate(name string, payload []byte) error {
	at, err := v.decode(payload)
	if err != nil || at == nil {
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	v.peer(name).coordinate = at
	return nil
}

// peer returns the entry for a node, creating it if necessary. The caller must hold mu.
func (v *vivaldi) peer(name string) *peerDistance {
	d := v.peers[name]
	if d == nil {
		d = &peerDistance{}
		v.peers[name] = d
	}
	return d
}

// addSample records the result of one probe. payload is the node's coordinate and may be empty.
func (v *vivaldi) addSample(name string, rtt time.Duration, payload []byte) error {
	if rtt < 0 {
		return nil
	}
	if err := v.setCoordinate(name, payload); err != nil {
		return err
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	d := v.peer(name)
	if len(d.rtts) == maxSamples {
		d.rtts = slices.Delete(d.rtts, 0, 1)
	}
	d.rtts = append(d.rtts, rtt)
	if d.coordinate == nil {
		return nil
	}
	if _, err := v.client.Update(name, d.coordinate, rtt); err != nil {
		return fmt.Errorf("gossip: coordinate: %w", err)
	}
	return nil
}

func (v *vivaldi) forget(name string) {
	v.mu.Lock()
	defer v.mu.Unlock()
	delete(v.peers, name)
	v.client.ForgetNode(name)
}

// pairs returns the RTT of every pair of nodes for which one is known.
func (v *vivaldi) pairs(self string, nodes []view.Node) map[[2]string]time.Duration {
	v.mu.Lock()
	defer v.mu.Unlock()
	out := make(map[[2]string]time.Duration, len(nodes)*(len(nodes)-1)/2)
	var estimated []string // the nodes so far whose coordinates have converged
	var coordinates []*coordinate.Coordinate
	for _, a := range nodes {
		d := v.peers[a.Name]
		if d == nil {
			continue
		}
		if len(d.rtts) > 0 {
			out[view.Pair(self, a.Name)] = median(d.rtts)
		}
		if !converged(d.coordinate) {
			continue
		}
		for i, b := range estimated {
			out[view.Pair(a.Name, b)] = d.coordinate.DistanceTo(coordinates[i])
		}
		estimated, coordinates = append(estimated, a.Name), append(coordinates, d.coordinate)
	}
	return out
}

func converged(c *coordinate.Coordinate) bool { return c != nil && c.Error < maxError }

func median(times []time.Duration) time.Duration {
	s := slices.Sorted(slices.Values(times))
	return s[len(s)/2]
}

// encode returns this node's own coordinate.
func (v *vivaldi) encode() []byte {
	c := v.client.GetCoordinate()
	p := &meshpb.Coordinate{Error: float32(c.Error), Adjustment: float32(c.Adjustment), Height: float32(c.Height)}
	for _, x := range c.Vec {
		p.Vec = append(p.Vec, float32(x))
	}
	return marshal(p)
}

// decode returns nil for an empty payload.
func (v *vivaldi) decode(b []byte) (*coordinate.Coordinate, error) {
	if len(b) == 0 {
		return nil, nil
	}
	if len(b) > maxCoordinateSize {
		return nil, fmt.Errorf("gossip: coordinate too large (%d bytes)", len(b))
	}
	var p meshpb.Coordinate
	if err := proto.Unmarshal(b, &p); err != nil {
		return nil, fmt.Errorf("gossip: coordinate: %w", err)
	}
	if len(p.Vec) != v.dims {
		return nil, fmt.Errorf("gossip: coordinate has %d dimensions, expected %d", len(p.Vec), v.dims)
	}
	c := &coordinate.Coordinate{Error: float64(p.Error), Adjustment: float64(p.Adjustment), Height: float64(p.Height)}
	for _, x := range append([]float32{p.Error, p.Adjustment, p.Height}, p.Vec...) {
		if math.IsNaN(float64(x)) || math.Abs(float64(x)) > maxSpan {
			return nil, fmt.Errorf("gossip: coordinate out of range")
		}
	}
	if p.Error < 0 || p.Height < 0 {
		return nil, fmt.Errorf("gossip: coordinate with a negative error or height")
	}
	for _, x := range p.Vec {
		c.Vec = append(c.Vec, float64(x))
	}
	return c, nil
}
