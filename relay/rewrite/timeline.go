package rewrite

import "maille/relay"

const (
	// epochs is the number of recent epochs for which late packets and NACKs can be handled. The history rarely spans
	// more switches than this.
	epochs = 8

	// A timestamp derived from clock mappings is discarded if it differs from the arrival-time estimate by more than
	// maxClockError seconds, because the publisher's clock may have been stepped. Jitter and replayed packets cause
	// smaller differences.
	maxClockError = 5

	// Clock mappings that are maxClockDistance or more apart are not compared, because their difference in ticks would
	// overflow 64 bits. Sender reports normally arrive every few seconds.
	maxClockDistance = 3600 << 32 // seconds in 32.32 fixed point
)

// timeline maps the timestamps of several encodings onto a single monotonic timeline.
type timeline struct {
	rate     uint32
	first    uint32 // timestamp of the first packet
	started  bool
	encoding uint8 // encoding of the current epoch
	epoch    uint8
	shifts   [epochs]uint32 // timestamp offset of each epoch
	shift    int32          // added when the next epoch starts; see Rewriter.Shift

	latest  uint32 // highest timestamp sent
	arrived int64  // when that packet arrived

	clocks *[relay.MaxSpatial]clockPair // indexed by encoding; nil until the first mapping arrives
}

type clockPair struct {
	ntp   uint64
	rtp   uint32
	known bool
}

func (t *timeline) offset() uint32 { return t.shifts[t.epoch%epochs] }

// stamp returns the timestamp for a packet of the current epoch.
func (t *timeline) stamp(p *relay.Packet) uint32 {
	out := p.Timestamp + t.offset()
	if int32(out-t.latest) > 0 {
		t.latest, t.arrived = out, p.Arrived
	}
	return out
}

// old returns the timestamp for a packet from an earlier epoch. It returns false if the epoch is too old.
func (t *timeline) old(epoch uint8, timestamp uint32) (uint32, bool) {
	if t.epoch-epoch >= epochs {
		return 0, false
	}
	return timestamp + t.shifts[epoch%epochs], true
}

// startEpoch starts a new epoch at p and gives p a timestamp later than all previous ones. same is true if the
// publisher's timestamps continue from the current epoch.
func (t *timeline) startEpoch(p *relay.Packet, same bool) {
	out := t.first
	if t.started {
		out = t.next(p, same)
	} else {
		t.latest, t.arrived = out, p.Arrived
	}
	t.started, t.shift = true, 0
	t.epoch++
	t.shifts[t.epoch%epochs] = out - p.Timestamp
	t.encoding = p.Encoding
}

// idle advances the latest timestamp to the time now. It is used before the publisher's first packet.
func (t *timeline) idle(now int64) {
	if !t.started {
		t.started, t.latest, t.arrived, t.encoding = true, t.first, now, relay.MaxSpatial
		return
	}
	t.latest += t.ticks(now - t.arrived)
	t.arrived = max(now, t.arrived)
}

// ticks converts nanoseconds to RTP clock ticks.
func (t *timeline) ticks(elapsed int64) uint32 {
	elapsed = max(elapsed, 0)
	return uint32(elapsed/1e9*int64(t.rate) + elapsed%1e9*int64(t.rate)/1e9)
}

// next returns the timestamp for the first packet of an epoch. It is exact if the publisher's timestamps are continuous
// or the clock mappings are known. Otherwise it is estimated from arrival times.
func (t *timeline) next(p *relay.Packet, same bool) uint32 {
	out := t.latest + t.ticks(p.Arrived-t.arrived)
	exact, ok := p.Timestamp+t.offset(), same
	if !ok {
		exact, ok = t.align(p)
	}
	limit := int32(maxClockError * t.rate)
	if off := int32(exact - out); ok && off > -limit && off < limit {
		out = exact
	}
	out += uint32(t.shift)
	if int32(out-t.latest) <= 0 {
		out = t.latest + 1
	}
	return out
}

// align converts the timestamp of p to the RTP clock of the current epoch's encoding, using the clock mappings of both
// encodings (RFC 3550 section 6.4.1). It returns false if either mapping is missing.
func (t *timeline) align(p *relay.Packet) (uint32, bool) {
	from, to := t.encoding, p.Encoding
	if from == to || from >= relay.MaxSpatial || to >= relay.MaxSpatial || t.clocks == nil || !t.clocks[from].known || !t.clocks[to].known {
		return 0, false
	}
	apart := int64(t.clocks[to].ntp - t.clocks[from].ntp)
	if apart >= maxClockDistance || apart <= -maxClockDistance {
		return 0, false
	}
	ticks := uint32(apart * int64(t.rate) >> 32)
	return t.clocks[from].rtp + ticks + (p.Timestamp - t.clocks[to].rtp) + t.offset(), true
}

func (t *timeline) setClock(c relay.Clock) {
	if c.Spatial >= relay.MaxSpatial {
		return
	}
	if t.clocks == nil {
		t.clocks = new([relay.MaxSpatial]clockPair)
	}
	t.clocks[c.Spatial] = clockPair{c.NTP, c.RTP, true}
}
