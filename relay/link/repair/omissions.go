package repair

// omissionsWindow is the longest run of omitted packets that is counted correctly. It is enough for the upper layer of
// a keyframe sent in full-size packets.
const omissionsWindow = 512

// Omissions records the sequence numbers of an encoding that are deliberately skipped on this link, because their layer
// is shed or the peer does not want it.
type Omissions struct {
	slots [omissionsWindow]struct {
		seq, run uint16 // run is the length of the omitted run ending at seq; 0 if the slot is empty
	}
}

// Add records that seq was skipped. omitted is the number of packets immediately before seq that upstream nodes
// skipped.
func (l *Omissions) Add(seq, omitted uint16) {
	s := &l.slots[seq%omissionsWindow]
	s.seq, s.run = seq, 1+max(omitted, l.Before(seq))
}

// Before returns how many packets immediately before seq were omitted.
func (l *Omissions) Before(seq uint16) uint16 {
	if s := l.slots[(seq-1)%omissionsWindow]; s.seq == seq-1 {
		return s.run
	}
	return 0
}
