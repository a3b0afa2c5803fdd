package receive

import "time"

// playingTimeout is the longest time between frames of a video that is not stalled.
const playingTimeout = 200 * time.Millisecond

// slots remembers which of the last 5 s of speech packets have arrived. The low byte of a slot is the index. An entry
// holds the high byte plus one, or 0 if it is empty.
type slots [256]uint16

func (t *track) hear(slot uint16) {
	if t.speech == nil {
		t.speech = new(slots)
	}
	t.speech[slot&0xff] = slot>>8 + 1
}

// Heard reports whether a track's speech packet of a recent slot has arrived. It then forgets the packet, which the
// same slot number would otherwise match again after wrapping around.
func (s *Subscriber) Heard(track uint32, slot uint16) bool {
	t := s.tracks.Get(track)
	if t == nil || t.speech == nil {
		return false
	}
	heard := t.speech[slot&0xff] == slot>>8+1
	t.speech[slot&0xff] = 0
	return heard
}

// Playing returns the encoding or spatial layer in which a video is rendered. ok is false if it is stalled.
func (s *Subscriber) Playing(track uint32, at int64) (encoding uint8, ok bool) {
	t := s.tracks.Get(track)
	if t == nil || t.number == 0 {
		return 0, false
	}
	return t.encoding, at-t.shown <= int64(playingTimeout)
}

// Frames returns how many frames of a video have been decoded, and how long the latest one took to arrive.
func (s *Subscriber) Frames(track uint32) (count int64, transit time.Duration) {
	t := s.tracks.Get(track)
	if t == nil {
		return 0, 0
	}
	return t.frames, time.Duration(t.shown) - t.sent
}
