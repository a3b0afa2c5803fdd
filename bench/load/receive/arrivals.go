package receive

// window is the number of recent packets that arrivals tracks: three seconds of video.
const window = 512

// arrivals tracks which of the most recent sequence numbers have arrived.
type arrivals struct {
	started bool
	newest  uint16
	seen    [window / 64]uint64
}

// add records a packet. It returns how far seq is ahead of the highest sequence number so far (0 for the first packet),
// and whether the packet is new. Packets older than the first one or outside the window do not count as new.
func (a *arrivals) add(seq uint16) (ahead int, fresh bool) {
	ahead = int(int16(seq - a.newest))
	switch {
	case !a.started:
		a.started, a.newest, ahead = true, seq, 0
		for i := range a.seen {
			a.seen[i] = ^uint64(0)
		}
		return 0, true
	case ahead > 0:
		for i := range min(ahead-1, window-1) {
			n := seq - 1 - uint16(i)
			a.seen[n%window/64] &^= 1 << (n % 64)
		}
		a.newest = seq
	case -ahead >= window || a.seen[seq%window/64]>>(seq%64)&1 == 1:
		return ahead, false
	}
	a.seen[seq%window/64] |= 1 << (seq % 64)
	return ahead, true
}
