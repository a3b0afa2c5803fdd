package packet

import "encoding/binary"

// HeaderLen returns the length of a packet's header, including the CSRC list and extensions. It also works on SRTP
// packets, whose payload is encrypted. Any error is of type Malformed.
func HeaderLen(b []byte) (int, error) {
	if len(b) < fixedHeader {
		return 0, ErrShort
	}
	if b[0]>>6 != 2 {
		return 0, ErrVersion
	}
	n := fixedHeader + 4*int(b[0]&0x0f)
	if b[0]&0x10 != 0 {
		if len(b) < n+4 {
			return 0, ErrShort
		}
		n += 4 + 4*int(binary.BigEndian.Uint16(b[n+2:]))
	}
	if n > len(b) {
		return 0, ErrShort
	}
	return n, nil
}

// Element returns the value of the header extension with the given ID, or nil if it is absent. header must have the
// length returned by HeaderLen.
func Element(header []byte, id uint8) []byte {
	at := fixedHeader + 4*int(header[0]&0x0f)
	if header[0]&0x10 == 0 || len(header) < at+4 || id == 0 {
		return nil
	}
	profile, b := binary.BigEndian.Uint16(header[at:]), header[at+4:]
	two := profile&0xfff0 == profileTwoByte
	if !two && profile != profileOneByte {
		return nil
	}
	for len(b) > 0 {
		if b[0] == 0 {
			b = b[1:]
			continue
		}
		is, length, head := b[0]>>4, int(b[0]&0x0f)+1, 1
		if two {
			if len(b) < 2 {
				return nil
			}
			is, length, head = b[0], int(b[1]), 2
		} else if is == stopID {
			return nil
		}
		if head+length > len(b) {
			return nil
		}
		if is == id {
			return b[head : head+length]
		}
		b = b[head+length:]
	}
	return nil
}

// SendTime returns a packet's abs-send-time, in the format of Header.AbsSendTime. ok is false if it has none.
func SendTime(b []byte, id uint8) (sendTime uint32, ok bool) {
	n, err := HeaderLen(b)
	if err != nil {
		return 0, false
	}
	e := Element(b[:n], id)
	if len(e) != 3 {
		return 0, false
	}
	return uint32(e[0])<<16 | uint32(e[1])<<8 | uint32(e[2]), true
}
