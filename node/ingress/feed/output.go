package feed

import (
	"cmp"
	"context"
	"math"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/thesyncim/gopus"

	"maille/node/ingress/av"
	"maille/node/ingress/pace"
	"maille/node/room/sid"
	"maille/node/util/pause"
	"maille/proto/livekit"
	"maille/relay"
	"maille/relay/codec"
	"maille/relay/track"
)

const (
	// queueFrames is the capacity of a layer's playout queue, which holds at most pace.MaxDelay. A full queue blocks.
	queueFrames = 512
	// A large frame is sent in up to maxBursts bursts of at least minBurstPackets, one every burstInterval. In one burst,
	// a keyframe would overflow the queue of a router on the way to a subscriber. The sum is less than a frame's time.
	maxBursts       = 6
	minBurstPackets = 12
	burstInterval   = 3 * time.Millisecond
	// subscribeDelay holds the first keyframe of a live track back until the participants in the room have subscribed. The video
	// then plays at double speed until it has caught up. Its timestamps follow that faster pace, because
	// browsers would otherwise delay the audio to match.
	subscribeDelay = time.Second
	// maxSilenceDelay is how late silence is still sent. A transcoder fills a gap with silence only when the gap has passed,
	// and subscribers would delay the audio that follows.
	maxSilenceDelay = 200 * time.Millisecond
	// clockInterval is the interval at which a layer reports its RTP-to-NTP mapping.
	clockInterval = time.Second

	// ntpEpoch is the Unix epoch in NTP time, in seconds.
	ntpEpoch = 2_208_988_800
	// opusRate is the RTP clock rate of Opus, and maxOpusSamples the length of its longest packet (120 ms).
	opusRate       = 48000
	maxOpusSamples = opusRate * 120 / 1000
	// audioTolerance is the deviation from the previous packet's end that is taken for a rounded timestamp, in samples.
	audioTolerance = opusRate * 10 / 1000
)

// payloadTypes are those of the node's offers. Sinks translate them.
var payloadTypes = map[av.Codec]uint8{av.Opus: 111, av.VP8: 96, av.H264: 108}

// playoutClock shares a pace.Playout between the goroutines of a session.
type playoutClock struct {
	started time.Time

	mu      sync.Mutex // guards playout
	playout pace.Playout
}

func (c *playoutClock) now() time.Duration { return time.Since(c.started) }

func (c *playoutClock) admitted(dts time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.playout.Admitted(dts, c.now())
}

func (c *playoutClock) ready(pts time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.playout.Ready(pts, c.now())
}

func (c *playoutClock) wait(pts time.Duration) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.playout.Wait(pts, c.now())
}

// ntp returns the time that sender reports give for a timestamp. It is the same for all tracks, which is how
// subscribers synchronise them.
func (c *playoutClock) ntp(pts time.Duration) uint64 {
	t := c.started.Add(pts - pace.Start)
	return uint64(t.Unix()+ntpEpoch)<<32 | uint64(t.Nanosecond())<<32/uint64(time.Second)
}

// output is a published track, with a playout queue and a goroutine for each layer.
type output struct {
	Track
	session *session
	queues  []chan av.Frame
	closed  chan struct{}
}

func (s *session) newOutput(c av.Codec, layers int, request *livekit.AddTrackRequest) (*output, error) {
	kind := relay.Video
	var decoder *gopus.Decoder
	if c == av.Opus {
		var err error
		if decoder, err = gopus.NewDecoder(gopus.DefaultDecoderConfig(opusRate, 2)); err != nil {
			return nil, err
		}
		kind = relay.Audio
	}
	t := track.New(relay.TrackID(sid.Track(request.Type, request.Source)), kind, string(c))
	t.SetMonitor(s.env.Faults)
	o := &output{Track: Track{t, request}, session: s, closed: make(chan struct{})}
	var sending sync.WaitGroup
	for layer := range uint8(layers) {
		queue := make(chan av.Frame, queueFrames)
		o.queues = append(o.queues, queue)
		w := &sender{
			track: t, clock: s.clock, layer: layer, packetizer: av.Packetizer{Codec: c}, inspector: codec.NewInspector(string(c)),
			rate: int64(codec.Of(string(c)).ClockRate()), ssrc: rand.Uint32() | 1, decoder: decoder,
			holdsStart: s.live && kind == relay.Video,
		}
		s.unit.Go(&sending, func() { w.run(s.ctx, queue) })
	}
	s.unit.Go(&s.workers, func() {
		defer close(o.closed)
		sending.Wait()
		t.Close()
	})
	return o, nil
}

func (o *output) send(layer int, f av.Frame) {
	o.session.clock.ready(f.PTS)
	select {
	case o.queues[layer] <- f:
	case <-o.session.ctx.Done():
	}
}

// close closes the track once the queued frames have been sent, and then closes the returned channel. send must not be
// called any more.
func (o *output) close() <-chan struct{} {
	for _, queue := range o.queues {
		close(queue)
	}
	return o.closed
}

// sender turns the frames of one layer into RTP packets.
type sender struct {
	track      *track.Track
	clock      *playoutClock
	layer      uint8
	packetizer av.Packetizer
	inspector  *codec.Inspector
	rate       int64 // of the RTP clock
	holdsStart bool  // see subscribeDelay

	ssrc      uint32
	seq       uint16
	next      int64 // the lowest timestamp that the next frame may have
	reportDue time.Duration

	decoder *gopus.Decoder // nil for video
	pcm     [2 * maxOpusSamples]int16
}

func (w *sender) run(ctx context.Context, queue <-chan av.Frame) {
	if w.holdsStart { // the playout clock is not enough, because it jumps if the input starts with a burst
		pause.For(ctx, subscribeDelay)
	}
	for first := time.Duration(0); ; {
		select {
		case <-ctx.Done():
			return
		case f, ok := <-queue:
			if w.holdsStart {
				first = cmp.Or(first, f.PTS)
				f.PTS = max(f.PTS, first+subscribeDelay+(f.PTS-first)/2)
			}
			if !ok || !pause.For(ctx, w.clock.wait(f.PTS)) {
				return
			}
			w.send(f)
		}
	}
}

func (w *sender) send(f av.Frame) {
	timestamp := av.Ticks(f.PTS, w.rate)
	if now := w.clock.now(); now >= w.reportDue {
		w.reportDue = now + clockInterval
		w.track.Clock(relay.Clock{Spatial: w.layer, NTP: w.clock.ntp(f.PTS), RTP: uint32(timestamp), Arrived: relay.Now()})
	}
	length, level := int64(1), uint8(0)
	if w.decoder != nil {
		if timestamp < w.next-audioTolerance {
			return // it overlaps audio that has been sent
		}
		if timestamp <= w.next+audioTolerance {
			timestamp = w.next
		}
		if length, level = w.measure(f.Data); level == silentLevel && w.clock.wait(f.PTS) < -maxSilenceDelay {
			return
		}
	}
	timestamp = max(timestamp, w.next)
	w.next = timestamp + length

	burst, sent := max(len(f.Data)/av.MaxPayloadSize/maxBursts+1, minBurstPackets), 0
	late := w.clock.wait(f.PTS) < -maxBursts*burstInterval
	w.packetizer.Split(f.Data, func(payload []byte, last bool) {
		p := relay.NewPacketOfSize(len(payload))
		p.Seq, p.Timestamp, p.SSRC, p.PayloadType = w.seq, uint32(timestamp), w.ssrc, payloadTypes[w.packetizer.Codec]
		p.Spatial, p.Encoding, p.Arrived = w.layer, w.layer, relay.Now()
		p.Payload = p.Buffer()[:copy(p.Buffer(), payload)]
		if w.decoder != nil {
			p.Level, p.Voice, p.HasLevel = level, level < silentLevel, true
		} else {
			p.Marker = last
		}
		w.inspector.Inspect(p)
		w.track.Push(p)
		w.seq++
		if sent++; sent%burst == 0 && !last && !late {
			time.Sleep(burstInterval)
		}
	})
}

// silentLevel is the audio level of silence, in -dBov.
const silentLevel = 127

// measure returns the number of samples in an Opus packet and its audio level (RFC 6464). Rooms need the level to find
// the active speakers, and forward only the loudest tracks.
func (w *sender) measure(packet []byte) (samples int64, level uint8) {
	n, err := w.decoder.DecodeInt16(packet, w.pcm[:])
	if err != nil || n == 0 {
		return 1, silentLevel
	}
	var energy int64
	for _, sample := range w.pcm[:2*n] {
		energy += int64(sample) * int64(sample)
	}
	power := float64(energy) / float64(2*n) / (math.MaxInt16 * math.MaxInt16)
	return int64(n), uint8(min(max(math.Round(-10*math.Log10(power)), 0), silentLevel))
}
