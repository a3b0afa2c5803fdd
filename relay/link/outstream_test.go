package link

import (
	"testing"

	"maille/relay"
	"maille/relay/audio"
	"maille/relay/track"
)

// Omitted is never set on packets sent to a peer that subscribes to every layer.
func TestOmittedBefore(t *testing.T) {
	o := &outStream{track: track.New("TR_A", relay.Audio, "audio/opus")}
	p := relay.NewPacket()
	defer p.Release()
	p.Omitted = 9
	for _, tc := range []struct {
		layers relay.LayerSet
		want   uint16
	}{{relay.Layer(0, audio.Loud), 9}, {relay.UpTo(0, audio.Silent), 0}} {
		o.layers.Store(uint32(tc.layers))
		if got := o.omittedBefore(p); got != tc.want {
			t.Errorf("layers %b: %d omitted, want %d", tc.layers, got, tc.want)
		}
	}
}
