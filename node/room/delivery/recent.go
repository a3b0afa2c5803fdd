package delivery

import (
	"maps"
	"time"

	roompb "maille/proto/room"
)

const (
	replayBytes   = 1 << 20
	replayPackets = 1024
)

// Recent retains the last few seconds of reliable packets for clients that resume. Clients report what they have
// received as per-sender sequence numbers, so only packets with a sequence number are retained.
type Recent struct {
	keep    time.Duration
	packets []recentPacket // oldest first
	bytes   int
	last    map[string]uint32 // newest sequence number by sender sid
}

type recentPacket struct {
	data *roompb.Data
	at   time.Time
}

func NewRecent(keep time.Duration) *Recent {
	return &Recent{keep: keep, last: make(map[string]uint32)}
}

// Add records a packet and returns false if it is a duplicate. Duplicates occur because a sender that resumes on
// another node retransmits packets that may have been lost.
func (r *Recent) Add(d *roompb.Data, now time.Time) bool {
	r.Expire(now)
	if d.Sequence == 0 || d.SenderSid == "" {
		return true
	}
	if d.Sequence <= r.last[d.SenderSid] {
		return len(d.Destinations) > 0 // may not be a duplicate: this node sees only some of the packets that name recipients
	}
	r.last[d.SenderSid] = d.Sequence
	r.packets = append(r.packets, recentPacket{d, now})
	r.bytes += len(d.Packet)
	for r.bytes > replayBytes || len(r.packets) > replayPackets {
		r.shift()
	}
	return true
}

func (r *Recent) Last(sid string) uint32 { return r.last[sid] }
func (r *Recent) Senders() int           { return len(r.last) }

func (r *Recent) Forget(gone func(sid string) bool) {
	maps.DeleteFunc(r.last, func(sid string, _ uint32) bool { return gone(sid) })
}

func (r *Recent) Expire(now time.Time) {
	for len(r.packets) > 0 && now.Sub(r.packets[0].at) > r.keep {
		r.shift()
	}
}

func (r *Recent) shift() {
	r.bytes -= len(r.packets[0].data.Packet)
	r.packets[0] = recentPacket{} // allow the packet to be garbage collected
	r.packets = r.packets[1:]
}

// After returns the packets sent after the given time that a client has not received. received holds the client's last
// sequence number for each sender sid.
func (r *Recent) After(since time.Time, received map[string]uint32) (out []*roompb.Data) {
	for _, p := range r.packets {
		if !p.at.Before(since) && p.data.Sequence > received[p.data.SenderSid] {
			out = append(out, p.data)
		}
	}
	return out
}
