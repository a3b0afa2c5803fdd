package track

import "maille/relay"

// Stats holds a track's cumulative counters.
type Stats struct {
	// Encodings holds the counters of each simulcast encoding. SVC and audio tracks use only the first entry.
	Encodings [relay.MaxSpatial]EncodingStats
	// Sinks is the number of currently attached sinks.
	Sinks int
	// Drops counts dropped packets, keyed by reason name.
	Drops map[string]uint64
}

// EncodingStats holds the counters of one encoding.
type EncodingStats struct {
	Packets, Bytes uint64 // excluding duplicates; Bytes counts only payload
	Duplicates     uint64
	// Lost counts packets that never arrived. For a track received over a link, it includes the packets of layers that
	// this node does not subscribe to.
	Lost uint64
	// Keyframes counts keyframes, not their packets.
	Keyframes uint64
}

// Stats returns the counters.
func (t *Track) Stats() Stats {
	s := Stats{Sinks: t.Sinks(), Drops: t.drops.Snapshot()}
	for i := range t.encodings {
		e := &t.encodings[i]
		s.Encodings[i] = EncodingStats{
			Packets:    e.packets.Load(),
			Bytes:      e.bytes.Load(),
			Duplicates: e.duplicates.Load(),
			Lost:       e.lost(),
			Keyframes:  e.keyframes.Load(),
		}
	}
	return s
}

// Sinks returns the number of attached sinks.
func (t *Track) Sinks() int { return len(*t.taps.Load()) }
