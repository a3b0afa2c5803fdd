package legacy

import (
	"strings"

	"google.golang.org/protobuf/proto"

	"maille/node/cluster"
	linkpb "maille/proto/link"
)

// revokedChannel is the link channel on which format 1 releases exchange revocations. They keep revocations in memory
// instead of storing them as entries.
const revokedChannel = "revoked"

// Revocations is the part of keys.Revocations that a Bridge uses.
type Revocations interface {
	All() []*linkpb.Revocation
	Get(room, identity string) (*linkpb.Revocation, bool)
	Add(*linkpb.Revocation)
	Watch(func(*linkpb.Revocation))
}

// ShareRevocations exchanges revocations with nodes before v0.3.0 while the Bridge is Active. Call it before Start.
func (b *Bridge) ShareRevocations(list Revocations) {
	// Room and identity are valid UTF-8, which never contains this byte.
	const separator = "\xff"
	var channel *cluster.Channel
	channel = b.cfg.Cluster.OpenChannel(cluster.ChannelConfig{
		Name: revokedChannel,
		Up: func(peer string) {
			if b.Active() {
				for _, v := range list.All() {
					channel.Queue(peer, v.Room+separator+v.Identity)
				}
			}
		},
		Encode: func(_, key string) []byte {
			room, identity, _ := strings.Cut(key, separator)
			v, ok := list.Get(room, identity)
			if !ok {
				return nil
			}
			msg, _ := proto.Marshal(&linkpb.Revocations{Revocations: []*linkpb.Revocation{v}}) // nil if it is invalid
			return msg
		},
		Receive: func(peer string, msg []byte) {
			m := new(linkpb.Revocations)
			if err := proto.Unmarshal(msg, m); err != nil {
				b.cfg.Log.Warn("malformed revocations from a peer", "peer", peer, "err", err)
				return
			}
			for _, v := range m.Revocations {
				list.Add(v)
			}
		},
	})
	list.Watch(func(v *linkpb.Revocation) {
		if b.Active() {
			channel.Broadcast(v.Room + separator + v.Identity)
		}
	})
}
