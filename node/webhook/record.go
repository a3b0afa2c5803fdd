package webhook

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"maille/proto/livekit"
)

// prefix is the key prefix of webhook records. It is followed by the run that reported the event and a number, as in
// webhook/paris/mf3k2a9c/17. Numbers are reused after delivery, because the shared store keeps deleted keys for days.
const prefix = "webhook/"

// runOf returns a run ID, such as "paris/mf3k2a9c", which identifies one start of a node. It is needed because a
// restarted node does not know which key numbers it used before.
func runOf(node string, started time.Time) string {
	return node + "/" + strconv.FormatInt(started.UnixMilli(), 36)
}

func keyOf(run string, number int) string { return prefix + run + "/" + strconv.Itoa(number) }

// runIn returns the run that a key belongs to, or "".
func runIn(key string) string {
	rest, ok := strings.CutPrefix(key, prefix)
	if i := strings.LastIndexByte(rest, '/'); ok && i > 0 {
		return rest[:i]
	}
	return ""
}

// nodeOf returns the node of a run.
func nodeOf(run string) string {
	node, _, _ := strings.Cut(run, "/")
	return node
}

// record is an event for one target as it is kept in the shared store: one line of JSON followed by the body.
type record struct {
	Target string `json:"target"`          // see targetID
	Room   string `json:"room"`            // see roomOf
	ID     string `json:"id"`              // event ID
	Event  string `json:"event,omitempty"` // event name
	// At orders the events of a room. It is in Unix nanoseconds, and is greater than any value that the reporting node
	// had seen.
	At int64 `json:"at"`
	// URL and Key describe a webhook from a recording's request; see webhooksOf. If URL is empty, the target comes from
	// the node configuration.
	URL string `json:"url,omitempty"`
	Key string `json:"key,omitempty"`
	// body is the HTTP request body. A record without a body means that a node other than the reporting node has
	// delivered the event.
	body []byte
}

func (r record) encode() ([]byte, error) {
	head, err := json.Marshal(r)
	return append(append(head, '\n'), r.body...), err
}

func decode(value []byte) (r record, err error) {
	head, body, ok := bytes.Cut(value, []byte{'\n'})
	if !ok {
		return r, errors.New("record has no body")
	}
	if err := json.Unmarshal(head, &r); err != nil {
		return r, fmt.Errorf("invalid record header: %w", err)
	}
	r.body = body
	return r, nil
}

// targetID returns the ID that identifies a target in records. The URL itself is not used, because it may contain a
// secret that not every node needs to have.
func targetID(url string) string {
	sum := sha256.Sum256([]byte(url))
	return hex.EncodeToString(sum[:8])
}

// roomOf returns the key that e is ordered under, usually its room name. As in LiveKit's server, a recording's events
// are ordered only among themselves, so they are not delayed while hundreds of participants join.
func roomOf(e *livekit.WebhookEvent) string {
	return cmp.Or(e.GetEgressInfo().GetEgressId(), e.GetRoom().GetName(), e.GetJob().GetRoom().GetName(), e.Id)
}
