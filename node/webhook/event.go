package webhook

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"

	"maille/node/util/redact"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

// maxEventSize limits an encoded Event, in bytes. It is slightly below the 4 MiB message limit of a link, because an
// offer also lists the event's holders. The metadata and attributes of a participant and a room total at most 1.1 MiB
// before JSON escaping.
const maxEventSize = 4<<20 - 64<<10

// Event is one webhook event for one target. It must not be modified.
type Event = meshpb.OutboxEvent

// Key returns the key that identifies an event on all nodes. Keys sort by time.
func Key(e *Event) string { return timeKey(e.At) + e.Target + e.Id }

// timeKey returns the key prefix for events with the given timestamp, in Unix nanoseconds.
func timeKey(at int64) string { return fmt.Sprintf("%016x", at) }

// targetID returns the ID that identifies a target in events. The URL itself is not used, because it may contain a
// secret that not every node needs to have.
func targetID(url string) string {
	sum := sha256.Sum256([]byte(url))
	return hex.EncodeToString(sum[:8])
}

// roomOf returns the key that e is ordered under, usually its room name. As in LiveKit's server, the events of a
// recording or an ingress are ordered only among themselves, so they are not delayed while hundreds of participants join.
func roomOf(e *livekit.WebhookEvent) string {
	return cmp.Or(e.GetEgressInfo().GetEgressId(), e.GetIngressInfo().GetIngressId(), e.GetRoom().GetName(), e.GetJob().GetRoom().GetName(), e.Id)
}

// bodyOf returns the HTTP request body for e, without the secrets in a recording's request.
func bodyOf(e *livekit.WebhookEvent) ([]byte, error) {
	text, err := protojson.Marshal(redact.Message(e))
	if err != nil {
		return nil, err
	}
	body := new(bytes.Buffer)
	err = json.Compact(body, text) // protojson output has unstable whitespace
	return body.Bytes(), err
}

func checkSize(e *Event) error {
	if size := proto.Size(e); size > maxEventSize {
		return fmt.Errorf("%s event is %d bytes; the maximum is %d", e.Name, size, maxEventSize)
	}
	return nil
}
