package directory

import (
	"cmp"
	"slices"
	"strings"

	"google.golang.org/protobuf/encoding/protowire"

	meetpb "maille/proto/meet"
)

// A meeting stays in the shard of its first owner, which its link names. Each shard therefore lists its other hosts, and
// the store indexes that list.

// outsidersField is the field number of Shard.outsiders.
const outsidersField = 3

// BrowserOwnerPrefix starts the owner of a meeting in development mode.
const BrowserOwnerPrefix = "browser-"

// HasAccount reports whether a signed-in user owns a meeting. Otherwise its hosts are browsers.
func HasAccount(m *meetpb.Meeting) bool {
	return m.Owner != "" && !strings.HasPrefix(m.Owner, BrowserOwnerPrefix)
}

// Hosts returns the owner of a meeting and its co-organisers.
func Hosts(m *meetpb.Meeting) []string {
	if m.Owner == "" {
		return nil
	}
	return append([]string{m.Owner}, m.Organisers...)
}

// HandOver changes the owner of m.
func HandOver(m *meetpb.Meeting, to string) {
	Dismiss(m, to)
	m.Owner = to
}

// Dismiss removes a co-organiser from m.
func Dismiss(m *meetpb.Meeting, user string) {
	m.Organisers = slices.DeleteFunc(m.Organisers, func(id string) bool { return id == user })
}

// HostedBy returns the meetings that a user owns or co-organises, newest first.
func (d *Directory) HostedBy(user string) (out []*meetpb.Meeting) {
	names := []string{ownerShard(user)}
	for _, row := range d.table.Find(user) {
		names = append(names, row.ID)
	}
	for _, name := range names {
		shard, _ := d.read(name)
		for _, m := range slices.Backward(shard.Meetings) {
			if slices.Contains(Hosts(m), user) {
				out = append(out, m)
			}
		}
	}
	slices.SortStableFunc(out, func(a, b *meetpb.Meeting) int { return cmp.Compare(b.CreatedS, a.CreatedS) })
	return out
}

// CountOwned returns how many meetings count against a user's quota.
func (d *Directory) CountOwned(user string) int {
	return len(slices.DeleteFunc(d.HostedBy(user), func(m *meetpb.Meeting) bool { return m.Owner != user }))
}

func outsidersOf(name string, shard *meetpb.Shard) (users []string) {
	for _, m := range shard.Meetings {
		users = append(users, Hosts(m)...)
	}
	slices.Sort(users)
	return slices.DeleteFunc(slices.Compact(users), func(user string) bool { return ownerShard(user) == name })
}

// decodeOutsiders skips the meetings, because every node reads all shards when it starts.
func decodeOutsiders(shard []byte) (users []string) {
	for {
		field, _, size := protowire.ConsumeField(shard)
		if size < 0 {
			return users
		}
		if field == outsidersField {
			user, _ := protowire.ConsumeString(shard[protowire.SizeTag(field):])
			users = append(users, user)
		}
		shard = shard[size:]
	}
}
