package webhook

import (
	"time"

	"google.golang.org/protobuf/proto"

	meshpb "maille/proto/mesh"
)

const (
	// fileName is the name of the outbox in data_dir.
	fileName = "outbox.db"
	// fileFormat changes if an older release would misread the records.
	fileFormat = "1"
)

// marshal encodes a message of this package. That fails only for invalid UTF-8, which bodyOf and decoding rule out.
func marshal(m proto.Message) []byte {
	b, _ := proto.Marshal(m)
	return b
}

func (o *outbox) saveEvent(d *delivery) {
	o.do.save(d.key, marshal(&meshpb.OutboxRecord{Event: d.Event, Holders: d.holderNames()}))
}

// setMarker sets the holders that must still hear that an event is done. Without any, nothing of the event is left.
func (o *outbox) setMarker(key string, owed []string) {
	if len(owed) == 0 {
		delete(o.markers, key)
		o.do.save(key, nil)
		return
	}
	o.markers[key] = owed
	o.do.save(key, marshal(&meshpb.OutboxRecord{Holders: owed}))
}

// load adds a record of the previous run, without any effect. It reports whether the record is of use: it is not if it
// is corrupt or has expired, or if its URL is no longer configured.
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

// resume schedules the loaded events. Those that another node may have delivered wait for RestartHold.
func (o *outbox) resume(alone bool, now time.Time) {
	for _, d := range o.byKey {
		if !alone || len(d.holders) > 0 {
			d.heldUntil = now.Add(RestartHold)
		}
	}
	o.stale = true
}
