package packet

import "maille/relay"

// ActiveEncodings returns the simulcast encodings that a publisher is sending, from the value of libwebrtc's header
// extension video-layers-allocation00. ok is false unless the value belongs to the first encoding, and that is active.
//
// The first byte holds the packet's encoding (2 bits), the number of encodings minus one (2 bits), and the mask of each
// encoding's active spatial layers (4 bits). If that mask is 0, a separate one follows for each encoding.
func ActiveEncodings(value []byte) (active relay.LayerSet, ok bool) {
	if len(value) == 0 || value[0]>>6 != 0 {
		return relay.NoLayers, false
	}
	count, shared := value[0]>>4+1, value[0]&0x0f
	if shared == 0 && len(value) <= int(count+1)/2 {
		return relay.NoLayers, false
	}
	for i := range min(count, relay.MaxSpatial) {
		if shared != 0 || value[1+i/2]<<(4*(i%2))&0xf0 != 0 {
			active |= relay.Spatial(i)
		}
	}
	return active, active.HasSpatial(0)
}
