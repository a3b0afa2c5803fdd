package rtc

import (
	"encoding/binary"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/pion/rtp"
	"github.com/pion/webrtc/v4"

	"maille/relay"
	"maille/relay/codec"
	"maille/relay/track"
)

// vp9Frame returns the packets of a frame with spatial layers, two packets per layer, as Chromium writes them in
// scalability mode L3T3_KEY: non-flexible mode, with inter-layer prediction only in keyframes. The coded bytes are
// random, as they are with end-to-end encryption.
func vp9Frame(n, layers int, noise *rand.Rand) (payloads [][]byte) {
	temporal := temporal[n%4]
	key := n == 0 || n%200 == 0
	for s := range layers {
		for part := range 2 {
			first := byte(0x80 | 0x20) // picture ID and layer indices present
			if !key {
				first |= 0x40
			}
			if part == 0 {
				first |= 0x08
			} else {
				first |= 0x04
			}
			structure := key && s == 0 && part == 0
			if structure {
				first |= 0x02
			}
			b := []byte{first, 0x80 | byte(n>>8)&0x7f, byte(n), temporal<<5 | 0x10 | byte(s)<<1, byte(n / 4)}
			if key && s > 0 {
				b[3] |= 1
			}
			if structure {
				b = append(b, byte(layers-1)<<5) // no resolutions or picture group
			}
			for range 20 {
				b = append(b, byte(noise.Uint32()))
			}
			payloads = append(payloads, b)
		}
	}
	return payloads
}

// vp9Feed pushes an SVC stream through the same packet inspection as a client's stream.
type vp9Feed struct {
	tr        *track.Track
	inspector *codec.Inspector
	noise     *rand.Rand
	n         int
	seq       uint16
	layers    int
}

func newVP9Feed(tr *track.Track) *vp9Feed {
	return &vp9Feed{tr: tr, inspector: codec.NewInspector(webrtc.MimeTypeVP9), noise: rand.New(rand.NewPCG(1, 2)), seq: 65000, layers: 3}
}

func (f *vp9Feed) pushFrame() {
	payloads := vp9Frame(f.n, f.layers, f.noise)
	for i, payload := range payloads {
		p := relay.NewPacket()
		p.SSRC, p.Seq, p.Timestamp, p.Marker, p.Arrived = 9, f.seq, uint32(f.n)*3000, i == len(payloads)-1, relay.Now()
		p.Payload = p.Buffer()[:copy(p.Buffer(), payload)]
		f.inspector.Inspect(p)
		f.tr.Push(p)
		f.seq++
	}
	f.n++
	time.Sleep(20 * time.Millisecond)
}

// svcShown checks that packets form a contiguous stream. It returns the highest spatial and temporal layers, the number
// of frames, and the number of frames that ended with a marker bit.
func svcShown(t *testing.T, packets []rtp.Packet) (spatial, temporal uint8, frameCount, ended int) {
	t.Helper()
	// Packets that two goroutines send at the same instant can be reordered, as on any network.
	packets = slices.Clone(packets)
	slices.SortStableFunc(packets, func(a, b rtp.Packet) int { return int(int16(a.SequenceNumber - b.SequenceNumber)) })
	for i, p := range packets {
		d, ok := codec.ParseVP9(p.Payload)
		if !ok {
			t.Fatalf("packet %d cannot be read", i)
		}
		spatial, temporal = max(spatial, d.Spatial), max(temporal, d.Temporal)
		if p.Marker {
			ended++
		}
		if i == 0 || p.Timestamp != packets[i-1].Timestamp {
			frameCount++
			if i > 0 && !packets[i-1].Marker {
				t.Fatalf("packet %d: the previous frame has no marker bit", i)
			}
		}
		if i > 0 && p.SequenceNumber != packets[i-1].SequenceNumber+1 {
			t.Fatalf("packet %d: number %d after %d", i, p.SequenceNumber, packets[i-1].SequenceNumber)
		}
	}
	return spatial, temporal, frameCount, ended
}

func TestVP9LayersAreChosenByDescriptor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		src := &recordingSource{}
		tr := track.New("TR_V", relay.Video, webrtc.MimeTypeVP9)
		defer tr.Close()
		tr.SetSource(src)
		s, k := watch(t, tr, Down{MaxSpatial: 1, MaxTemporal: 1}, relay.Now)
		f := newVP9Feed(tr)
		run := func(n int) (spatial, temporal uint8, frameCount int) {
			from := len(k.got())
			for range n {
				f.pushFrame()
			}
			all := k.got()
			svcShown(t, all)
			spatial, temporal, frameCount, _ = svcShown(t, all[from:])
			return spatial, temporal, frameCount
		}
		if s, te, n := run(150); s != 1 || te != 1 || n < 74 || n > 76 {
			t.Errorf("spatial %d, temporal %d, %d frames", s, te, n)
		}
		s.Select(0, 2)
		run(10)
		if s, te, n := run(30); s != 0 || te != 2 || n != 30 {
			t.Errorf("after Select(0, 2): spatial %d, temporal %d, %d frames", s, te, n)
		}
		asked := src.keys
		s.Select(2, 2)
		run(8)
		if src.keys == asked {
			t.Error("no keyframe is asked for on the way up")
		}
		if s, _, _ := run(1); s != 0 {
			t.Errorf("layer %d before a keyframe", s)
		}
		f.n = 200 // the next frame is a keyframe
		if s, te, _ := run(20); s != 2 || te != 2 {
			t.Errorf("after the keyframe: spatial %d, temporal %d", s, te)
		}
		if n := shownLayer(s); n != 2 {
			t.Errorf("sending layer %d, want 2", n)
		}

		// A retransmission of the last packet of a frame also has the marker bit.
		s.Select(0, 2)
		run(4)
		all := k.got()
		last := all[len(all)-1]
		s.answerNacks(relay.Now(), []uint16{last.SequenceNumber})
		if again := k.got()[len(all)]; !again.Marker || !last.Marker || count([]rtp.Packet{again}, last.SequenceNumber) != 1 {
			t.Error("repair without the marker")
		}
	})
}

// VP9 with several encodings is treated as simulcast, not SVC.
func TestVP9SimulcastIsNotSVC(t *testing.T) {
	for _, early := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			tr := track.New("TR_V", relay.Video, webrtc.MimeTypeVP9)
			defer tr.Close()
			var s *Subscriber
			var k *wire
			if early {
				s, k = watch(t, tr, Down{MaxSpatial: 2, MaxTemporal: 3}, relay.Now)
			}
			noise := rand.New(rand.NewPCG(1, 2))
			inspector := codec.NewInspector(webrtc.MimeTypeVP9)
			push := func(frameCount int) {
				for range frameCount {
					for encoding := range uint8(3) {
						for i, payload := range vp9Frame(int(tr.Stats().Encodings[encoding].Packets/2)%50*4, 1, noise) {
							p := relay.NewPacket()
							p.Encoding, p.Spatial = encoding, encoding
							p.SSRC, p.Seq = uint32(encoding), uint16(tr.Stats().Encodings[encoding].Packets)
							p.Timestamp, p.Marker, p.Arrived = uint32(tr.Stats().Encodings[encoding].Packets/2)*3000, i == 1, relay.Now()
							p.Payload = p.Buffer()[:copy(p.Buffer(), payload)]
							p.Payload[len(p.Payload)-1] = encoding // tag the packet with its encoding
							inspector.Inspect(p)
							tr.Push(p)
						}
					}
					time.Sleep(20 * time.Millisecond)
				}
			}
			push(10)
			if !early {
				s, k = watch(t, tr, Down{MaxSpatial: 2, MaxTemporal: 3}, relay.Now)
			}
			push(100)
			from := len(k.got())
			push(50)
			out := k.got()
			if len(out)-from != 100 {
				t.Fatalf("%d packets of 50 frames", len(out)-from)
			}
			for i, p := range out[from:] {
				if mark := p.Payload[len(p.Payload)-1]; mark != 2 {
					t.Fatalf("packet %d is of encoding %d", i, mark)
				}
			}
			svcShown(t, out)
			s.Select(0, 3)
			push(100)
			if n := shownLayer(s); n != 0 {
				t.Errorf("layer %d after Select", n)
			}
		})
	}
}

// Frame numbers in dependency descriptors stay continuous across encoding switches, and a retransmitted packet keeps
// its original frame number.
func TestFrameNumbersAreContinuous(t *testing.T) {
	var f frames
	type sentFrame struct{ seq, number uint16 }
	var sent []sentFrame
	seq := uint16(65000)
	send := func(encoding uint8, number uint16) uint16 {
		p := relay.NewPacket()
		defer p.Release()
		p.Encoding = encoding
		p.Descriptor = binary.BigEndian.AppendUint16([]byte{0xc0}, number)
		p.Descriptor = append(p.Descriptor, 0x55)
		f.pass(p, seq)
		out := f.append(nil, p, seq)
		if out[0] != 0xc0 || out[3] != 0x55 || len(out) != 4 || p.Descriptor[1] != byte(number>>8) {
			t.Fatalf("descriptor % x", out)
		}
		seq++
		return binary.BigEndian.Uint16(out[1:])
	}
	last := uint16(0)
	for i, stretch := range []struct {
		encoding uint8
		from     uint16
		n        int
	}{{2, 5000, 40000}, {0, 100, 300}, {2, 60000, 70000}, {1, 7, 10}, {0, 65530, 100}} {
		for k := range stretch.n {
			number := send(stretch.encoding, stretch.from+uint16(k))
			if (i > 0 || k > 0) && number != last+1 {
				t.Fatalf("stretch %d, frame %d: %d after %d", i, k, number, last)
			}
			last = number
			sent = append(sent, sentFrame{seq - 1, stretch.from + uint16(k) - number})
		}
	}
	for _, s := range sent[len(sent)-300:] {
		if got := f.at(s.seq); got != -s.number {
			t.Fatalf("packet %d again: shifted by %d, was %d", s.seq, got, -s.number)
		}
	}
}

// bitString writes a descriptor bit by bit.
type bitString struct {
	b  []byte
	at int
}

func (w *bitString) put(n int, v uint32) *bitString {
	for i := n - 1; i >= 0; i-- {
		if w.at%8 == 0 {
			w.b = append(w.b, 0)
		}
		w.b[w.at/8] |= byte(v>>i&1) << (7 - w.at%8)
		w.at++
	}
	return w
}

// av1Descriptor returns the dependency descriptor of a single-packet frame in an L2T1_KEY stream.
func av1Descriptor(frame uint16, spatial uint32, structure bool) []byte {
	w := new(bitString).put(2, 3).put(6, spatial).put(16, uint32(frame))
	if structure {
		w.put(5, 1<<4).put(6, 0).put(5, 1) // template ids from 0, two decode targets
		w.put(2, 2).put(2, 3)              // a template for each spatial layer
		w.put(4, 2<<2|3).put(4, 0<<2|2)    // decode target indications
		w.put(2, 0).put(1, 0).put(1, 0)    // no frame diffs, chains or resolutions
	}
	return w.b
}

// AV1 layer selection only uses the dependency descriptor.
func TestAV1LayersAreChosenByDescriptor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr := track.New("TR_V", relay.Video, webrtc.MimeTypeAV1)
		defer tr.Close()
		s, k := watch(t, tr, Down{MaxSpatial: 0, MaxTemporal: 3}, relay.Now)
		inspector, noise := codec.NewInspector(webrtc.MimeTypeAV1), rand.New(rand.NewPCG(3, 4))
		seq, frame := uint16(1), uint16(65500)
		push := func(frameCount int, key bool) {
			for i := range frameCount {
				for spatial := range uint32(2) {
					p := relay.NewPacket()
					p.Seq, p.Timestamp, p.Marker, p.Arrived = seq, uint32(frame/2)*3000, spatial == 1, relay.Now()
					b := binary.BigEndian.AppendUint64([]byte{byte(spatial)}, noise.Uint64())
					p.Payload = p.Buffer()[:copy(p.Buffer(), b)]
					p.Descriptor = av1Descriptor(frame, spatial, key && i == 0 && spatial == 0)
					inspector.Inspect(p)
					tr.Push(p)
					seq++
					frame++
				}
				time.Sleep(20 * time.Millisecond)
			}
		}
		check := func(what string, from, want int, highest byte) {
			t.Helper()
			out := k.got()
			if len(out)-from != want {
				t.Errorf("%s: %d packets, want %d", what, len(out)-from, want)
			}
			for i := from; i < len(out); i++ {
				if out[i].Payload[0] > highest || out[i].Marker != (out[i].Payload[0] == highest) {
					t.Fatalf("%s: packet %d is of layer %d, marker %t", what, i, out[i].Payload[0], out[i].Marker)
				}
				if i > 0 && out[i].SequenceNumber != out[i-1].SequenceNumber+1 {
					t.Fatalf("%s: gap before packet %d", what, i)
				}
			}
		}
		push(50, true)
		check("the lower layer", 0, 50, 0)
		s.Select(1, 3)
		from := len(k.got())
		push(10, false)
		check("before a keyframe", from, 10, 0)
		from = len(k.got())
		push(10, true)
		check("both layers", from, 20, 1)
	})
}

// A link between nodes loses a packet whose Omitted count is 2, and retransmits it later. The client must not be left
// with sequence gaps, which it would count as loss and NACK repeatedly.
func TestLatePacketClosesTheGapsOfOmittedOnes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tr := track.New("TR_V", relay.Video, webrtc.MimeTypeVP8)
		defer tr.Close()
		_, k := watch(t, tr, Down{MaxTemporal: 3}, relay.Now)
		c := &camera{now: relay.Now}
		tr.Push(c.next())
		tr.Push(c.next())
		c.next().Release()
		c.next().Release()
		late := c.next()
		late.Omitted = 2
		tr.Push(c.next())
		tr.Push(late)
		time.Sleep(20 * time.Millisecond)
		var numbers []uint16
		got := k.got()
		for _, p := range got {
			numbers = append(numbers, p.SequenceNumber-got[0].SequenceNumber)
		}
		if slices.Sort(numbers); !slices.Equal(numbers, []uint16{0, 1, 2, 3, 4, 5}) {
			t.Errorf("the client got the numbers %v", numbers)
		}
	})
}

// A subscriber's node may receive only the lowest encoding for a long time. The first packet of another one must not
// interrupt it, as the discovery of undeclared simulcast does.
func TestDeclaredSimulcastKeepsItsLayer(t *testing.T) {
	for _, declared := range []bool{true, false} {
		f := newForwarder(Down{Kind: relay.Video, Mime: webrtc.MimeTypeAV1, Simulcast: declared}, 1)
		passes := func(encoding uint8, seq uint16, keyframe bool) bool {
			p := relay.NewPacket()
			defer p.Release()
			p.Encoding, p.Spatial, p.Seq, p.Timestamp, p.Arrived = encoding, encoding, seq, 3000*uint32(seq), int64(seq)
			p.Payload, p.Keyframe, p.FrameStart, p.Marker = p.Buffer()[:10], keyframe, true, true
			_, _, ok, _, _ := f.pass(p)
			return ok
		}
		got := [...]bool{passes(0, 1, true), passes(1, 1, false), passes(0, 2, false)}
		if want := [...]bool{true, false, declared}; got != want {
			t.Errorf("declared is %t: forwarded %v, want %v", declared, got, want)
		}
	}
}
