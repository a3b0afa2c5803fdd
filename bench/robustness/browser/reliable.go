package browser

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/bench/robustness/history"
	"maille/proto/livekit"
)

// receiveStateTimeout is how long the SDK remembers a sender's last sequence number.
const receiveStateTimeout = 30 * time.Second

type reliableChannel struct {
	sequence uint32
	buffer   []*message              // for resending after a resume
	received map[string]receiveState // by the sender's sid

	acknowledgedBy string
}

type message struct {
	id       string
	sequence uint32
	sent     bool
	payload  string
	packet   *livekit.DataPacket // replaces sequence and payload
}

type receiveState struct {
	sequence uint32
	at       time.Time
}

// Chat sends a reliable message to the room, if the session's data channel has opened.
func (p *Page) Chat() { p.Send("") }

// Send is like Chat for a given payload. An empty one is replaced by the message's ID.
func (p *Page) Send(payload string) {
	p.call(func() {
		if !p.peer.channelOpened || p.attempting && p.reliable.sequence == 0 {
			return
		}
		c := &p.reliable
		p.messages++
		c.sequence++
		m := &message{id: fmt.Sprint(p.cfg.Name, ":", p.messages), sequence: c.sequence}
		m.payload = cmp.Or(payload, m.id)
		p.record(history.Event{Kind: history.Sent, ID: m.id, Seq: m.sequence})
		if c.buffer = append(c.buffer, m); !p.attempting {
			p.peer.send(m)
			c.trim(1)
		}
	})
}

func (p *Page) replay(lastSeq uint32) {
	c := &p.reliable
	c.buffer = slices.DeleteFunc(c.buffer, func(m *message) bool { return m.sequence <= lastSeq })
	for _, m := range c.buffer {
		p.peer.send(m)
	}
}

// trim is the SDK's alignBufferedAmount, with the number of messages that the browser still counts as buffered. It does
// not wait for acknowledgements.
func (c *reliableChannel) trim(buffered int) {
	for len(c.buffer) > buffered+1 && c.buffer[0].sent {
		c.buffer = c.buffer[1:]
	}
}

func (m *message) encode() []byte {
	if m.packet != nil {
		return marshal(m.packet)
	}
	return marshal(&livekit.DataPacket{
		Sequence: m.sequence,
		Value:    &livekit.DataPacket_User{User: &livekit.UserPacket{Payload: []byte(m.payload)}},
	})
}

func (p *Page) receive(b []byte) {
	d := new(livekit.DataPacket)
	if proto.Unmarshal(b, d) != nil || d.GetUser() == nil || d.GetUser().GetTopic() != "" { // the transcriber's status has a topic
		return
	}
	if d.Sequence > 0 && d.ParticipantSid != "" {
		if last := p.reliable.received[d.ParticipantSid]; d.Sequence <= last.sequence && time.Since(last.at) <= receiveStateTimeout {
			return
		}
		p.reliable.received[d.ParticipantSid] = receiveState{d.Sequence, time.Now()}
	}
	p.record(history.Event{Kind: history.Received, ID: string(d.GetUser().Payload)})
}

func (c *reliableChannel) receiveStates() (states []*livekit.DataChannelReceiveState) {
	for sid, last := range c.received {
		if time.Since(last.at) <= receiveStateTimeout {
			states = append(states, &livekit.DataChannelReceiveState{PublisherSid: sid, LastSeq: last.sequence})
		}
	}
	return states
}
