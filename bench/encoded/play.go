package encoded

import (
	"testing"
	"time"

	"maille/relay"
	"maille/relay/codec"
	"maille/relay/packet"
	"maille/relay/track"
)

// Player pushes packets into a relay track, as a peer connection does.
type Player struct {
	// Level, if not 0, is the audio level of the next packets, in -dBov.
	Level uint8

	t        testing.TB
	track    *track.Track
	inspect  *codec.Inspector
	encoding uint8
}

// NewPlayer returns a player for one encoding of a track.
func NewPlayer(t testing.TB, into *track.Track, encoding uint8) *Player {
	return &Player{t: t, track: into, inspect: codec.NewInspector(into.Mime()), encoding: encoding}
}

// Push pushes a packet into the track. arrived is its arrival time on the relay.Now clock.
func (p *Player) Push(r Packet, arrived int64) {
	q := relay.NewPacket()
	n, err := r.MarshalTo(q.Buffer())
	if err == nil {
		err = packet.Parse(q, n, packet.ExtMap{})
	}
	if err != nil {
		p.t.Fatal(err)
	}
	q.Arrived, q.Encoding, q.Spatial = arrived, p.encoding, p.encoding
	q.Level, q.HasLevel = p.Level, p.Level != 0
	p.inspect.Inspect(q)
	p.track.Push(q)
}

// Report delivers a sender report that was generated at media time at.
func (p *Player) Report(at time.Duration, timestamp uint32, ntp time.Time, arrived int64) {
	const until1970 = 2_208_988_800 // seconds from the NTP epoch (1900) to the Unix epoch
	ns := ntp.UnixNano()
	p.track.Clock(relay.Clock{
		Spatial: p.encoding, RTP: timestamp + uint32(int64(at)*int64(rate(p.track.Mime()))/int64(time.Second)),
		NTP: uint64(ns/1e9+until1970)<<32 | uint64(ns%1e9)<<32/1e9, Arrived: arrived,
	})
}
