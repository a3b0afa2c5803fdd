package link

import (
	"fmt"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"maille/bench/fasttest"
	"maille/relay"
	"maille/relay/codec"
	"maille/relay/layer"
	"maille/relay/rewrite"
	"maille/relay/track"
)

// A subscriber that switches to a layer can get every packet from that layer's keyframe on, whatever the uplink and the
// link lose or reorder at that moment. Otherwise its video freezes until the browser requests a keyframe, after 3 s.
func TestStartOfALayerIsDecodable(t *testing.T) {
	fasttest.OnlyIfFull(t)
	const screens = 500
	synctest.Test(t, func(t *testing.T) {
		p := newPair(t, conditions{Delay: 90 * ms})
		defer p.stop()
		_, b := p.sessions(t)
		p.both(p.a.host, p.b.host, conditions{Delay: 90 * ms, Jitter: 4 * ms, Loss: .03, Burst: 2})
		var wg sync.WaitGroup
		for seed := range uint64(screens) {
			wg.Go(func() {
				random, id := rand.New(rand.NewPCG(seed, 0)), relay.TrackID(fmt.Sprint("TR_", seed))
				origin, here := p.track(id, relay.Video)
				defer origin.Close()
				defer here.Close()
				here.Attach(sinkFunc(func(*relay.Packet) {}), relay.Spatial(0))
				b.Pull(TrackRef{Room: "r", ID: id}, here)
				joinsAfter := time.Duration(random.IntN(600)) * ms
				wg.Go(func() { shareScreen(origin, random) })
				time.Sleep(joinsAfter)
				if err := watchScreen(here); err != nil {
					t.Errorf("seed %d: %v", seed, err)
				}
			})
			time.Sleep(700 * ms)
		}
		wg.Wait()
	})
}

// shareScreen sends three layers at 5 fps for 4 s, over an uplink that repairs a tenth of the packets after 70 ms.
func shareScreen(origin *track.Track, random *rand.Rand) {
	requests := new(source)
	origin.SetSource(requests)
	var repairs sync.WaitGroup
	defer repairs.Wait()
	var seqs [relay.MaxSpatial]uint16
	for frame := range 20 {
		time.Sleep(200 * ms)
		var key bool
		locked(&requests.mu, func() { key, requests.keyframes = frame == 0 || len(requests.keyframes) > 0, nil })
		for encoding := range uint8(relay.MaxSpatial) {
			for i := range 3 {
				seqs[encoding]++
				p := fill(seqs[encoding], 600)
				p.Encoding, p.Spatial, p.Timestamp = encoding, encoding, uint32(frame)*18_000
				p.FrameStart, p.Keyframe, p.Marker = i == 0, key && i == 0, i == 2
				if random.IntN(10) > 0 {
					origin.Push(p)
					continue
				}
				repairs.Go(func() {
					time.Sleep(70 * ms)
					p.Arrived = relay.Now()
					origin.Push(p)
				})
			}
		}
	}
}

// screenViewer forwards packets as a subscription does, and keeps those that its client receives.
type screenViewer struct {
	mu        sync.Mutex
	selector  *layer.Selector
	numbers   *rewrite.Rewriter
	received  map[uint16]uint16 // the publisher's sequence numbers, by the client's
	key, last uint16            // the client's sequence numbers of the latest keyframe and packet
}

// watchScreen subscribes to the highest layer until the screen has ended, and checks the last GOP.
func watchScreen(here *track.Track) error {
	v := &screenViewer{
		selector: layer.New(false, layer.Want{Spatial: 2, Temporal: 3}, relay.Now()),
		numbers:  rewrite.New(rewrite.Config{Codec: codec.H264, Seq: 1}), received: make(map[uint16]uint16),
	}
	tap := here.Attach(sinkFunc(v.push), relay.NoLayers)
	for range 120 {
		v.request(here, tap)
		time.Sleep(50 * ms)
	}
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.key == 0 {
		return fmt.Errorf("none of %d packets starts a keyframe", len(v.received))
	}
	for seq := v.key + 1; seq <= v.last; seq++ {
		if v.received[seq] != v.received[seq-1]+1 {
			return fmt.Errorf("packet %d is followed by %d (0 is a gap)", v.received[seq-1], v.received[seq])
		}
	}
	return nil
}

func (v *screenViewer) push(p *relay.Packet) {
	v.mu.Lock()
	defer v.mu.Unlock()
	verdict := v.selector.Packet(p)
	if !verdict.Forward {
		return
	}
	if verdict.Switched {
		v.numbers.Switch(p.Encoding)
	}
	if o, ok := v.numbers.Next(p); ok {
		v.received[o.Seq], v.last = p.Seq, max(v.last, o.Seq)
		if p.Keyframe {
			v.key = max(v.key, o.Seq)
		}
	}
}

// request asks the track for layers, keyframes and the packets that the client would NACK.
func (v *screenViewer) request(here *track.Track, tap *track.Tap) {
	v.mu.Lock()
	defer v.mu.Unlock()
	v.selector.Tick(relay.Now())
	tap.Want(v.selector.Needs())
	if spatial, ok := v.selector.Keyframe(relay.Now()); ok {
		tap.Keyframe(spatial)
	}
	for seq := v.key; seq < v.last; seq++ {
		encoding, origin, ok := v.numbers.Origin(seq)
		if !ok || v.received[seq] != 0 {
			continue
		}
		if p := here.Lookup(encoding, origin); p != nil {
			v.received[seq] = origin
			p.Release()
		} else {
			here.Resend(encoding, []uint16{origin})
		}
	}
}
