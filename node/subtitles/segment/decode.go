package segment

import (
	"math"
	"time"

	"github.com/thesyncim/gopus"
)

// concealLimit is the longest loss that is concealed. A longer one becomes silence, because the phoneme has changed.
const concealLimit = 80 * time.Millisecond

// decoder turns packets of any duration into frames. Opus decodes directly to the wanted rate, so nothing is resampled.
type decoder struct {
	rate    int
	opus    *gopus.Decoder // nil until the track is first loud
	scratch []float32
	frame   []int16 // incomplete
}

func (d *decoder) samples(t time.Duration) int { return int(t * time.Duration(d.rate) / time.Second) }

func (d *decoder) reset() {
	if d.opus != nil {
		d.opus.Reset()
	}
}

// decode emits the frames that p and the gap before it complete. emit may keep them.
func (d *decoder) decode(p packet, emit func([]int16)) {
	if d.opus == nil {
		var err error
		if d.opus, err = gopus.NewDecoder(gopus.DefaultDecoderConfig(d.rate, 1)); err != nil {
			panic(err) // New was called with an unsupported rate
		}
		d.scratch = make([]float32, d.samples(max(pauseDuration, maxOpusDuration)))
	}
	pcm := d.scratch[:d.samples(p.gap)]
	clear(pcm)
	if p.afterLoss && p.gap > 0 && p.gap <= concealLimit {
		// This falls back to packet loss concealment if the packet has no FEC.
		if _, err := d.opus.DecodeWithFEC(p.Payload, pcm, true); err != nil {
			clear(pcm)
		}
	}
	d.write(pcm, emit)

	pcm = d.scratch[:d.samples(p.duration)]
	if _, err := d.opus.Decode(p.Payload, pcm); err != nil {
		clear(pcm)
	}
	d.write(pcm, emit)
}

func (d *decoder) write(pcm []float32, emit func([]int16)) {
	for _, v := range pcm {
		if d.frame == nil {
			d.frame = make([]int16, 0, d.samples(frameDuration))
		}
		d.frame = append(d.frame, int16(max(-1, min(v, 1))*math.MaxInt16))
		if len(d.frame) == cap(d.frame) {
			emit(d.frame)
			d.frame = nil
		}
	}
}
