package dsp

const (
	// maxSources is the number of sources that a mixer tracks. Additional sources are still mixed, but may start and
	// end with a click.
	maxSources = 32
	// limiterCeiling is the maximum amplitude of the mix.
	limiterCeiling = 0.9
	// limiterRelease is the factor by which the limiter's gain recovers per frame (9 dB per second).
	limiterRelease = 1.02
	// comfortNoise is the amplitude of the comfort noise (-66 dBov), without which a silent line sounds dead.
	comfortNoise = 0.0009
)

// Mixer sums the sources that one listener hears, excluding the listener's own audio, and limits the sum so that it
// does not clip. Sources are faded in and out.
type Mixer struct {
	sum     Frame
	heard   bool
	gain    float32 // limiter gain; 0 before the first frame
	noise   uint32  // state of the noise generator
	sources [maxSources]source
}

type source struct {
	id      string
	present bool // added to the current frame
	used    bool
	tail    [crossfadeSize]float32 // the source's most recent samples, newest first
}

// Add adds 20 ms of audio from the source identified by id.
func (m *Mixer) Add(id string, f *Frame) {
	m.heard = true
	v := m.slot(id)
	fades := v != nil && !v.used
	for i, s := range f {
		if fades && i < crossfadeSize {
			s *= float32(i) / crossfadeSize
		}
		m.sum[i] += s
	}
	if v == nil {
		return
	}
	v.id, v.used, v.present = id, true, true
	for i := range v.tail {
		v.tail[i] = f[FrameSize-1-i]
	}
}

// slot returns the slot of the source with the given ID, or else a free slot, or nil if all are in use.
func (m *Mixer) slot(id string) (free *source) {
	for i := range m.sources {
		v := &m.sources[i]
		if v.used && v.id == id {
			return v
		}
		if !v.used {
			free = v
		}
	}
	return free
}

// Mix fills f with the sum of the frames added since the last call. If no frame was added, it fills f with comfort
// noise only and returns false.
func (m *Mixer) Mix(f *Frame) bool {
	for i := range m.sources {
		v := &m.sources[i]
		if v.used && !v.present { // the source stopped abruptly: fade out by replaying its last samples in reverse
			for j, s := range v.tail {
				m.sum[j] += s * (1 - float32(j)/crossfadeSize)
			}
			v.used, v.id = false, ""
		}
		v.present = false
	}
	m.limit(f)
	heard := m.heard
	m.sum, m.heard = Frame{}, false
	return heard
}

func (m *Mixer) limit(f *Frame) {
	before := m.gain
	if before == 0 {
		before = 1
	}
	peak := float32(0)
	for _, s := range m.sum {
		peak = max(peak, s, -s)
	}
	m.gain = min(1, before*limiterRelease)
	if peak*m.gain > limiterCeiling {
		m.gain = limiterCeiling / peak
	}
	for i, s := range m.sum {
		gain := m.gain
		if i < crossfadeSize {
			gain = before + (m.gain-before)*float32(i)/crossfadeSize
		}
		m.noise = m.noise*1664525 + 1013904223 // LCG constants from Numerical Recipes
		f[i] = max(-1, min(s*gain+comfortNoise*(float32(m.noise>>8)/(1<<23)-1), 1))
	}
}
