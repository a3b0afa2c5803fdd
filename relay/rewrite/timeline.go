package rewrite

import "maille/relay"

const (
	// epochs is for how many epochs late packets and NACKs can be answered. More switches are rare
	// within one history.
	epochs = 8

	// If a timestamp from clock pairs differs by more than implausible seconds from the times of
	// arrival, it is not used: the publisher's clock may have been changed. Jitter and replayed
	// packets cause smaller differences.
	implausible = 5

	// Clock pairs that are tooFar apart are not compared, because their difference in ticks would
	// exceed 64 bits. Sender reports arrive every few seconds.
	tooFar = 3600 << 32 // 32.32 fixed point seconds
)

// timeline maps the timestamps of several encodings to timestamps that never go back.
type timeline struct {
	rate     uint32
	first    uint32 // timestamp of the first packet
	begun    bool
	encoding uint8 // of the current epoch
	epoch    uint8
	shifts   [epochs]uint32 // added to the timestamps of each epoch

	latest  uint32 // highest timestamp sent
	arrived int64  // when that packet arrived

	clocks *[relay.MaxSpatial]clockPair // by encoding; nil before the first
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

// old returns the timestamp for a packet of an earlier epoch, false if that is too old.
func (t *timeline) old(epoch uint8, timestamp uint32) (uint32, bool) {
	if t.epoch-epoch >= epochs {
		return 0, false
	}
	return timestamp + t.shifts[epoch%epochs], true
}

// begin starts an epoch with p, whose timestamp will be later than all others. same is true if the
// publisher's timestamps continue from the current epoch.
func (t *timeline) begin(p *relay.Packet, same bool) {
	out := t.first
	if t.begun {
		out = t.next(p, same)
	} else {
		t.latest, t.arrived = out, p.Arrived
	}
	t.begun = true
	t.epoch++
	t.shifts[t.epoch%epochs] = out - p.Timestamp
	t.encoding = p.Encoding
}

// idle sets the latest timestamp from the time now, before the first packet of the publisher.
func (t *timeline) idle(now int64) {
	if !t.begun {
		t.begun, t.latest, t.arrived, t.encoding = true, t.first, now, relay.MaxSpatial
		return
	}
	t.latest += t.ticks(now - t.arrived)
	t.arrived = max(now, t.arrived)
}

// ticks converts nanoseconds to units of the timestamps.
func (t *timeline) ticks(passed int64) uint32 {
	passed = max(passed, 0)
	return uint32(passed/1e9*int64(t.rate) + passed%1e9*int64(t.rate)/1e9)
}

// next returns the timestamp for the first packet of an epoch. It is exact if the timestamps
// continue or clock pairs are known. Otherwise it depends on the times of arrival.
func (t *timeline) next(p *relay.Packet, same bool) uint32 {
	out := t.latest + t.ticks(p.Arrived-t.arrived)
	exact, ok := p.Timestamp+t.offset(), same
	if !ok {
		exact, ok = t.align(p)
	}
	limit := int32(implausible * t.rate)
	if off := int32(exact - out); ok && off > -limit && off < limit {
		out = exact
	}
	if int32(out-t.latest) <= 0 {
		out = t.latest + 1
	}
	return out
}

// align converts the timestamp of p to the encoding of the current epoch, by the clock pairs of
// both (RFC 3550 section 6.4.1). It returns false if one is missing.
func (t *timeline) align(p *relay.Packet) (uint32, bool) {
	from, to := t.encoding, p.Encoding
	if from == to || from >= relay.MaxSpatial || to >= relay.MaxSpatial || t.clocks == nil || !t.clocks[from].known || !t.clocks[to].known {
		return 0, false
	}
	apart := int64(t.clocks[to].ntp - t.clocks[from].ntp)
	if apart >= tooFar || apart <= -tooFar {
		return 0, false
	}
	ticks := uint32(apart * int64(t.rate) >> 32)
	return t.clocks[from].rtp + ticks + (p.Timestamp - t.clocks[to].rtp) + t.offset(), true
}

func (t *timeline) note(c relay.Clock) {
	if c.Spatial >= relay.MaxSpatial {
		return
	}
	if t.clocks == nil {
		t.clocks = new([relay.MaxSpatial]clockPair)
	}
	t.clocks[c.Spatial] = clockPair{c.NTP, c.RTP, true}
}
