package receive

import "maille/bench/load/stamp"

const (
	// heldPackets is how many packets per stream can be buffered until their frame's stamp arrives. A keyframe has
	// about 40.
	heldPackets = 128
	// svcPictures is the length of the decoder's history, in pictures: two seconds.
	svcPictures = 64
	// spatialLayers is the number of spatial layers that a stamp can represent.
	spatialLayers = 4
)

// unstamped assigns stamps to SVC packets, since only the last packet of a layer frame carries one. It relies on the
// packets of a frame having consecutive sequence numbers, as browsers also do.
type unstamped [heldPackets]struct {
	packet Packet // Seq identifies the packet that this slot refers to
	held   bool   // the packet has arrived, but the stamp has not
	known  bool   // the stamp has arrived, but the packet has not
	stamp  stamp.Stamp
}

// hold returns the stamp for an unstamped packet. If the stamp has not arrived yet, it buffers the packet and returns
// nil.
func (u *unstamped) hold(p Packet) *stamp.Stamp {
	slot := &u[p.Seq%heldPackets]
	if slot.known && slot.packet.Seq == p.Seq {
		slot.known = false
		return &slot.stamp
	}
	slot.packet, slot.held, slot.known = p, true, false
	return nil
}

// release calls take for each buffered packet that belongs to the same frame as last, the frame's final packet.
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

// svcDecoder determines which pictures of an SVC stream a browser would decode, following libwebrtc's frame buffer. A
// picture needs a complete frame with the marker bit. It also needs the references of all its complete frames,
// including lower layers that are not displayed. A picture without a marker bit is never decoded, and neither is any
// picture that refers to it.
type svcDecoder struct {
	count    int64 // of the decoded pictures
	pictures [svcPictures]svcPicture
	newest   uint32 // the highest picture number that has arrived
	decoded  uint32 // the number of the last decoded picture, or 0
}

type svcPicture struct {
	number  uint32
	key     bool
	decoded bool
	marked  bool        // a packet with the marker bit has arrived
	top     stamp.Stamp // stamp of the packet with the marker bit
	frames  [spatialLayers]struct {
		parts, arrived uint8  // packet counts; the caller filters out duplicates
		reference      uint16 // distance to the reference, in pictures
	}
}

func (p *svcPicture) complete(layer uint8) bool {
	f := &p.frames[layer]
	return f.parts > 0 && f.arrived >= f.parts
}

// add adds a packet. It returns the newest picture that became decodable as a result, or nil.
func (d *svcDecoder) add(s *stamp.Stamp, marked bool) (shown *stamp.Stamp) {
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
	for n := s.Number; n <= d.newest; n++ { // later pictures may have been waiting for this one
		if p := &d.pictures[n%svcPictures]; p.number == n && d.decodable(p) {
			p.decoded, d.decoded, shown = true, n, &p.top
			d.count++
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
