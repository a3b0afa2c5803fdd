package store

import (
	"strings"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
)

// Amount is a number of entries, and their size in bytes.
type Amount struct{ Entries, Bytes int }

func (a Amount) plus(b Amount) Amount { return Amount{a.Entries + b.Entries, a.Bytes + b.Bytes} }

// fractionOf returns the larger of the two fractions.
func (a Amount) fractionOf(whole Amount) float64 {
	return max(float64(a.Entries)/float64(max(whole.Entries, 1)), float64(a.Bytes)/float64(max(whole.Bytes, 1)))
}

// RoomQuota is what one room may use of a RoomTable.
type RoomQuota struct {
	Limit Amount
	// Reserve replaces Limit once the room's scope has used half of its capacity. It must suit an ordinary meeting.
	Reserve Amount
}

// Scopes says how the configuration divides rooms between applications. Its methods must not use the Store.
type Scopes interface {
	// ScopeOfRoom returns the name of a room's scope, or "".
	ScopeOfRoom(room string) string
	// NumScopes does not count the rooms without a scope, which share a table as one more scope.
	NumScopes() int
	OnReload(func())
}

// RoomTable is a Table whose entries are written on behalf of rooms, so that neither a room nor an application can use
// up the space of the others. Half of the quota is reserved for the scopes in equal parts, and a scope's capacity is what
// the others neither use nor have reserved. Writers must call Check first.
type RoomTable[M proto.Message] struct {
	*Table[M]
	quota  RoomQuota
	scopes Scopes
}

// NewRoomTable is like NewTable. roomOf must not use the Store.
func NewRoomTable[M proto.Message](
	s *Store, kind Kind, quota RoomQuota, scopes Scopes, roomOf func(id string, m M) string,
) *RoomTable[M] {
	t := &RoomTable[M]{NewTable[M](s, kind, nil), quota, scopes}
	s.mu.Lock()
	t.index.tally = &tally{
		config: scopes, rooms: make(map[string]*roomUsage), scopes: make(map[string]Amount),
		roomOf: func(key string, value []byte) string {
			m, _ := decode[M](value)
			return roomOf(strings.TrimPrefix(key, kind.Prefix), m)
		},
	}
	s.mu.Unlock()
	t.Relabel()
	scopes.OnReload(func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		t.index.tally.reassign()
	})
	return t
}

// Check returns a ResourceExhausted error if writing an entry would exceed the share of its room or scope. An entry can
// always be replaced by one that is no larger.
func (t *RoomTable[M]) Check(room, id string, m M) error {
	key := t.index.kind.Prefix + id
	growth := Amount{1, len(key) + proto.Size(m)}
	t.store.mu.Lock()
	defer t.store.mu.Unlock()
	if old := t.index.get(key); old != nil {
		if growth = (Amount{0, growth.Bytes - entrySize(old.Entry)}); growth.Bytes <= 0 {
			return nil
		}
	}
	limit, fill := t.quota.Limit, t.fill(room, growth)
	if fill > 0.5 {
		limit = t.quota.Reserve
	}
	if used := t.index.tally.rooms[room]; used != nil {
		growth = growth.plus(used.Amount)
	}
	switch name := t.index.kind.Name; {
	case fill > 1:
		return status.Errorf(codes.ResourceExhausted, "the application has used up its quota for %s; retry when some have expired", name)
	case growth.fractionOf(limit) > 1:
		return status.Errorf(codes.ResourceExhausted, "room %q has reached its limit of %s (%d entries, %d KiB); retry when some have expired",
			room, name, limit.Entries, limit.Bytes>>10)
	}
	return nil
}

// Fill returns the fraction of its capacity that a room's scope uses.
func (t *RoomTable[M]) Fill(room string) float64 {
	t.store.mu.Lock()
	defer t.store.mu.Unlock()
	return t.fill(room, Amount{})
}

// fill must be called with Store.mu held.
func (t *RoomTable[M]) fill(room string, growth Amount) float64 {
	quota := Amount{t.index.kind.MaxEntries, t.index.kind.MaxBytes}
	own, used := t.scopes.ScopeOfRoom(room), t.index.tally.scopes
	return used[own].plus(growth).fractionOf(capacity(quota, t.scopes.NumScopes()+1, used, own))
}

// capacity returns how much of a quota one of n scopes can use. used omits the scopes without entries.
func capacity(quota Amount, n int, used map[string]Amount, own string) Amount {
	reserved, idle := Amount{quota.Entries / (2 * n), quota.Bytes / (2 * n)}, n-1
	for scope, a := range used {
		if scope != own {
			quota, idle = quota.plus(Amount{-max(a.Entries, reserved.Entries), -max(a.Bytes, reserved.Bytes)}), idle-1
		}
	}
	return quota.plus(Amount{-max(idle, 0) * reserved.Entries, -max(idle, 0) * reserved.Bytes})
}

// tally holds the usage of a RoomTable. Store.mu guards it.
type tally struct {
	config Scopes
	roomOf func(key string, value []byte) string
	rooms  map[string]*roomUsage
	scopes map[string]Amount
}

type roomUsage struct {
	Amount
	room, scope string
}

// usageOf adds a room if necessary.
func (t *tally) usageOf(room string) *roomUsage {
	if t.rooms[room] == nil {
		t.rooms[room] = &roomUsage{room: room, scope: t.config.ScopeOfRoom(room)}
	}
	return t.rooms[room]
}

func (t *tally) add(u *roomUsage, a Amount) {
	if u.Amount = u.plus(a); u.Entries == 0 {
		delete(t.rooms, u.room)
	}
	if t.scopes[u.scope] = t.scopes[u.scope].plus(a); t.scopes[u.scope].Entries == 0 {
		delete(t.scopes, u.scope)
	}
}

// reassign follows a change of the scopes.
func (t *tally) reassign() {
	clear(t.scopes)
	for room, u := range t.rooms {
		u.scope = t.config.ScopeOfRoom(room)
		t.scopes[u.scope] = t.scopes[u.scope].plus(u.Amount)
	}
}
