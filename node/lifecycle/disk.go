package lifecycle

import (
	"path/filepath"
	"slices"
	"strings"
	"time"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/timestamppb"

	"maille/node/config"
	"maille/node/room/events"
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
	journal   *journal.Journal // may be nil
	heartbeat time.Time
}

// saved is the content of the file.
type saved struct {
	at       time.Time
	crashed  bool
	sessions []*livekit.WebhookEvent
	rooms    []*meshpb.Room
}

// openDisk opens the file, and discards its content if that is older than events.Retention.
func openDisk(c config.Config, now time.Time) (_ *disk, out saved, err error) {
	d := new(disk)
	if len(c.Webhook.URLs) == 0 && !slices.ContainsFunc(c.Scopes, func(s config.Scope) bool { return len(s.Webhook.URLs) > 0 }) {
		return d, out, nil
	}
	var keys []string
	d.journal, err = journal.Open(filepath.Join(c.DataDir, fileName), []string{"1"}, func(key string, value []byte) error {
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
		return nil, out, err
	}
	out.crashed = !slices.Contains(keys, stoppedKey)
	if now.Sub(out.at) > events.Retention {
		out = saved{}
		for _, key := range keys {
			d.journal.Delete(key)
		}
	}
	d.journal.Delete(stoppedKey)
	d.tick(now)
	return d, out, nil
}

// save stores a record, or deletes it if m is a nil pointer.
func (d *disk) save(key string, m proto.Message) {
	if d.journal == nil {
		return
	}
	if !m.ProtoReflect().IsValid() {
		d.journal.Delete(key)
	} else if b, err := proto.Marshal(m); err == nil { // a webhook cannot carry invalid UTF-8 either
		d.journal.Put(key, b)
	}
}

func (d *disk) tick(now time.Time) {
	if now.Sub(d.heartbeat) >= heartbeatInterval {
		d.heartbeat = now
		d.save(heartbeatKey, timestamppb.New(now))
	}
}

func (d *disk) close() error {
	if d.journal == nil {
		return nil
	}
	d.save(stoppedKey, timestamppb.Now())
	return d.journal.Close()
}
