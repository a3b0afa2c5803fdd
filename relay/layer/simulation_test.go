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

// simulation models a simulcast or SVC publisher, the network path and a subscriber with a selector, in 1 ms steps.
type simulation struct {
	now    int64 // in ms
	s      *Selector
	svc    bool
	path   int64 // one-way delay in ms, the same in both directions
	period int64 // frame interval in ms
	live   [relay.MaxSpatial]bool
	exact  bool // the publisher's node sends only the layers in Needs, not Demand

	// The following fields apply only if svc is true.
	keyOnly   bool // K-SVC: inter-layer prediction only in key pictures
	announces bool // the layer count is signalled on key pictures, and on the next base frame after a change
	announced uint8
	drops     func(spatial uint8) bool // reports whether the encoder drops a K-SVC frame; nil means never
	dropped   [relay.MaxSpatial]int    // consecutive dropped frames
	shed      relay.LayerSet           // layers that a congested link omits
	spacing   int64                    // ms between the layers of a picture
	seq       [relay.MaxSpatial]uint16 // by encoding

	asks     []string // keyframe requests, as "ms:layer"
	due      [relay.MaxSpatial]int64
	frames   [relay.MaxSpatial]int
	wire     []sent
	sending  [relay.MaxSpatial]bool                      // layers that were live in the last picture
	groups   [relay.MaxSpatial][]coded                   // each encoding's frames since its last keyframe
	demanded relay.LayerSet                              // layers requested at the last picture
	omitted  [relay.MaxSpatial]uint16                    // packets omitted since the last one sent, per encoding
	wanted   [relay.MaxSpatial * relay.MaxTemporal]int64 // when each layer was last requested, in ms
	encoded  int                                         // frames encoded so far, across all layers
	newest   [relay.MaxSpatial][relay.MaxTemporal]int    // ID of each layer's current reference frame
	decoded  map[int]bool                                // IDs of the forwarded frames

	shows     []string // changes of the displayed layer, as "ms:layer"
	switches  int
	forwarded int
	receiver  receiver
	last      map[relay.Drop]int
}

// coded is an encoded frame of one spatial layer.
type coded struct {
	spatial, temporal, encoding uint8
	start                       bool // in the lowest spatial layer of the encoding
	key                         bool // not predicted from any earlier frame
	up                          bool // predicted only from the base temporal layer
	marker, ownOnly             bool // see relay.Packet
	layers                      uint8
	timestamp                   uint32
	id                          int    // starts at 1
	from                        [2]int // IDs of the reference frames; 0 for none
}

type sent struct {
	at int64
	p  *relay.Packet
	coded
	end bool // the last packet of its frame
}

// linger is how long, in ms, a publisher keeps sending a layer after it is no longer wanted. It mirrors demandLinger in
// package track.
const linger = 1500

// wrapAt is the time, in ms, at which RTP timestamps wrap.
const wrapAt = 2500

func newSimulation(svc bool, want Want, layers ...int) *simulation {
	sim := &simulation{svc: svc, path: 20, period: 33, now: 1000, last: map[relay.Drop]int{}, decoded: map[int]bool{}}
	sim.seq[0] = 1<<16 - 100
	for _, l := range layers {
		sim.live[l], sim.sending[l] = true, true
	}
	sim.s = New(svc, want, sim.now*ms)
	return sim
}

// temporal is the repeating pattern of three temporal layers, including its switch points.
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

// feedback delivers a keyframe request to the publisher.
func (sim *simulation) feedback() {
	if spatial, ask := sim.s.Keyframe(sim.now * ms); ask {
		sim.asks = append(sim.asks, fmt.Sprintf("%d:%d", sim.now-1000, spatial))
		sim.due[spatial] = sim.now + sim.path
	}
}

// publish encodes one two-packet frame for each live layer and sends the requested layers.
func (sim *simulation) publish() {
	demand, key := sim.demand()&^sim.shed, false
	top, added := uint8(0), false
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
			sim.due[spatial], sim.frames[spatial] = 0, 0
		}
		if sim.svc { // all layers belong to the same picture
			sim.frames[spatial] = sim.frames[0]
		}
		step := temporal[sim.frames[spatial]%len(temporal)]
		if !sim.svc {
			sim.frames[spatial]++
		}
		c := coded{
			spatial: spatial, temporal: step.layer, start: !sim.svc || spatial == 0,
			key: key || resumed, up: step.up || key, timestamp: uint32((sim.now - wrapAt) * 90),
		}
		if !sim.svc {
			c.encoding = spatial
		}
		c.marker, c.ownOnly = !sim.svc || spatial == top, sim.svc && (spatial == relay.MaxSpatial-1 || sim.keyOnly && !key)
		if c.ownOnly && !key && sim.drops != nil && sim.dropped[spatial] < 2 && sim.drops(spatial) {
			sim.dropped[spatial]++
			continue
		}
		sim.dropped[spatial] = 0
		if sim.announces && spatial == 0 && (key || c.temporal == 0 && sim.announced != top+1) {
			c.layers, sim.announced = top+1, top+1
		}
		sim.predict(&c)
		sim.send(c, demand)
	}
	if sim.svc {
		sim.frames[0]++
	}
	sim.demanded = demand
}

// send transmits a frame if its layer is requested. A newly requested encoding starts from its last keyframe, because
// package link replays it.
func (sim *simulation) send(c coded, demand relay.LayerSet) {
	group := &sim.groups[c.encoding]
	if c.key && c.start {
		*group = (*group)[:0]
	}
	if len(*group) > 0 || c.key && c.start {
		*group = append(*group, c)
	}
	frames, omitted := []coded{c}, &sim.omitted[c.encoding]
	if c.start && demand.HasSpatial(c.spatial) && !sim.demanded.HasSpatial(c.spatial) && len(*group) > 0 {
		frames, *omitted = *group, 0
	}
	for _, c := range frames {
		if !demand.Has(c.spatial, c.temporal) {
			*omitted += 2
			sim.seq[c.encoding] += 2
			continue
		}
		arrival := sim.now + sim.path + sim.spacing*int64(c.spatial)
		for i := range 2 {
			p := relay.NewPacket()
			p.Spatial, p.Temporal, p.Encoding = c.spatial, c.temporal, c.encoding
			p.FrameStart, p.Keyframe, p.SwitchPoint = i == 0 && c.start, i == 0 && c.key, c.up
			p.Timestamp, p.Arrived = c.timestamp, arrival*ms
			p.Payload = p.Buffer()[:100]
			p.Marker, p.OwnLayerOnly = i == 1 && c.marker, c.ownOnly
			if i == 0 {
				p.ActiveLayers = c.layers
			}
			sim.seq[c.encoding]++
			p.Seq = sim.seq[c.encoding]
			p.Omitted, *omitted = *omitted, 0
			sim.wire = append(sim.wire, sent{arrival, p, c, i == 1})
		}
	}
}

// demand returns the layers currently requested from the publisher.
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

// predict assigns a frame its ID and its reference frames: an earlier frame of the same spatial layer and, for SVC, the
// lower-layer frame of the same picture.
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
	c.id, newest[c.temporal] = sim.encoded, sim.encoded
}

// follow records that a frame was forwarded. It returns the ID of a reference frame that was not forwarded, or 0 if
// there is none.
func (sim *simulation) follow(m coded) int {
	for _, from := range m.from {
		if from != 0 && !sim.decoded[from] {
			return from
		}
	}
	sim.decoded[m.id] = true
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

// showing checks that the subscriber is currently receiving the layer want.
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
