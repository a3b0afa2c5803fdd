package pace

import "time"

const (
	// liveBurst is how much of a live stream is admitted in one burst, as after a network stall, and fileBurst is the
	// same for a file. A file that is later than this continues from where it was.
	liveBurst = 5 * time.Second
	fileBurst = 200 * time.Millisecond
	// liveSpeedup lets a live stream run 1% faster than real time, because the encoder has its own clock.
	liveSpeedup = 100

	// maxBitrate limits an input, in bit/s, and with it the memory of all queues. 4K at 60 frames per second takes half
	// of it.
	maxBitrate = 100_000_000
	// bitrateBurst is the time for which an input can save up its bitrate.
	bitrateBurst = 2 * time.Second
	// MinFrameCost is the size in bytes for which a smaller frame counts, so that limits in bytes also limit frames.
	MinFrameCost = 4 << 10
)

// Gate holds an input to real time. It plays a file, and slows down an encoder that sends one at full speed.
type Gate struct {
	Live bool

	started bool
	latest  time.Duration // the highest DTS so far
	due     time.Duration // when that frame was due
	paid    time.Duration // when the bytes so far have passed at maxBitrate
}

// Wait returns how long to wait before admitting a frame of the given size in bytes.
func (g *Gate) Wait(dts time.Duration, size int, now time.Duration) time.Duration {
	if !g.started {
		g.started, g.latest, g.due, g.paid = true, dts, now, now-bitrateBurst
		if g.Live {
			g.due -= liveBurst
		}
	}
	step, burst := max(dts-g.latest, 0), fileBurst
	g.latest += step
	if g.Live {
		step, burst = step-step/liveSpeedup, liveBurst
	}
	g.due = max(g.due+step, now-burst)
	g.paid = max(g.paid, now-bitrateBurst) + time.Duration(max(size, MinFrameCost))*8*time.Second/maxBitrate
	return max(g.due-now, g.paid-now, 0)
}
