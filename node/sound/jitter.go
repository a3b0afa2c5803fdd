package sound

import (
	"slices"
	"time"
)

const (
	// observed is over how many packets the delay is compared: 8 s.
	observed = 400
	// inTime is the share of packets, in percent, that should arrive before they are played.
	inTime = 98
	// firstJitter is assumed until packets show another one.
	firstJitter = int64(15 * time.Millisecond)
)

// delay knows how late the packets of a voice come. The network's smallest delay cannot be known,
// and is not needed: it is part of base.
type delay struct {
	late  [observed]int64 // arrival minus time in the voice, of the newest packets, in nanoseconds
	work  [observed]int64
	count int

	base   int64 // the smallest of late
	jitter int64 // how much later than base nearly all packets come
}

// observe adds a packet that begins at a time of the voice.
func (d *delay) observe(arrived, begins int64) {
	late := arrived - begins
	d.late[d.count%observed] = late
	if d.count++; d.count > 1 && late >= d.base && d.count%16 != 0 {
		return
	}
	n := min(d.count, observed)
	copy(d.work[:n], d.late[:n])
	slices.Sort(d.work[:n])
	d.base = d.work[0]
	d.jitter = d.work[(n-1)*inTime/100] - d.base
	if n < 50 {
		d.jitter = max(d.jitter, firstJitter)
	}
}
