package layer

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
	"go.uber.org/goleak"

	"maille/relay"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

const ms = int64(1e6)

// simulation simulates, in steps of a millisecond, a publisher with simulcast or spatial layers,
// the path from it, and a subscriber with a selector.
type simulation struct {
	now    int64 // ms
	s      *Selector
	svc    bool
	path   int64 // ms from the publisher to the subscriber, and back
	period int64 // ms from picture to picture
	live   [relay.MaxSpatial]bool
	exact  bool // the publisher's node sends Needs, not Demand

	// With svc:
	keyOnly   bool                     // K-SVC: upper layers are predicted from lower ones only in key pictures
	announces bool                     // key pictures and changes carry the number of layers
	drops     func(spatial uint8) bool // whether the encoder drops a K-SVC frame; nil for never
	dropped   [relay.MaxSpatial]int    // frames dropped in a row
	shed      relay.LayerSet           // layers that a congested link omits
	spacing   int64                    // ms from one layer of a picture to the next
	seq       uint16

	asks     []string // "ms:layer"
	due      [relay.MaxSpatial]int64
	pictures [relay.MaxSpatial]int
	wire     []sent
	sending  [relay.MaxSpatial]bool                      // live layers of the last picture
	groups   [relay.MaxSpatial][]coded                   // pictures of each encoding since its last keyframe
	demanded relay.LayerSet                              // requested layers at the last picture
	omitted  [relay.MaxSpatial]uint16                    // packets that were not sent since the last one, by encoding
	wanted   [relay.MaxSpatial * relay.MaxTemporal]int64 // when each layer was last requested, in ms
	encoded  int                                         // pictures so far, all layers
	newest   [relay.MaxSpatial][relay.MaxTemporal]int    // picture of each layer that later ones are predicted from
	decoded  map[int]bool                                // pictures that were forwarded

	shows     []string // changes of what is shown, "ms:layer"
	switches  int
	forwarded int
	receiver  receiver
	last      map[relay.Drop]int
}

// coded is a picture of one spatial layer.
type coded struct {
	spatial, temporal, encoding uint8
	start                       bool // the lowest spatial layer of the encoding
	key                         bool // predicted from no earlier picture
	up                          bool // predicted from the lowest temporal layer only
	marker, ownOnly             bool // see relay.Packet
	layers                      uint8
	timestamp                   uint32
	picture                     int    // counted from 1
	from                        [2]int // the pictures that it is predicted from, 0 for none
}

type sent struct {
	at int64
	p  *relay.Packet
	coded
}

// linger is how long a publisher continues to send a layer that nobody wants any more, in ms. It
// is demandLinger of package track.
const linger = 1500

func newSimulation(svc bool, want Want, layers ...int) *simulation {
	sim := &simulation{svc: svc, path: 20, period: 33, now: 1000, last: map[relay.Drop]int{}, decoded: map[int]bool{}}
	for _, l := range layers {
		sim.live[l], sim.sending[l] = true, true
	}
	sim.s = New(svc, want, sim.now*ms)
	return sim
}

// temporal has the pattern of three temporal layers, and where a decoder may start a higher one.
var temporal = []struct {
	layer uint8
	up    bool
}{{0, true}, {2, true}, {1, true}, {2, false}}

func (sim *simulation) run(until int64) {
	for ; sim.now < until; sim.now++ {
		sim.feedback()
		if sim.now%sim.period == 0 {
			sim.publish()
		}
		for len(sim.wire) > 0 && sim.wire[0].at <= sim.now {
			sim.receive(sim.wire[0])
			sim.wire = sim.wire[1:]
		}
		if sim.now%100 == 0 {
			sim.s.Tick(sim.now * ms)
		}
	}
}

// feedback carries a keyframe request to the publisher.
func (sim *simulation) feedback() {
	if spatial, ask := sim.s.Keyframe(sim.now * ms); ask {
		sim.asks = append(sim.asks, fmt.Sprintf("%d:%d", sim.now-1000, spatial))
		sim.due[spatial] = sim.now + sim.path
	}
}

// publish encodes a picture of each live layer in two packets, and sends the requested layers.
func (sim *simulation) publish() {
	demand, key := sim.demand()&^sim.shed, false
	top, added, changed := uint8(0), false, sim.live != sim.sending
	for spatial := range uint8(relay.MaxSpatial) {
		if sim.live[spatial] {
			top, added = spatial, added || !sim.sending[spatial]
		}
	}
	for spatial := range uint8(relay.MaxSpatial) {
		resumed := !sim.sending[spatial]
		sim.sending[spatial] = sim.live[spatial]
		if !sim.live[spatial] {
			continue
		}
		if !sim.svc || spatial == 0 {
			key = resumed || added && sim.keyOnly || sim.due[spatial] != 0 && sim.due[spatial] <= sim.now
		}
		if key {
			sim.due[spatial], sim.pictures[spatial] = 0, 0
		}
		if sim.svc { // one picture, all layers of it
			sim.pictures[spatial] = sim.pictures[0]
		}
		step := temporal[sim.pictures[spatial]%len(temporal)]
		if !sim.svc {
			sim.pictures[spatial]++
		}
		c := coded{
			spatial: spatial, temporal: step.layer, start: !sim.svc || spatial == 0,
			key: key || resumed, up: step.up || key, timestamp: uint32(sim.now * 90),
		}
		if !sim.svc {
			c.encoding = spatial
		}
		c.marker, c.ownOnly = !sim.svc || spatial == top, sim.svc && (spatial == relay.MaxSpatial-1 || sim.keyOnly && !key)
		if sim.announces && spatial == 0 && (key || changed) {
			c.layers = top + 1
		}
		if c.ownOnly && !key && sim.drops != nil && sim.dropped[spatial] < 2 && sim.drops(spatial) {
			sim.dropped[spatial]++
			continue
		}
		sim.dropped[spatial] = 0
		sim.predict(&c)
		sim.send(c, demand)
	}
	if sim.svc {
		sim.pictures[0]++
	}
	sim.demanded = demand
}

// send sends a picture if its layer is requested. An encoding that was not requested before
// begins with its last keyframe, because package link replays it.
func (sim *simulation) send(c coded, demand relay.LayerSet) {
	group := &sim.groups[c.encoding]
	if c.key && c.start {
		*group = (*group)[:0]
	}
	if len(*group) > 0 || c.key && c.start {
		*group = append(*group, c)
	}
	pictures, omitted := []coded{c}, &sim.omitted[c.encoding]
	if c.start && demand.HasSpatial(c.spatial) && !sim.demanded.HasSpatial(c.spatial) && len(*group) > 0 {
		pictures, *omitted = *group, 0
	}
	for _, c := range pictures {
		if !demand.Has(c.spatial, c.temporal) {
			*omitted += 2
			sim.seq += 2
			continue
		}
		arrival := sim.now + sim.path + sim.spacing*int64(c.spatial)
		for i := range 2 {
			p := relay.NewPacket()
			p.Spatial, p.Temporal, p.Encoding = c.spatial, c.temporal, c.encoding
			p.FrameStart, p.Keyframe, p.SwitchPoint = i == 0 && c.start, i == 0 && c.key, c.up
			p.Timestamp, p.Arrived = c.timestamp, arrival*ms
			p.Payload = p.Buffer()[:100]
			p.Marker, p.OwnLayerOnly, p.ActiveLayers = i == 1 && c.marker, c.ownOnly, c.layers
			sim.seq++
			p.Seq = sim.seq
			p.Omitted, *omitted = *omitted, 0
			sim.wire = append(sim.wire, sent{arrival, p, c})
		}
	}
}

// demand returns the layers that the publisher is asked for.
func (sim *simulation) demand() (set relay.LayerSet) {
	now := sim.s.Demand()
	if sim.exact {
		now = sim.s.Needs()
	}
	for i := range sim.wanted {
		if now>>i&1 != 0 {
			sim.wanted[i] = sim.now
		}
		if sim.wanted[i] != 0 && sim.now-sim.wanted[i] <= linger {
			set |= 1 << i
		}
	}
	return set
}

// predict gives a picture its number and sets the pictures that it is predicted from: one of the
// same spatial layer and, if one encoding has several, the same picture in the layer below.
func (sim *simulation) predict(c *coded) {
	newest := &sim.newest[c.spatial]
	if c.key {
		*newest = [relay.MaxTemporal]int{}
	}
	c.from[0] = newest[0]
	if c.temporal > 0 && !c.up {
		c.from[0] = max(newest[0], newest[1])
	}
	if !c.start && (c.key || !sim.keyOnly) {
		c.from[1] = sim.encoded
	}
	sim.encoded++
	c.picture, newest[c.temporal] = sim.encoded, sim.encoded
}

// follow records that a picture is forwarded. If a picture that it is predicted from was not
// forwarded, follow returns that one, else 0.
func (sim *simulation) follow(m coded) int {
	for _, from := range m.from {
		if from != 0 && !sim.decoded[from] {
			return from
		}
	}
	sim.decoded[m.picture] = true
	return 0
}

func (sim *simulation) receive(m sent) {
	p := m.p
	v := sim.s.Packet(p)
	if v.Switched {
		sim.switches++
	}
	if !v.Forward {
		sim.last[v.Why]++
		return
	}
	sim.forwarded++
	sim.receiver.add(m, v)
	current, _, _ := sim.s.Current()
	if show := fmt.Sprint(current); len(sim.shows) == 0 || sim.shows[len(sim.shows)-1][len(sim.shows[len(sim.shows)-1])-1:] != show {
		sim.shows = append(sim.shows, fmt.Sprintf("%d:%s", sim.now-1000, show))
	}
}

func equal[T any](t *testing.T, what string, got, want T) {
	t.Helper()
	if diff := cmp.Diff(want, got); diff != "" {
		t.Fatalf("%s (-want +got):\n%s", what, diff)
	}
}

// showing returns the layer that the subscriber gets at the end.
func (sim *simulation) showing(t *testing.T, want int) {
	t.Helper()
	current, _, ok := sim.s.Current()
	if !ok {
		current = 255
	}
	if want < 0 && ok || want >= 0 && int(current) != want {
		t.Fatalf("at %d ms layer %d is shown, want %d (shown %v, asked %v)", sim.now-1000, int8(current), want, sim.shows, sim.asks)
	}
}
