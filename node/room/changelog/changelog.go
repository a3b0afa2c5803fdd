// Package changelog records what the server API has changed in a session, and merges such records.
//
// A session normally has one owner, whose record is complete. During a partition, a client can resume on a node that
// lacks the latest changes. Each change therefore has a logical time, and merging keeps the later change to each field.
package changelog

import (
	"cmp"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"maille/proto/livekit"
	roompb "maille/proto/room"
)

// maxSize limits the changes in a history, in bytes, because every participant update carries them to the other nodes.
// It allows about 1,000 subscriptions. The oldest changes are dropped first, and mutes and forwards last.
const maxSize = 32 << 10

// Origin returns the sid that a session shares with those that it continues after a full reconnect.
func Origin(m *roompb.Member) string { return cmp.Or(m.History.GetOrigin(), m.Info.Sid) }

// Advance returns a time that is later than all changes in h, even if the node's clock is behind.
func Advance(h *roompb.History, now time.Time) int64 {
	h.Clock = max(h.Clock+1, now.UnixNano())
	return h.Clock
}

// Find returns the latest change to a field, or nil.
func Find(h *roompb.History, field roompb.Change_Field, key string) *roompb.Change {
	for _, c := range h.GetChanges() {
		if c.Field == field && c.Key == key {
			return c
		}
	}
	return nil
}

// Add records changes, which replace earlier ones to the same fields.
func Add(h *roompb.History, now time.Time, changes ...*roompb.Change) {
	at := Advance(h, now)
	for _, c := range changes {
		c.Time = at
	}
	put(h, changes)
}

type fieldKey struct {
	field roompb.Change_Field
	key   string
}

func byField(changes []*roompb.Change) map[fieldKey]*roompb.Change {
	out := make(map[fieldKey]*roompb.Change, len(changes))
	for _, c := range changes {
		out[fieldKey{c.Field, c.Key}] = c
	}
	return out
}

// put replaces h.Changes with a new slice, so callers may add changes while they iterate.
func put(h *roompb.History, changes []*roompb.Change) {
	var all []*roompb.Change
	for _, c := range byField(slices.Concat(h.Changes, changes)) {
		all = append(all, c)
	}
	slices.SortFunc(all, func(a, b *roompb.Change) int {
		return cmp.Or(cmp.Compare(priority(b), priority(a)), cmp.Compare(b.Time, a.Time), cmp.Compare(a.Field, b.Field), cmp.Compare(a.Key, b.Key))
	})
	size := 0
	h.Changes = slices.DeleteFunc(all, func(c *roompb.Change) bool {
		if n := proto.Size(c); size+n <= maxSize {
			size += n
			return false
		}
		if InToken(c) {
			h.Floor = max(h.Floor, c.Time)
		}
		return true
	})
}

func priority(c *roompb.Change) int {
	if c.On && !c.Released && c.Field != roompb.Change_SUBSCRIPTION {
		return 1
	}
	return 0
}

// InToken reports whether a change is to a field that refreshed tokens contain.
func InToken(c *roompb.Change) bool { return c.Field <= roompb.Change_ATTRIBUTE }

// maxTokenSize limits the changes that a token lists, in bytes, because clients put it in the URL. It allows about ten.
const maxTokenSize = 256

// ForToken encodes when the values in a token were changed, so that a node that has only the token can merge records later.
func ForToken(h *roompb.History) []byte {
	out, size := &roompb.History{Clock: h.Clock, Floor: h.Floor}, 0
	for _, c := range h.Changes {
		if !InToken(c) {
			continue
		}
		if size += proto.Size(c); size <= maxTokenSize {
			out.Changes = append(out.Changes, c)
		} else {
			out.Floor = max(out.Floor, c.Time)
		}
	}
	b, _ := proto.Marshal(out) // cannot fail: the keys were decoded from protobuf
	return b
}

// Merge adds the changes of another record that h lacks, copies their values to info, and returns them.
func Merge(h *roompb.History, info *livekit.ParticipantInfo, from *roompb.Member) (added []*roompb.Change) {
	own := byField(h.Changes)
	for _, c := range from.History.GetChanges() {
		if c.Time <= own[fieldKey{c.Field, c.Key}].GetTime() || InToken(c) && c.Time <= h.Floor {
			continue
		}
		copyValue(info, from.Info, c)
		added = append(added, proto.CloneOf(c))
	}
	if len(added) == 0 {
		return nil
	}
	put(h, added)
	// A change that does not fit would otherwise count as new in every merge.
	kept := byField(h.Changes)
	added = slices.DeleteFunc(added, func(c *roompb.Change) bool { return !InToken(c) && kept[fieldKey{c.Field, c.Key}] == nil })
	if len(added) > 0 {
		h.Clock = max(h.Clock, from.History.Clock) + 1
	}
	return added
}

func copyValue(to, from *livekit.ParticipantInfo, c *roompb.Change) {
	switch c.Field {
	case roompb.Change_NAME:
		to.Name = from.Name
	case roompb.Change_METADATA:
		to.Metadata = from.Metadata
	case roompb.Change_PERMISSION:
		to.Permission = cmp.Or(proto.CloneOf(from.Permission), to.Permission)
	case roompb.Change_ATTRIBUTE:
		value, set := from.Attributes[c.Key]
		switch {
		case !set:
			delete(to.Attributes, c.Key)
		case to.Attributes == nil:
			to.Attributes = map[string]string{c.Key: value}
		default:
			to.Attributes[c.Key] = value
		}
	}
}

// Excerpt returns the part of a record that Merge reads, and its fencing number.
func Excerpt(m *roompb.Member) *roompb.Member {
	out := &roompb.Member{Info: &livekit.ParticipantInfo{Sid: m.Info.Sid, Identity: m.Info.Identity}, JoinedNs: m.JoinedNs, History: m.History}
	for _, c := range m.History.GetChanges() {
		copyValue(out.Info, m.Info, c)
	}
	return out
}

// Described returns the changes that an update of the name, metadata and attributes makes.
func Described(name, metadata string, attributes map[string]string) (out []*roompb.Change) {
	if name != "" {
		out = append(out, &roompb.Change{Field: roompb.Change_NAME})
	}
	if metadata != "" {
		out = append(out, &roompb.Change{Field: roompb.Change_METADATA})
	}
	for key := range attributes {
		out = append(out, &roompb.Change{Field: roompb.Change_ATTRIBUTE, Key: key})
	}
	return out
}

// Overriding returns those of a client's changes that replace one by the server API.
func Overriding(h *roompb.History, changes []*roompb.Change) []*roompb.Change {
	own := byField(h.Changes)
	return slices.DeleteFunc(changes, func(c *roompb.Change) bool {
		old := own[fieldKey{c.Field, c.Key}]
		return old == nil || old.Released
	})
}

// Expelled reports whether the server API ended a session, by removing or moving the participant. Unlike any other end,
// this also applies to a later owner and to the sessions that continue it.
func Expelled(t *roompb.Tombstone) bool {
	return t.GetMoveToken() != "" || t.GetReason() == livekit.DisconnectReason_PARTICIPANT_REMOVED
}
