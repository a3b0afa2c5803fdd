package events

import (
	"time"

	"maille/proto/livekit"
)

// Chat is a message of the built-in page that a room has carried. The sender's node reports it.
type Chat struct {
	Room     string
	Sender   *livekit.ParticipantInfo // must not be modified or kept
	ID, Text string
	File     string        // as in livekit.ChatFileAttribute, or empty
	Age      time.Duration // since a node accepted it
}

// Carried reports a chat message.
func (l *Log) Carried(c Chat) { l.node.Carried(c) }
