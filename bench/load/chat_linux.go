package load

import (
	"context"
	"strconv"
	"strings"
	"time"

	"maille/bench/load/client"
	"maille/proto/livekit"
)

const (
	// outboxLimit caps the messages that wait for a participant's connection. Later ones are dropped, and count as
	// missing for everyone else.
	outboxLimit = 64
	// openDataTimeout limits the wait for the data channels, during which the participant does nothing else.
	openDataTimeout = 5 * time.Second
	// reaction is the payload with which the built-in page and La Suite Meet applaud.
	reaction = `{"type":"reactionReceived","data":{"emoji":"clapping-hands"}}`
)

// chatPrefix starts the text of the messages that a member of a script writes. The message's ID follows.
func chatPrefix(identity string) string { return "hello from " + identity + " #" }

// sendData sends a chat message or a reaction. Like livekit-client, a participant that publishes nothing connects its
// publisher peer connection for the first one. A failure shows in what the others receive.
func sendData(ctx context.Context, c *client.Client, payload string) {
	ctx, cancel := context.WithTimeout(ctx, openDataTimeout)
	defer cancel()
	_ = c.OpenData(ctx)
	_ = c.SendData(true, []byte(payload)) // the client keeps it for a resume in any case
}

// readChat counts a data packet if it is a message of the room's script.
func (p *participant) readChat(packet *livekit.DataPacket) {
	prefix, number, _ := strings.Cut(string(packet.GetUser().GetPayload()), "#")
	id, err := strconv.Atoi(number)
	if err != nil {
		return
	}
	at := time.Since(p.room.start)
	m, ok := p.room.script.Message(id)
	if !ok || prefix+"#" != chatPrefix(p.room.script.Members[m.Author].Identity) {
		return // from another run in the same room, or from another room
	}
	p.run.collector.mu.Lock()
	defer p.run.collector.mu.Unlock()
	p.room.ledger.Read(p.account, m, at)
}
