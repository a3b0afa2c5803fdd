package dsp

const (
	// slots is the queue capacity in packets, which is 960 ms of 20 ms packets.
	slots = 48
	// maxPayload is the maximum payload size in bytes. 120 ms of G.711 takes 960 bytes.
	maxPayload = 1280
)

// Packet is an RTP packet of an audio stream.
type Packet struct {
	SSRC      uint32
	Seq       uint16
	Timestamp uint32
	Payload   []byte
	// Arrived is the packet's arrival time, in nanoseconds.
	Arrived int64
	// Omitted is the number of packets immediately before this one that were deliberately not sent, as in relay.Packet.
	Omitted uint16
}

// queuedPacket is a packet that has not been played yet.
type queuedPacket struct {
	size    int   // 0 if the slot is free
	start   int64 // stream position, in samples
	seq     uint16
	omitted uint16
	payload [maxPayload]byte
}

// queue holds the packets that have not been played yet, in no particular order.
type queue [slots]queuedPacket

// add copies a packet into the queue. If the queue is full, the oldest packet is dropped.
func (q *queue) add(p *Packet, start int64) {
	free := q.oldest()
	for i := range q {
		w := &q[i]
		if w.size > 0 && w.seq == p.Seq {
			return
		}
		if w.size == 0 {
			free = w
		}
	}
	free.start, free.seq, free.omitted, free.size = start, p.Seq, p.Omitted, copy(free.payload[:], p.Payload)
}

// oldest returns the next packet to play, or nil.
func (q *queue) oldest() (oldest *queuedPacket) {
	for i := range q {
		if w := &q[i]; w.size > 0 && (oldest == nil || w.start < oldest.start) {
			oldest = w
		}
	}
	return oldest
}

func (q *queue) clear() {
	for i := range q {
		q[i].size = 0
	}
}
