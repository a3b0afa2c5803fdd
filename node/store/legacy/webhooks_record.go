package legacy

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"maille/node/webhook"
)

// webhookRun returns the key prefix that a node uses until it restarts, such as "webhook/paris/mf3k2a9c/". Each key is
// this prefix followed by a number. Numbers are reused after delivery, because format 1 limits the number of keys and
// is slow to free them.
func webhookRun(node string, started time.Time) string {
	return localPrefix + node + "/" + strconv.FormatInt(started.UnixMilli(), 36) + "/"
}

// webhookNode returns the name of the node that produced the event stored under key.
func webhookNode(key string) string {
	node, _, _ := strings.Cut(strings.TrimPrefix(key, localPrefix), "/")
	return node
}

// webhookHeader is the first line of an entry's value. The HTTP request body follows it, unless the event is done.
type webhookHeader struct {
	Target string `json:"target"`
	Room   string `json:"room"`
	ID     string `json:"id"`
	Event  string `json:"event,omitempty"`
	At     int64  `json:"at"`
	URL    string `json:"url,omitempty"`
	Key    string `json:"key,omitempty"`
}

func encodeWebhook(e *webhook.Event, body []byte) []byte {
	// Marshal cannot fail for strings and integers.
	head, _ := json.Marshal(webhookHeader{Target: e.Target, Room: e.Room, ID: e.Id, Event: e.Name, At: e.At, URL: e.Url, Key: e.SigningKey})
	return append(append(head, '\n'), body...)
}

func decodeWebhook(value []byte) (*webhook.Event, error) {
	head, body, ok := bytes.Cut(value, []byte{'\n'})
	if !ok {
		return nil, errors.New("the header does not end")
	}
	var h webhookHeader
	if err := json.Unmarshal(head, &h); err != nil {
		return nil, fmt.Errorf("invalid header: %w", err)
	}
	return &webhook.Event{Target: h.Target, Room: h.Room, Id: h.ID, Name: h.Event, At: h.At, Url: h.URL, SigningKey: h.Key, Body: body}, nil
}
