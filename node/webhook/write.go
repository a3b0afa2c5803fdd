package webhook

import (
	"bytes"
	"encoding/json"
	"fmt"
	"time"

	"google.golang.org/protobuf/encoding/protojson"

	"maille/proto/livekit"
)

const (
	// maxEventSize limits the body of an event, in bytes. The metadata and attributes of a participant and a room total
	// at most 1.1 MiB, and JSON escaping makes some characters longer.
	maxEventSize = 4 << 20
	// recordTTL is the lifetime of a record. It is slightly longer than the retry window.
	recordTTL = retryWindow + time.Minute
)

// write writes queued events to the shared store until Close is called.
func (s *Sender) write() {
	defer close(s.written)
	for {
		select {
		case e := <-s.events:
			s.storeEvent(e)
		case <-s.closing:
			for len(s.events) > 0 {
				s.storeEvent(<-s.events)
			}
			return
		}
	}
}

func (s *Sender) storeEvent(e *livekit.WebhookEvent) {
	targets := s.targets(e)
	if len(targets) == 0 {
		return
	}
	text, err := protojson.Marshal(e)
	body := new(bytes.Buffer)
	if err == nil {
		err = json.Compact(body, text) // protojson output has unstable whitespace
	}
	if err == nil && body.Len() > maxEventSize {
		err = fmt.Errorf("%s event is %d bytes; the maximum is %d", e.Event, body.Len(), maxEventSize)
	}
	if err != nil {
		s.drop(tooLarge, err)
		return
	}
	for _, r := range targets {
		r.Room, r.ID, r.Event, r.body = roomOf(e), e.Id, e.Event, body.Bytes()
		s.storeRecord(r)
	}
}

// storeRecord writes an event's record for one target.
func (s *Sender) storeRecord(r record) {
	s.mu.Lock()
	if s.sched.full(queueKey{r.Target, r.Room}, len(r.body)) {
		s.mu.Unlock()
		s.drop(full, errFull)
		return
	}
	r.At = max(s.last+1, s.cfg.Now().UnixNano())
	s.last = r.At
	key := s.newKey()
	s.mu.Unlock()
	value, err := r.encode()
	if err == nil {
		err = s.cfg.Shared.Put(key, value, recordTTL)
	}
	if err == nil {
		return // the changed callback has scheduled it
	}
	s.counters.problem(fmt.Errorf("event could not be replicated and is stored only on this node: %w", err))
	s.mu.Lock()
	s.sched.add(&delivery{record: r, key: key, run: s.run})
	s.mu.Unlock()
	s.wakeUp()
}

// newKey returns an unused key for this run. The caller must hold mu.
func (s *Sender) newKey() string {
	if last := len(s.free) - 1; last >= 0 {
		key := s.free[last]
		s.free = s.free[:last]
		return key
	}
	s.keys++
	return keyOf(s.run, s.keys)
}

// changed handles a change to a record, whichever node made it. It reads the record while holding mu, so that the later
// of two changes wins.
func (s *Sender) changed(key string) {
	run := runIn(key)
	s.mu.Lock()
	value, exists := s.cfg.Shared.Get(key)
	var r record
	if exists {
		var err error
		if r, err = decode(value); err != nil {
			s.cfg.Log.Warn("cannot decode webhook record", "key", key, "err", err)
			exists = false
		}
	}
	s.last = max(s.last, r.At)
	pending := exists && len(r.body) > 0
	old := s.sched.byKey[key]
	finished := old != nil && (!exists || r.ID != old.ID || !pending)
	if run == s.run { // must be the same event: other nodes may not have seen the newest yet
		finished = old != nil && exists && r.ID == old.ID && !pending
	}
	if finished {
		now := s.cfg.Now()
		s.sched.overtake(old, now)
		s.sched.remove(old, now)
	}
	if pending && s.sched.byKey[key] == nil {
		s.sched.add(&delivery{record: r, key: key, run: run})
	}
	s.mu.Unlock()
	if finished && run == s.run {
		s.release(key)
	}
	s.wakeUp()
}

// release deletes a record of this run and makes its key available for reuse.
func (s *Sender) release(key string) {
	s.cfg.Shared.Delete(key)
	s.mu.Lock()
	s.free = append(s.free, key)
	s.mu.Unlock()
}

// finish deletes the record of a completed delivery. A record of another run is instead replaced by one without a body,
// because its node may have reused the key for another event in the meantime.
func (s *Sender) finish(d *delivery) {
	if d.run == s.run {
		s.release(d.key)
		return
	}
	d.record.body = nil
	value, err := d.record.encode()
	if err == nil {
		err = s.cfg.Shared.Put(d.key, value, d.expiresAt().Sub(s.cfg.Now()))
	}
	if err != nil {
		s.cfg.Log.Warn("failed to mark webhook record as finished", "key", d.key, "err", err)
	}
}
