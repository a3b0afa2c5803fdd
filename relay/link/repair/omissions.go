package repair

import "maille/relay"

// omissionsWindow is the longest run of omitted packets that is counted correctly. It is enough for the upper layer of
// a keyframe sent in full-size packets.
const omissionsWindow = 512

// maxLag is how far a queued or retransmitted packet can be behind the newest one, with a wide margin. A packet that
// seems older follows a pause in which the sequence numbers advanced by more than half of their range.
const maxLag = 4 * videoHistory

// Omissions records the sequence numbers of an encoding that are deliberately skipped on this link, because their layer
// is shed or the peer does not want it.
type Omissions struct {
	slots [omissionsWindow]struct {
		seq uint32 // low bits of the extended sequence number, because a slot is kept until the next omission
		run uint16 // length of the omitted run ending at seq; 0 if the slot is empty
	}
	newest int64 // highest extended sequence number that was skipped or sent
}

// extend returns the low bits of the extended sequence number of a packet that is being skipped or sent.
func (l *Omissions) extend(seq uint16) uint32 {
	ext := relay.ExtendSeq(l.newest, seq)
	if ext < l.newest-maxLag || ext < 0 {
		ext += 1 << 16
	}
	l.newest = max(l.newest, ext)
	return uint32(ext)
}

// Add records that seq was skipped. omitted is the number of packets immediately before seq that upstream nodes
// skipped.
func (l *Omissions) Add(seq, omitted uint16) {
	s := &l.slots[seq%omissionsWindow]
	s.seq, s.run = l.extend(seq), 1+max(omitted, l.Before(seq))
}

// Remove records that seq is sent after all. The skipped packets that follow it must be added again, in order.
func (l *Omissions) Remove(seq uint16) {
	ext := l.extend(seq)
	if s := &l.slots[seq%omissionsWindow]; s.seq == ext {
		s.run = 0
	}
}

// Before returns how many packets immediately before seq were omitted. Call it for every packet that is sent.
func (l *Omissions) Before(seq uint16) uint16 {
	if s := l.slots[(seq-1)%omissionsWindow]; s.seq == l.extend(seq)-1 {
		return s.run
	}
	return 0
}
