// Package directory stores the meetings of the meeting service, and derives their links and PINs.
//
// A store entry costs each node far more memory than a meeting has bytes, so meetings are packed into a fixed number of
// shards, by owner. Reads are local and decode one shard. Writes replace one shard, and need a quorum.
package directory

import (
	"bytes"
	"context"
	"errors"
	"iter"
	"maps"
	"slices"
	"strings"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"

	"maille/node/store"
	meetpb "maille/proto/meet"
	meshpb "maille/proto/mesh"
)

// kind holds twenty meetings for each of 200,000 users. MaxEntries is out of reach, so that it raises no alert.
var kind = store.Kind{
	Name: "meetings", Prefix: "meet/shard/", MaxEntries: 2 * shards, MaxBytes: 512 << 20, Life: store.Forever,
	Advice: "lower meetings.expiry_days",
}

// shardLimit is the size in bytes at which a shard takes no more meetings. Room commands queue behind its writes.
const shardLimit = store.BatchSize

// exceptionShardLimit is the size in bytes at which a shard takes no more moved or cancelled occurrences. The rest is
// kept for its other owners' meetings.
const exceptionShardLimit = shardLimit * 3 / 4

// tombstoneLife is several times the lifetime of a meeting's tokens.
const tombstoneLife = time.Hour

// appointmentLife is how long a meeting outlasts its appointment, which may have been postponed by a few hours.
const appointmentLife = 24 * time.Hour

// Other errors are the gRPC status errors of package store.
var (
	ErrNotFound = errors.New("no such meeting")
	ErrQuota    = errors.New("the owner has too many meetings")

	errFull = status.Error(codes.ResourceExhausted, "the cluster's quota for meetings is used up; delete meetings that are no longer needed")
)

// Directory is safe for concurrent use. It returns copies, and never an expired meeting.
type Directory struct {
	store *store.Store
	table *store.Table[*meetpb.Shard]
	keep  func(id string) bool
}

// Open declares the table of meetings.
func Open(s *store.Store) *Directory {
	table := store.NewEncodedTable[*meetpb.Shard](s, kind, decodeOutsiders)
	return &Directory{s, table, func(string) bool { return false }}
}

// KeepWhile sets the test for whether an appointment that is over must be kept. Call it before any other method.
func (d *Directory) KeepWhile(keep func(id string) bool) { d.keep = keep }

// Expiry returns the Unix time at which a meeting expires, unless it is used or its files are deleted.
func (d *Directory) Expiry(m *meetpb.Meeting) int64 {
	if m.AppointmentEndS == 0 || d.keep(m.Id) {
		return m.ExpiresS
	}
	return min(m.ExpiresS, m.AppointmentEndS+int64(appointmentLife.Seconds()))
}

// expired asks keep only about appointments that are over, because a shard has many meetings.
func (d *Directory) expired(m *meetpb.Meeting, nowS int64) bool {
	return m.ExpiresS <= nowS || m.AppointmentEndS != 0 && m.AppointmentEndS < nowS && d.Expiry(m) <= nowS
}

// MeetingsIn returns the meetings in an entry of a snapshot, which may belong to any table.
func MeetingsIn(e *meshpb.Entry, now time.Time) []*meetpb.Meeting {
	shard := new(meetpb.Shard)
	if !strings.HasPrefix(e.Key, kind.Prefix) || proto.Unmarshal(e.Value, shard) != nil {
		return nil
	}
	return slices.DeleteFunc(shard.Meetings, func(m *meetpb.Meeting) bool { return m.ExpiresS <= now.Unix() })
}

// Watch calls fn after any node has changed a shard.
func (d *Directory) Watch(fn func(shard string)) { d.table.Watch(fn) }

// read returns a shard without its expired meetings, and whether there were any.
func (d *Directory) read(name string) (shard *meetpb.Shard, expired bool) {
	shard, ok := d.table.Get(name)
	if !ok {
		return new(meetpb.Shard), false
	}
	now, stored := time.Now().Unix(), len(shard.Meetings)
	shard.Meetings = slices.DeleteFunc(shard.Meetings, func(m *meetpb.Meeting) bool { return d.expired(m, now) })
	maps.DeleteFunc(shard.Deleted, func(_ string, expiresS int64) bool { return expiresS <= now })
	return shard, len(shard.Meetings) < stored
}

func find(shard *meetpb.Shard, match func(*meetpb.Meeting) bool) *meetpb.Meeting {
	if i := slices.IndexFunc(shard.Meetings, match); i >= 0 {
		return shard.Meetings[i]
	}
	return nil
}

// meetingsField is the field number of Shard.meetings.
const meetingsField = 1

// Get returns a meeting, or nil. Every poll of a page calls it, so it does not decode the shard's other meetings.
func (d *Directory) Get(id string) *meetpb.Meeting {
	if !ValidID(id) {
		return nil
	}
	rest, _ := d.table.Encoded(ShardOf(id))
	for wanted := []byte(id); ; {
		field, _, size := protowire.ConsumeField(rest)
		if size < 0 { // the end
			return nil
		}
		if field == meetingsField && bytes.Contains(rest[:size], wanted) {
			one := new(meetpb.Shard)
			_ = proto.Unmarshal(rest[:size], one) // each field of a shard is itself a valid shard
			m := find(one, func(m *meetpb.Meeting) bool { return m.Id == id })
			if m != nil && !d.expired(m, time.Now().Unix()) {
				return m
			}
		}
		rest = rest[size:]
	}
}

// Deleted reports whether the meeting with a valid ID was deleted recently. That Get finds nothing can also mean that
// this node is behind.
func (d *Directory) Deleted(id string) bool {
	shard, _ := d.read(ShardOf(id))
	return shard.Deleted[id] != 0
}

// WithPIN returns the meeting that has a PIN, or nil.
func (d *Directory) WithPIN(pin string) *meetpb.Meeting {
	if len(pin) != PINLength {
		return nil
	}
	shard, _ := d.read(pin[:shardDigits])
	return find(shard, func(m *meetpb.Meeting) bool { return PIN(m) == pin })
}

// Empty reports whether no meeting was ever created.
func (d *Directory) Empty() bool { return d.table.Len() == 0 }

// All yields every meeting. It decodes one shard at a time.
func (d *Directory) All() iter.Seq[*meetpb.Meeting] {
	return func(yield func(*meetpb.Meeting) bool) {
		for n := range uint64(shards) {
			shard, _ := d.read(shardName(n))
			for _, m := range shard.Meetings {
				if !yield(m) {
					return
				}
			}
		}
	}
}

// Create gives m a secret and a PIN, and stores it, unless its owner has perOwner meetings already. Its ID is from
// NewID.
func (d *Directory) Create(ctx context.Context, m *meetpb.Meeting, perOwner int) error {
	return d.write(ctx, ShardOf(m.Id), func(shard *meetpb.Shard) error {
		if m.Owner != "" && d.CountOwned(m.Owner) >= perOwner {
			return ErrQuota
		}
		if proto.Size(shard) >= shardLimit || d.full() {
			return errFull
		}
		rekey(m, shard)
		shard.Meetings = append(shard.Meetings, m)
		return nil
	})
}

// full applies the table's quota, which the store itself relaxes for an entry that already exists.
func (d *Directory) full() bool {
	return slices.ContainsFunc(d.store.Usage(), func(u store.Usage) bool { return u.Prefix == kind.Prefix && u.Bytes >= u.MaxBytes })
}

// Update changes a meeting and returns the result. change may be called more than once.
func (d *Directory) Update(ctx context.Context, seen *meetpb.Meeting, change func(*meetpb.Meeting)) (*meetpb.Meeting, error) {
	return d.TryUpdate(ctx, seen, func(m *meetpb.Meeting) error {
		change(m)
		return nil
	})
}

// TryUpdate is like Update, but stores nothing if change fails. No other write comes between change and the commit.
func (d *Directory) TryUpdate(ctx context.Context, seen *meetpb.Meeting, change func(*meetpb.Meeting) error) (*meetpb.Meeting, error) {
	return d.update(ctx, seen, func(m *meetpb.Meeting, shard *meetpb.Shard) error {
		exceptions := len(m.Schedule.GetExceptions())
		err := change(m)
		if err == nil && len(m.Schedule.GetExceptions()) > exceptions && proto.Size(shard) >= exceptionShardLimit {
			return errFull
		}
		return err
	})
}

// Revoke replaces a meeting's links and PIN, and starts a new round.
func (d *Directory) Revoke(ctx context.Context, seen *meetpb.Meeting) (*meetpb.Meeting, error) {
	return d.update(ctx, seen, func(m *meetpb.Meeting, shard *meetpb.Shard) error {
		m.Round, m.EndedS, m.FirstSecret = m.Round+1, 0, firstSecret(m)
		rekey(m, shard)
		return nil
	})
}

// Delete deletes a meeting.
func (d *Directory) Delete(ctx context.Context, seen *meetpb.Meeting) error {
	_, err := d.update(ctx, seen, func(m *meetpb.Meeting, shard *meetpb.Shard) error {
		shard.Meetings = slices.DeleteFunc(shard.Meetings, func(other *meetpb.Meeting) bool { return other == m })
		if shard.Deleted == nil {
			shard.Deleted = make(map[string]int64)
		}
		shard.Deleted[m.Id] = time.Now().Add(tombstoneLife).Unix()
		return nil
	})
	return err
}

// update fails with ErrNotFound if the meeting was revoked or handed over after it was seen, because the caller's
// authority may have ended with that.
func (d *Directory) update(ctx context.Context, seen *meetpb.Meeting, change func(*meetpb.Meeting, *meetpb.Shard) error) (m *meetpb.Meeting, err error) {
	err = d.write(ctx, ShardOf(seen.Id), func(shard *meetpb.Shard) error {
		if m = find(shard, func(m *meetpb.Meeting) bool {
			return m.Id == seen.Id && m.Owner == seen.Owner && slices.Equal(m.Secret, seen.Secret)
		}); m == nil {
			return ErrNotFound
		}
		return change(m, shard)
	})
	return m, err
}

func (d *Directory) write(ctx context.Context, name string, change func(*meetpb.Shard) error) error {
	_, err := store.Transact(ctx, d.store, func(tx *store.Tx) (none struct{}, _ error) {
		if err := tx.Lock(ctx, "meetings", name); err != nil {
			return none, err
		}
		shard, _ := d.read(name)
		if err := change(shard); err != nil {
			return none, err
		}
		shard.Outsiders = outsidersOf(name, shard)
		return none, d.table.CommitIn(ctx, tx, name, shard)
	})
	return err
}

const (
	// PurgeInterval is how often one node must call Purge. With purgeBatch, every shard has its turn within a day.
	PurgeInterval = time.Minute
	purgeBatch    = 10
)

// Purge erases the expired meetings of the shards whose turn it is. The turn follows from the time, so that another node
// can continue.
func (d *Directory) Purge(ctx context.Context, now time.Time) error {
	first := uint64(now.UnixNano()/int64(PurgeInterval)) * purgeBatch
	for n := first; n < first+purgeBatch; n++ {
		if _, expired := d.read(shardName(n)); expired {
			if err := d.write(ctx, shardName(n), func(*meetpb.Shard) error { return nil }); err != nil {
				return err
			}
		}
	}
	return nil
}
