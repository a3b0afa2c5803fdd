package receive

import "maille/bench/load/stamp"

const (
	// heldPackets is how many packets of a stream can wait for the stamp of their frame. A keyframe has about 40.
	heldPackets = 128
	// svcPictures is how many pictures a decoder remembers: two seconds.
	svcPictures = 64
	// spatialLayers is the most that a stamp can name.
	spatialLayers = 4
)

// unstamped gives packets of SVC the stamp of their layer frame, which only its last packet carries. The packets of a frame
// have consecutive sequence numbers, or no browser could assemble it.
type unstamped [heldPackets]struct {
	packet Packet // Seq says which packet this slot is about
	held   bool   // the packet has arrived, and the stamp has not
	known  bool   // the stamp has arrived, and the packet has not
	stamp  stamp.Stamp
}

// hold returns the stamp of a packet that has none. If that has not arrived yet, it keeps the packet and returns nil.
func (u *unstamped) hold(p Packet) *stamp.Stamp {
	slot := &u[p.Seq%heldPackets]
	if slot.known && slot.packet.Seq == p.Seq {
		slot.known = false
		return &slot.stamp
	}
	slot.packet, slot.held, slot.known = p, true, false
	return nil
}

// release calls take for the packets that were waiting for the stamp of last.
func (u *unstamped) release(last Packet, take func(Packet)) {
	for back := uint16(min(last.Stamp.Part, heldPackets-1)); back > 0; back-- {
		seq := last.Seq - back
		slot := &u[seq%heldPackets]
		slot.stamp = *last.Stamp
		slot.stamp.Part -= uint8(back)
		slot.stamp.Packet -= back
		arrived := slot.held && slot.packet.Seq == seq
		slot.packet.Seq, slot.held, slot.known = seq, false, !arrived
		if arrived {
			p := slot.packet
			p.Stamp = &slot.stamp
			take(p)
		}
	}
}

// svcDecoder decides which pictures of an SVC stream a browser decodes. It follows the frame buffer of libwebrtc: a picture
// needs a complete frame with the marker bit, and the references of all its complete frames, also of lower layers that are
// not shown. A picture without a marker bit is never decoded, so neither is what refers to it.
type svcDecoder struct {
	pictures [svcPictures]svcPicture
	newest   uint32 // the highest picture number that has arrived
	decoded  uint32 // the number of the last decoded picture, or 0
}

type svcPicture struct {
	number  uint32
	key     bool
	decoded bool
	marked  bool        // a packet with the marker bit has arrived
	top     stamp.Stamp // of that packet
	frames  [spatialLayers]struct {
		parts, arrived uint8  // packets; the caller passes each once
		reference      uint16 // pictures back
	}
}

func (p *svcPicture) complete(layer uint8) bool {
	f := &p.frames[layer]
	return f.parts > 0 && f.arrived >= f.parts
}

// take adds a packet. It returns the newest picture that can be decoded now and could not before, or nil.
func (d *svcDecoder) take(s *stamp.Stamp, marked bool) (shown *stamp.Stamp) {
	if s.Number <= d.decoded || s.Number+svcPictures <= d.newest {
		return nil
	}
	d.newest = max(d.newest, s.Number)
	p := &d.pictures[s.Number%svcPictures]
	if p.number != s.Number {
		*p = svcPicture{number: s.Number, key: s.Key}
	}
	f := &p.frames[s.Encoding]
	f.parts, f.reference = s.Parts, s.Base
	f.arrived++
	if marked {
		p.marked, p.top = true, *s
	}
	if !d.decodable(p) {
		return nil
	}
	for n := s.Number; n <= d.newest; n++ { // later pictures may have waited for this one
		if p := &d.pictures[n%svcPictures]; p.number == n && d.decodable(p) {
			p.decoded, d.decoded, shown = true, n, &p.top
		}
	}
	return shown
}

func (d *svcDecoder) decodable(p *svcPicture) bool {
	if !p.marked || !p.complete(p.top.Encoding) {
		return false
	}
	for layer := range p.top.Encoding + 1 {
		switch {
		case !p.complete(layer):
			if p.key { // each layer of a key picture is predicted from the one below
				return false
			}
		case !p.key:
			number := p.number - uint32(p.frames[layer].reference)
			r := &d.pictures[number%svcPictures]
			if r.number != number || !r.decoded || layer > r.top.Encoding || !r.complete(layer) {
				return false
			}
		}
	}
	return true
}
