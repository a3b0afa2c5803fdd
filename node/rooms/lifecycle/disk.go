package lifecycle

import (
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"maille/node/config"
	"maille/node/store/journal"
	"maille/proto/livekit"
	meshpb "maille/proto/mesh"
)

const (
	// fileName is the name of the file in data_dir.
	fileName = "lifecycle.db"
	// heartbeatInterval is the precision with which a node knows how long it was down.
	heartbeatInterval = time.Minute

	heartbeatKey  = "heartbeat"
	stoppedKey    = "stopped" // present after a clean shutdown
	sessionPrefix = "session/"
	roomPrefix    = "room/"
)

// disk stores what a node needs to complete its webhooks after a crash. Without webhooks, it stores nothing.
type disk struct {
	journal   atomic.Pointer[journal.Journal] // nil until a webhook is configured
	heartbeat time.Time
}

// saved is the content of the file.
type saved struct {
	at       time.Time
	crashed  bool
	sessions []*livekit.WebhookEvent
	rooms    []*meshpb.Room
}

// open opens the file if c has webhooks and the file is not open yet. It discards content that is older than retention.
func (d *disk) open(c *config.Config, retention time.Duration, now time.Time) (out saved, err error) {
	if d.journal.Load() != nil || len(c.Webhook.URLs) == 0 && !slices.ContainsFunc(c.Scopes, func(s config.Scope) bool { return len(s.Webhook.URLs) > 0 }) {
		return out, nil
	}
	var keys []string
	file, err := journal.Open(filepath.Join(c.DataDir, fileName), []string{"1"}, func(key string, value []byte) error {
		keys = append(keys, key)
		switch at, e, r := new(timestamppb.Timestamp), new(livekit.WebhookEvent), new(meshpb.Room); {
		case key == heartbeatKey && proto.Unmarshal(value, at) == nil:
			out.at = at.AsTime()
		case strings.HasPrefix(key, sessionPrefix) && proto.Unmarshal(value, e) == nil && e.Participant != nil && e.Room != nil:
			out.sessions = append(out.sessions, e)
		case strings.HasPrefix(key, roomPrefix) && proto.Unmarshal(value, r) == nil:
			out.rooms = append(out.rooms, r)
		}
		return nil
	})
	if err != nil {
		return out, err
	}
	out.crashed = !slices.Contains(keys, stoppedKey)
	if now.Sub(out.at) > retention {
		out = saved{}
		for _, key := range keys {
			file.Delete(key)
		}
	}
	file.Delete(stoppedKey)
	d.journal.Store(file)
	d.save(heartbeatKey, timestamppb.New(now))
	return out, nil
}

// save stores a record, or deletes it if m is a nil pointer.
func (d *disk) save(key string, m proto.Message) {
	file := d.journal.Load()
	if file == nil {
		return
	}
	if !m.ProtoReflect().IsValid() {
		file.Delete(key)
	} else if b, err := proto.Marshal(m); err == nil { // a webhook cannot carry invalid UTF-8 either
		file.Put(key, b)
	}
}

func (d *disk) tick(now time.Time) {
	if now.Sub(d.heartbeat) >= heartbeatInterval {
		d.heartbeat = now
		d.save(heartbeatKey, timestamppb.New(now))
	}
}

func (d *disk) close() error {
	file := d.journal.Load()
	if file == nil {
		return nil
	}
	d.save(stoppedKey, timestamppb.Now())
	return file.Close()
}
