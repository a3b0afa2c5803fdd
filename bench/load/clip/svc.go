package clip

import (
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/pion/rtp"
	"github.com/pion/rtp/codecs"

	"maille/bench/load/stamp"
)

// SVCSizes are the widths and heights of the spatial layers of the VP9 recording.
var SVCSizes = [...][2]int{{320, 180}, {640, 360}, {1280, 720}}

// SVCBitrates are the bitrates that livekit-client announces for those layers, in bits per second.
var SVCBitrates = [...]int{132_223, 396_667, 1_190_000}

// Layered reports whether a codec has all encodings of a camera in one stream (SVC), as browsers send it.
func Layered(codec string) bool { return codec == "vp9" }

// descriptorID is the header extension ID of the dependency descriptor in the recording.
const descriptorID = 1

// layerFrame is one spatial layer of a recorded picture.
type layerFrame struct {
	codecs.VP9Packet        // the payload descriptor as parsed, and the whole frame
	head             []byte // the payload descriptor of the first packet (RFC 9628 section 4.2)
	dependencies     []byte // the dependency descriptor of the first packet (AV1 RTP specification, appendix A)
	// marker is set on the highest spatial layer only. A picture whose highest layer was dropped has none.
	marker bool
}

// recording is VP9 L3T3_KEY as Chromium sent it. After the last picture it continues at loopStart.
type recording struct {
	pictures  [][]layerFrame
	loopStart int
}

// loadRecording reads two clips, the pictures before the loop and those in it. Each part is a layer frame as one RTP packet.
var loadRecording = sync.OnceValues(func() (*recording, error) {
	clips, err := load("vp9")
	if err != nil {
		return nil, err
	}
	r := &recording{loopStart: len(clips[0])}
	for _, c := range clips {
		for _, parts := range c {
			picture := make([]layerFrame, len(parts))
			for i, part := range parts {
				if err := picture[i].parse(part); err != nil {
					return nil, fmt.Errorf("clip for vp9: %w", err)
				}
			}
			r.pictures = append(r.pictures, picture)
		}
	}
	return r, nil
})

func (f *layerFrame) parse(b []byte) error {
	var p rtp.Packet
	if err := p.Unmarshal(b); err != nil {
		return err
	}
	frame, err := f.Unmarshal(p.Payload)
	if err != nil {
		return err
	}
	if !f.I || !f.L || !f.F || p.Payload[1]&0x80 == 0 || len(f.PDiff) > 1 || f.D && f.P {
		return errors.New("it is not K-SVC in flexible mode with a 15-bit picture ID and one reference per frame")
	}
	f.head, f.dependencies, f.marker = p.Payload[:len(p.Payload)-len(frame)], p.GetExtension(descriptorID), p.Marker
	return nil
}

// SVC replays a VP9 camera that was recorded from Chromium under rate pressure, so some pictures lack their upper spatial
// layers. Only the last packet of each layer frame has a stamp, because the others end in the middle of encoded data.
type SVC struct {
	*recording
	at        int    // next picture
	pictureID uint16 // of which 15 bits are sent
	frameID   uint16 // of the dependency descriptor
	stamp     stamp.Stamp
	packets   [len(SVCSizes)]uint16 // sent so far, by spatial layer

	payload      [MaxPayload]byte
	dependencies []byte
}

// SVCPacket is a packet of an SVC. Its slices are valid until the next one.
type SVCPacket struct {
	Payload      []byte
	Dependencies []byte // the dependency descriptor
	Marker       bool
}

// NewSVC returns a camera. Track and region are those of the stamp.
func NewSVC(track uint32, region uint8) (*SVC, error) {
	r, err := loadRecording()
	if err != nil {
		return nil, err
	}
	return &SVC{recording: r, stamp: stamp.Stamp{Track: track, Region: region, Video: true, Layered: true}}, nil
}

// Picture calls send for each packet of the next picture. The first picture has to be a keyframe, and number has to grow by
// one between keyframes.
func (c *SVC) Picture(number uint32, key bool, now func() time.Time, send func(SVCPacket)) {
	if key {
		c.at = 0
	}
	if c.at == len(c.pictures) {
		c.at = c.loopStart
	}
	picture := c.pictures[c.at]
	c.at++
	c.pictureID++
	c.stamp.Number, c.stamp.Key = number, key
	lengths := make([]int, 0, len(SVCSizes))
	for i := range picture {
		f := &picture[i]
		if !f.D { // a server forwards lower layers only to those who need them
			lengths = lengths[:0]
		}
		c.stamp.Sent = time.Duration(now().UnixNano())
		lengths = append(lengths, c.frame(f, lengths, send))
	}
}

// Bits of the first byte of the two descriptors.
const (
	vp9Start, vp9End, vp9Structure = 0x08, 0x04, 0x02
	frameStart, frameEnd           = 0x80, 0x40
)

// frame sends a layer frame, and returns how many bytes of it a decoder gets. below has that for the layers it depends on.
func (c *SVC) frame(f *layerFrame, below []int, send func(SVCPacket)) (length int) {
	const (
		room = MaxPayload - stamp.Size - maxHead
		// The sizes of the descriptors without a scalability structure and without extended fields.
		shortHead, shortDependencies = 4, 3
	)
	c.frameID++
	data := f.Payload
	parts := (len(data) + room - 1) / room
	for i := range parts {
		first, last := i == 0, i == parts-1
		head, dependencies := f.head, f.dependencies
		if f.V && !first {
			head, dependencies = head[:shortHead], dependencies[:shortDependencies]
		}
		b := append(c.payload[:0], head...)
		d := append(c.dependencies[:0], dependencies...)
		c.dependencies = d
		binary.BigEndian.PutUint16(b[1:], 0x8000|c.pictureID)
		binary.BigEndian.PutUint16(d[1:], c.frameID)
		b[0], d[0] = b[0]&^vp9End, d[0]&^frameEnd
		if !first {
			b[0], d[0] = b[0]&^(vp9Start|vp9Structure), d[0]&^frameStart
		}
		size := len(data) / (parts - i)
		b, data = append(b, data[:size]...), data[size:]
		if last {
			b[0], d[0] = b[0]|vp9End, d[0]|frameEnd
			b = b[:len(b)+stamp.Size]
			c.stampFrame(f, parts, b[len(head):])
			b = appendIndex(b, below, len(f.Payload))
		}
		length += len(b) - len(head)
		send(SVCPacket{Payload: b, Dependencies: d, Marker: last && f.marker})
	}
	return length
}

// stampFrame writes the stamp of a layer frame to the end of its last packet.
func (c *SVC) stampFrame(f *layerFrame, parts int, b []byte) {
	s := &c.stamp
	c.packets[f.SID] += uint16(parts)
	s.Encoding, s.Temporal, s.Packet, s.Part, s.Parts = f.SID, f.TID, c.packets[f.SID]-1, uint8(parts-1), uint8(parts)
	s.Base = 0
	if f.P {
		s.Base = uint16(f.PDiff[0])
	}
	s.Put(b)
}

// appendIndex writes the index that ends a superframe (VP9 bitstream specification, annex B). A decoder reads the index at
// the end of a picture and so skips the stamps.
func appendIndex(b []byte, below []int, size int) []byte {
	marker := 0xc0 | 1<<3 | uint8(len(below)) // sizes have two bytes
	b = append(b, marker)
	for _, length := range below {
		b = binary.LittleEndian.AppendUint16(b, uint16(length))
	}
	return append(binary.LittleEndian.AppendUint16(b, uint16(size)), marker)
}

// indexAt returns the size of the superframe index at the end of a payload, or 0.
func indexAt(b []byte) int {
	if len(b) == 0 || b[len(b)-1]&0xe0 != 0xc0 {
		return 0
	}
	marker := b[len(b)-1]
	size := 2 + (int(marker>>3&3)+1)*(int(marker&7)+1)
	if len(b) < size || b[len(b)-size] != marker {
		return 0
	}
	return size
}
