package agent

import (
	"strings"

	"google.golang.org/protobuf/proto"

	"maille/node/store"
	meshpb "maille/proto/mesh"
)

// decodeCache holds the decoded entries of a table by ID, so that a pass decodes only what has changed since the last
// one. The values must not be modified.
type decodeCache[M proto.Message] map[string]decoded[M]

type decoded[M proto.Message] struct {
	entry *meshpb.Entry // version that value was decoded from, or an older version
	value M
}

// refreshed returns the current contents of a table. It compares versions instead of watching the table, because
// watchers are not notified of expiry.
func (c decodeCache[M]) refreshed(table *store.Table[M], kind store.Kind) decodeCache[M] {
	next := make(decodeCache[M], len(c))
	for _, e := range table.Entries() {
		id := strings.TrimPrefix(e.Key, kind.Prefix)
		if old, ok := c[id]; ok && old.entry.Version == e.Version && old.entry.Node == e.Node {
			next[id] = old
		} else if value, ok := table.Get(id); ok {
			next[id] = decoded[M]{e, value}
		}
	}
	return next
}
