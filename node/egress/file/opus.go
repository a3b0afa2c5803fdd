package file

import "time"

// PacketTime returns the duration of an Opus packet (RFC 6716 section 3.1).
func PacketTime(packet []byte) time.Duration {
	if len(packet) == 0 {
		return 0
	}
	config, frames := packet[0]>>3, 1
	switch packet[0] & 3 {
	case 1, 2:
		frames = 2
	case 3:
		if len(packet) > 1 {
			frames = int(packet[1] & 0x3f)
		}
	}
	const ms = time.Millisecond
	var one time.Duration
	switch {
	case config < 12: // SILK
		one = [...]time.Duration{10 * ms, 20 * ms, 40 * ms, 60 * ms}[config%4]
	case config < 16: // hybrid
		one = [...]time.Duration{10 * ms, 20 * ms}[config%2]
	default: // CELT
		one = 5 * ms / 2 << (config % 4)
	}
	return one * time.Duration(frames)
}

// gapFiller makes an audio track continuous, for containers that count samples instead of storing timestamps. It fills
// gaps with silence and drops packets that overlap. The remaining timing error is less than tolerance.
type gapFiller struct {
	at time.Duration // start time of the next packet
}

const tolerance = 10 * time.Millisecond

// longestSilence is the duration of the last packet in silence.
const longestSilence = 20 * time.Millisecond

// silence holds silent packets of 2.5, 5, 10 and 20 ms, as libopus encodes them.
var silence = [...][]byte{{0xe0, 0xff, 0xfe}, {0xe8, 0xff, 0xfe}, {0xf0, 0xff, 0xfe}, {0xf8, 0xff, 0xfe}}

// add writes a packet that starts at the given time, preceded by silence if needed. During each call to write, p.at is
// the start time of the packet being written.
func (p *gapFiller) add(at time.Duration, packet []byte, write func([]byte) error) error {
	if at-p.at >= tolerance {
		if err := p.fill(at, write); err != nil {
			return err
		}
	}
	if p.at-at >= tolerance {
		return nil
	}
	err := write(packet)
	p.at += PacketTime(packet)
	return err
}

// fill writes silence up to the given time.
func (p *gapFiller) fill(to time.Duration, write func([]byte) error) error {
	for i := len(silence) - 1; i >= 0; i-- {
		for length := PacketTime(silence[i]); to-p.at >= length; p.at += length {
			if err := write(silence[i]); err != nil {
				return err
			}
		}
	}
	return nil
}
