package client

import (
	"context"
	"slices"
	"sync"

	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
)

// resendLimit is the number of reliable packets that are kept for a resume.
const resendLimit = 64

// ReliableData is what an SDK keeps about reliable data packets for a whole session. The zero value is ready to use.
type ReliableData struct {
	mu       sync.Mutex // guards the fields below
	sequence uint32     // of the last packet sent
	sent     []*livekit.DataPacket
	received map[string]uint32 // the last sequence number, by the sender's sid
}

// number gives a packet the next sequence number.
func (d *ReliableData) number(p *livekit.DataPacket, keep bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.sequence++
	p.Kind, p.Sequence = livekit.DataPacket_RELIABLE, d.sequence
	if keep {
		d.sent = append(d.sent[max(len(d.sent)+1-resendLimit, 0):], p)
	}
}

// receive records a packet. It returns false for one that SDKs discard, because its number is not above the last.
func (d *ReliableData) receive(p *livekit.DataPacket) (isNew bool) {
	if d == nil || p.Sequence == 0 || p.ParticipantSid == "" {
		return true
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.received == nil {
		d.received = make(map[string]uint32)
	}
	last := d.received[p.ParticipantSid]
	d.received[p.ParticipantSid] = max(last, p.Sequence)
	return p.Sequence > last
}

func (d *ReliableData) receiveStates() (out []*livekit.DataChannelReceiveState) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for sid, last := range d.received {
		out = append(out, &livekit.DataChannelReceiveState{PublisherSid: sid, LastSeq: last})
	}
	return out
}

// acknowledge forgets the packets that the server has.
func (d *ReliableData) acknowledge(upTo uint32) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.sent = slices.DeleteFunc(d.sent, func(p *livekit.DataPacket) bool { return p.Sequence <= upTo })
}

// Resend sends the reliable packets that the server lacked when the session resumed. It requires Options.Reliable.
func (c *Client) Resend(ctx context.Context) error {
	c.reliable.mu.Lock()
	missing := slices.Clone(c.reliable.sent)
	c.reliable.mu.Unlock()
	for _, p := range missing {
		b, err := proto.Marshal(p)
		if err == nil {
			err = c.OpenData(ctx)
		}
		if err == nil {
			err = c.SendRaw("_reliable", b)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
