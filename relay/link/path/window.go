package path

import (
	"math"
	"time"
)

// Window estimates the rate that QUIC's congestion control allows.
//
// quic-go uses NewReno, which cuts the congestion window by 30% for each round trip with loss, and grows it only while
// less than three packets of it are unused. The current window therefore says little: it follows what the link sends,
// and the next loss can take it below that. The rate that lasts follows from how often loss occurs.
type Window struct {
	last    WindowSample
	average float64 // of WindowSample.Rate
	// losses holds the sent packet count at each recent loss event, oldest first. lossAt is the time of the newest.
	losses []uint64
	lossAt int64
}

// WindowSample is the state of a QUIC connection.
type WindowSample struct {
	Size, PacketSize uint64 // the congestion window and a full packet, in bytes
	Sent, Lost       uint64 // packets
	RTT, MinRTT      time.Duration
}

// Rate returns how many bytes per second the congestion window allows.
func (s WindowSample) Rate() float64 { return float64(s.Size) / max(s.RTT.Seconds(), .001) }

// Queueing reports whether the RTT shows a standing queue on the path.
func (s WindowSample) Queueing() bool { return s.RTT > s.MinRTT+maxProbeQueue }

const (
	// averageGain averages the window over about 2 s, at five samples per second.
	averageGain = 0.1
	// maxLossEvents gives the mean interval between losses a standard error of 25%.
	maxLossEvents = 16
	// See Window.sustained.
	meanWindow, maxWindowDivisor = 1.7, 4
	// One loss takes the mean window to riskFactor times the sustained rate.
	riskFactor = 1.4
	// Loss has ended after lossTimeout without it, or after minLossTimeout and endedIntervals mean intervals. Random loss
	// pauses for that many intervals once in 3,000 events.
	minLossTimeout, lossTimeout = int64(4 * time.Second), int64(10 * time.Second)
	endedIntervals              = 8
	// Above maxProbeQueue of queueing delay, a larger window would only fill the path's buffer.
	maxProbeQueue = 25 * time.Millisecond
)

// Update records a sample. All losses since the previous sample count as one event.
func (w *Window) Update(now int64, s WindowSample) {
	if w.average == 0 {
		w.average = s.Rate()
	}
	// A window that the link never filled can be far above the average that loss leaves of it.
	w.average = min(w.average+(s.Rate()-w.average)*averageGain, 2*s.Rate())
	switch n, quiet := len(w.losses), now-w.lossAt; {
	case s.Lost > w.last.Lost:
		w.losses, w.lossAt = append(w.losses[max(0, n+1-maxLossEvents):], s.Sent), now
	case quiet > lossTimeout, w.Lossy() && quiet > minLossTimeout && float64(s.Sent-w.losses[n-1]) > endedIntervals*w.lossInterval():
		w.losses = nil
	}
	w.last = s
}

// Lossy reports whether loss recurs.
func (w *Window) Lossy() bool { return len(w.losses) > 1 }

// lossInterval returns the mean number of packets between two loss events.
func (w *Window) lossInterval() float64 {
	n := len(w.losses) - 1
	return float64(w.losses[n]-w.losses[0]) / float64(n)
}

// sustained returns the rate that the window rarely falls below if the link fills it. With a loss event every n packets,
// the window averages meanWindow * sqrt(n) packets (Mathis et al. 1997, with a backoff of 0.7). Two losses in a row leave half
// of that.
func (w *Window) sustained() float64 {
	if !w.Lossy() {
		return math.Inf(1)
	}
	s := w.last
	// A few events can be close together by chance, so they lower the result only gradually.
	s.Size = max(uint64(meanWindow/2*math.Sqrt(w.lossInterval())*float64(s.PacketSize)), s.Size/uint64(min(len(w.losses), maxWindowDivisor)))
	return s.Rate()
}

// AtRisk reports whether loss is about to take the window below a rate. Shedding before it does keeps audio from
// waiting, and leaves room for the keyframes of the lower layers.
func (w *Window) AtRisk(rate float64) bool {
	return len(w.losses) > 2 && rate > w.last.Rate()/2 && rate > riskFactor*w.sustained()
}

// Capacity returns the rate that Shedder may give to video, and whether the link should send padding so that the window
// grows enough for the shed layers. audio is the rate of audio. Rates are in bytes per second.
func (w *Window) Capacity(audio float64, layers []Layer) (capacity float64, probe bool) {
	var all, lowest float64
	var next *Layer
	for i := range layers {
		l := &layers[i]
		if all += l.Rate; l.Spatial == 0 {
			lowest += l.Rate
		}
		if l.Shed && (next == nil || restoreOrder(*l, *next) < 0) {
			next = l
		}
	}
	current, sustained := w.last.Rate()-audio, w.sustained()-audio
	// The lowest resolution has no fallback, and is better late at times than at a fraction of its frame rate. It may
	// use the whole average window.
	capacity = max(min(current, sustained), min(lowest+1, w.average-audio)/restoreTo, 1)
	probe = next != nil && !w.last.Queueing() && SentRate(layers)+next.Rate <= restoreTo*sustained && current < min(sustained, all/restoreTo)
	return capacity, probe
}
