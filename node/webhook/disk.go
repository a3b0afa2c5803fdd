package webhook

import (
	"time"

	"google.golang.org/protobuf/proto"

	meshpb "maille/proto/mesh"
)

const (
	// fileName is the name of the outbox file in data_dir.
	fileName = "outbox.db"
	// fileFormat is the file's format version. It must change whenever an older release would misread the records.
	fileFormat = "1"
)

// marshal encodes a protobuf message. Encoding can fail only on invalid UTF-8, which bodyOf and protobuf decoding have
// already rejected.
func marshal(m proto.Message) []byte {
	b, _ := proto.Marshal(m)
	return b
}

func (o *outbox) saveEvent(d *delivery) {
	o.do.save(d.key, marshal(&meshpb.OutboxRecord{Event: d.Event, Holders: d.holderNames()}))
}

// setMarker records which holders still have to be notified that an event is done. If there are none, it deletes the
// event's marker and its record on disk.
func (o *outbox) setMarker(key string, owed []string) {
	if len(owed) == 0 {
		delete(o.markers, key)
		o.do.save(key, nil)
		return
	}
	o.markers[key] = owed
	o.do.save(key, marshal(&meshpb.OutboxRecord{Holders: owed}))
}

// load restores a record that was saved before the restart, without sending or saving anything. It returns false if the
// record is corrupt or has expired, or if its URL is no longer configured.
func (o *outbox) load(key string, value []byte, now time.Time) bool {
	r := new(meshpb.OutboxRecord)
	if proto.Unmarshal(value, r) != nil || key < timeKey(now.Add(-Lifetime).UnixNano()) {
		return false
	}
	if r.Event == nil {
		o.markers[key] = r.Holders
		return true
	}
	if !o.serves(r.Event) || key != Key(r.Event) {
		return false
	}
	d := o.insert(r.Event, time.Time{}, now)
	for _, name := range r.Holders {
		d.holderNamed(name)
	}
	return true
}

// resume schedules the loaded events. Events that another node may already have delivered are delayed by RestartHold.
func (o *outbox) resume(alone bool, now time.Time) {
	for _, d := range o.byKey {
		if !alone || len(d.holders) > 0 {
			d.heldUntil = now.Add(RestartHold)
		}
	}
	o.stale = true
}
