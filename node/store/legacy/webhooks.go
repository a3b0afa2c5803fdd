package legacy

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	meshpb "maille/proto/mesh"
)

const (
	// webhookPrefix starts the key of a queued webhook, such as "webhook/paris/mf3k2a9c/1". The name is that of the node
	// that produced the event.
	webhookPrefix = "webhook/"
	// takeoverDelay is how long the other nodes have to start and deliver their own events.
	takeoverDelay = 10 * time.Second
)

// Outbox is the part of webhook.Service that an Importer uses.
type Outbox interface {
	Adopt(*meshpb.OutboxEvent)
}

func (im *Importer) adoptOwnWebhooks() {
	im.adopt(func(node string) bool { return node == im.cfg.Cluster.Self() })
}

// adoptAbandonedWebhooks takes over the events of the nodes that have not returned. The outbox merges the copies that
// several nodes adopt. It returns false if the Importer is closed first.
func (im *Importer) adoptAbandonedWebhooks() bool {
	if len(im.cfg.File.webhooks) > 0 && !im.sleep(takeoverDelay) {
		return false
	}
	im.adopt(func(node string) bool { return !im.cfg.Cluster.Health(node).Alive() })
	return true
}

func (im *Importer) adopt(from func(node string) bool) {
	for _, entry := range im.cfg.File.webhooks {
		if node, _, _ := strings.Cut(strings.TrimPrefix(entry.Key, webhookPrefix), "/"); entry.Deleted || !from(node) {
			continue
		}
		switch e, err := decodeWebhook(entry.Value); {
		case err != nil:
			im.cfg.Log.Warn("cannot decode webhook entry", "key", entry.Key, "err", err)
		case len(e.Body) > 0:
			im.cfg.Outbox.Adopt(e)
		}
	}
}

// webhookHeader is the first line of an entry's value. The HTTP request body follows it, unless the event is done.
type webhookHeader struct {
	Target string `json:"target"`
	Room   string `json:"room"`
	ID     string `json:"id"`
	Event  string `json:"event"`
	At     int64  `json:"at"`
	URL    string `json:"url"`
	Key    string `json:"key"`
}

func decodeWebhook(value []byte) (*meshpb.OutboxEvent, error) {
	head, body, ok := bytes.Cut(value, []byte{'\n'})
	if !ok {
		return nil, errors.New("the header does not end")
	}
	var h webhookHeader
	if err := json.Unmarshal(head, &h); err != nil {
		return nil, fmt.Errorf("invalid header: %w", err)
	}
	return &meshpb.OutboxEvent{Target: h.Target, Room: h.Room, Id: h.ID, Name: h.Event, At: h.At, Url: h.URL, SigningKey: h.Key, Body: body}, nil
}
